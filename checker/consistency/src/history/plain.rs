//! Reads events of the usual form, several times faster than the parsers of JSON and EDN: on one line,
//! with the fields of Jepsen, and with integers, plain strings and short lists of them as values.
//!
//! Anything else is left to the parser, even if it is valid. So no error is reported here.

use super::event::{Arena, Datum, Event, Kind, Process};
use super::number::numbers;

/// The nesting of `["key",["old","new"]]` and of the steps of a transaction. Deeper lists are kept
/// as text.
pub(super) const NESTED_MAX: usize = 2;

/// Reads the JSON object at the start of `text`. Also returns its length.
#[inline(always)]
pub(super) fn json<'a>(arena: &'a Arena, text: &'a str) -> Option<(Event<'a>, usize)> {
    let mut scanner = Scanner::<false> { text, at: 0, arena };
    scanner.event().map(|event| (event, scanner.at))
}

/// Reads the EDN map at the start of `text`. Also returns its length.
#[inline(always)]
pub(super) fn edn<'a>(arena: &'a Arena, text: &'a str) -> Option<(Event<'a>, usize)> {
    let mut scanner = Scanner::<true> { text, at: 0, arena };
    let record = ["#jepsen.history.Op", ""].into_iter().find(|tag| text.starts_with(tag))?;
    scanner.at = record.len();
    scanner.event().map(|event| (event, scanner.at))
}

/// A position in a text, and the memory for its lists.
#[derive(Clone, Copy)]
struct Scanner<'a, const IS_EDN: bool> {
    text: &'a str,
    at: usize,
    arena: &'a Arena,
}

/// A word with 1 in each byte.
const ONES: u64 = u64::MAX / 255;

/// Sets the high bit of the first byte of `word` that is below `limit`, and of none before it.
const fn below(word: u64, limit: u8) -> u64 {
    word.wrapping_sub(ONES * limit as u64) & !word & (ONES << 7)
}

/// As [`below`], for the first byte that equals `byte`.
const fn equal(word: u64, byte: u8) -> u64 {
    below(word ^ (ONES * byte as u64), 1)
}

impl<'a, const IS_EDN: bool> Scanner<'a, IS_EDN> {
    /// The first byte of a name, which is a string, or in EDN a keyword.
    const NAME_START: u8 = if IS_EDN { b':' } else { b'"' };

    #[inline(always)]
    fn event(&mut self) -> Option<Event<'a>> {
        /// The bits of `process`, `type`, `f` and `value` in `seen`.
        const REQUIRED: u16 = 0b1111;
        let mut event = Event {
            process: Process::Only,
            kind: Kind::Invoke,
            function: "",
            key: Datum::Nil,
            value: Datum::Nil,
            error: Datum::Nil,
            time: None,
            index: None,
            node: Datum::Nil,
        };
        let mut seen = 0_u16;
        self.expect(b'{')?;
        loop {
            self.expect(Self::NAME_START)?;
            let (bit, ()) = match self.byte()? {
                b'p' if self.field("process") => {
                    (0, event.process = Process::Client(self.number()? as u64))
                }
                b't' if self.field("type") => (1, event.kind = self.kind()?),
                b'f' if self.field("f") => (2, event.function = self.function()?),
                b'v' if self.field("value") => (3, event.value = self.datum()?),
                b'k' if self.field("key") => (4, event.key = self.datum()?),
                b'e' if self.field("error") => (5, event.error = self.datum()?),
                b'n' if self.field("node") => (6, event.node = self.datum()?),
                b't' if self.field("time") => (7, event.time = Some(self.number()?)),
                b'i' if self.field("index") => (8, event.index = Some(self.number()?)),
                _ => return None,
            };
            if seen & 1 << bit != 0 {
                return None;
            }
            seen |= 1 << bit;
            if self.skip(b'}') {
                return (seen & REQUIRED == REQUIRED).then_some(event);
            }
            self.separator()?;
        }
    }

    /// The next 8 bytes, with zeros after the end of the text.
    #[inline(always)]
    fn word(&self) -> u64 {
        let bytes = self.text.as_bytes();
        let rest = bytes.get(self.at..).unwrap_or_default();
        match (rest.first_chunk(), bytes.last_chunk()) {
            (Some(next), _) => u64::from_le_bytes(*next),
            (None, Some(last)) => {
                u64::from_le_bytes(*last).unbounded_shr(8 * (8 - rest.len() as u32))
            }
            // No event is as short as this.
            (None, None) => 0,
        }
    }

    #[inline(always)]
    fn byte(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Skips `byte` if it is next, and returns whether it was.
    #[inline(always)]
    fn skip(&mut self, byte: u8) -> bool {
        let is_next = self.byte() == Some(byte);
        if is_next {
            self.at += 1;
        }
        is_next
    }

    #[inline(always)]
    fn expect(&mut self, byte: u8) -> Option<()> {
        self.skip(byte).then_some(())
    }

    /// Skips what follows a field or a part of a list: a comma, which EDN may omit, and a space.
    #[inline(always)]
    fn separator(&mut self) -> Option<()> {
        let (has_comma, has_space) = (self.skip(b','), self.skip(b' '));
        (has_comma || IS_EDN && has_space).then_some(())
    }

    /// Skips `text` and `end` if they are next, and returns whether they were. With constants, the
    /// processor predicts the new position, and need not wait for it.
    #[inline(always)]
    fn literal(&mut self, text: &str, end: &str) -> bool {
        let rest = self.text.as_bytes().get(self.at..).unwrap_or_default();
        let rest = rest.strip_prefix(text.as_bytes());
        let is_next = rest.is_some_and(|rest| rest.starts_with(end.as_bytes()));
        if is_next {
            self.at += text.len() + end.len();
        }
        is_next
    }

    /// Skips the rest of the name of a field, up to its value, and returns whether it was `name`.
    #[inline(always)]
    fn field(&mut self, name: &str) -> bool {
        match IS_EDN {
            true => self.literal(name, " "),
            false => self.literal(name, "\": ") || self.literal(name, "\":"),
        }
    }

    /// Reads the type of an event. The caller checks what follows.
    #[inline(always)]
    fn kind(&mut self) -> Option<Kind> {
        self.expect(Self::NAME_START)?;
        let end = if IS_EDN { "" } else { "\"" };
        Some(match () {
            () if self.literal("invoke", end) => Kind::Invoke,
            () if self.literal("ok", end) => Kind::Ok,
            () if self.literal("fail", end) => Kind::Fail,
            () if self.literal("info", end) => Kind::Info,
            () => return None,
        })
    }

    #[inline(always)]
    fn function(&mut self) -> Option<&'a str> {
        match IS_EDN {
            true => self.keyword()?.get(1..),
            false => self.string().filter(|name| !name.starts_with(':')),
        }
    }

    /// Reads an integer from 0, in its canonical spelling. The caller checks what follows.
    #[inline(always)]
    fn number(&mut self) -> Option<i64> {
        const POWERS: [i64; 9] =
            [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000];
        let (start, is_zero) = (self.at, self.byte()? == b'0');
        let mut number = 0_i64;
        loop {
            let digits = self.word() ^ (ONES * u64::from(b'0'));
            let others = (digits.wrapping_add(ONES * (0x80 - 10)) | digits) & (ONES << 7);
            let count = others.trailing_zeros() / 8;
            // Adds up neighbours: 8 digits, 4 pairs, 2 groups of four, 1 number.
            let mut sum = digits.unbounded_shl(8 * (8 - count));
            sum = (sum.wrapping_mul(10 << 8 | 1) >> 8) & 0x00ff_00ff_00ff_00ff;
            sum = (sum.wrapping_mul(100 << 16 | 1) >> 16) & 0x0000_ffff_0000_ffff;
            sum = sum.wrapping_mul(10_000 << 32 | 1) >> 32;
            number = number.checked_mul(POWERS[count as usize])?.checked_add(sum as i64)?;
            self.at += count as usize;
            if count < 8 {
                let length = self.at - start;
                return (length == 1 || length > 1 && !is_zero).then_some(number);
            }
        }
    }

    /// Reads a string without escapes and control characters.
    #[inline(always)]
    fn string(&mut self) -> Option<&'a str> {
        self.expect(b'"')?;
        let start = self.at;
        loop {
            let word = self.word();
            let ends = equal(word, b'"') | equal(word, b'\\') | below(word, b' ');
            self.at += (ends.trailing_zeros() / 8) as usize;
            if ends != 0 {
                let text = self.text.get(start..self.at);
                return self.expect(b'"').and(text);
            }
        }
    }

    /// Reads a keyword of letters, digits and hyphens, with its colon. The caller checks what follows.
    #[inline(always)]
    fn keyword(&mut self) -> Option<&'a str> {
        let start = self.at;
        self.expect(b':')?;
        while self.byte().is_some_and(|byte| byte.is_ascii_alphanumeric() || byte == b'-') {
            self.at += 1;
        }
        self.text.get(start..self.at).filter(|keyword| keyword.len() > 1)
    }

    #[inline(always)]
    fn atom(&mut self) -> Option<Datum<'a>> {
        match self.byte()? {
            b'"' => self.string().map(Datum::String),
            b'0'..=b'9' => self.number().map(Datum::Int),
            b':' if IS_EDN => self.keyword().map(Datum::Symbol),
            b'n' => self.literal(if IS_EDN { "nil" } else { "null" }, "").then_some(Datum::Nil),
            _ => None,
        }
    }

    /// Reads any value. Lists within lists are left to a copy of the scanner, so that this one can
    /// stay in registers.
    #[inline(always)]
    fn datum(&mut self) -> Option<Datum<'a>> {
        match self.byte()? {
            b'[' => self.list(NESTED_MAX),
            _ => self.atom(),
        }
    }

    #[inline(always)]
    fn part(&mut self, nested_max: usize) -> Option<Datum<'a>> {
        if self.byte()? != b'[' {
            return self.atom();
        }
        let (list, end) = self.inner_list(nested_max)?;
        self.at = end;
        Some(list)
    }

    /// Returns a list, and the position after it.
    #[inline(never)]
    fn inner_list(mut self, nested_max: usize) -> Option<(Datum<'a>, usize)> {
        if nested_max > 0 {
            return self.list(nested_max).map(|list| (list, self.at));
        }
        let (list, rest) = numbers(self.text.get(self.at..)?, if IS_EDN { b' ' } else { b',' })?;
        Some((list, self.text.len() - rest.len()))
    }

    #[inline(always)]
    fn list(&mut self, nested_max: usize) -> Option<Datum<'a>> {
        let nested_max = nested_max - 1;
        self.at += 1;
        let first = self.part(nested_max)?;
        if self.skip(b']') {
            return Some(Datum::List(self.arena.alloc([first])));
        }
        self.separator()?;
        let second = self.part(nested_max)?;
        if self.skip(b']') {
            return Some(Datum::List(self.arena.alloc([first, second])));
        }
        let mut parts = bumpalo::collections::Vec::with_capacity_in(4, self.arena);
        parts.extend([first, second]);
        while !self.skip(b']') {
            self.separator()?;
            parts.push(self.part(nested_max)?);
        }
        Some(Datum::List(parts.into_bump_slice()))
    }
}

#[cfg(test)]
mod tests {
    use super::super::{edn as edn_parser, jsonl};
    use super::*;

    const JSON: [&str; 3] = [
        r#"{"index":0,"time":82150,"process":3,"type":"fail","f":"cas","value":["k7",["old","new"]],"error":["mismatch","seen"],"node":2}"#,
        r#"{"index":7,"type":"ok","process":3,"f":"txn","value":[["append","x",4],["r","x",[1,20,0,4]],["r",5,[]],["r",6,null]]}"#,
        r#"{"process": 10, "type": "invoke", "f": "write", "key": "a longer key", "time": 1800000000123456789, "value": 12345678}"#,
    ];

    const EDN: [&str; 3] = [
        r#"{:index 0, :time 82150, :type :info, :process 3, :f :cas, :value [7 ["old" 0]], :error :timed-out}"#,
        "#jepsen.history.Op{:process 3 :f :txn :value [[:append :x 4] [:r 5 [1 20 0]] [:r 6 nil]] :type :ok}",
        r#"{:process 10, :type :invoke, :f :read, :key "a longer key", :value nil, :time 9223372036854775807}"#,
    ];

    /// Returns many copies of `lines`, each with up to two random changes.
    fn changed(lines: [&'static str; 3]) -> impl Iterator<Item = String> {
        let seed = std::env::var("SEED").map_or(7, |seed| seed.parse().expect("SEED is a number"));
        println!("SEED={seed}");
        let mut random = fastrand::Rng::with_seed(seed);
        let pieces = "\"|\\|{|}|[|]|,|:|null|nil|0|17|-|.|e1|N|/|#|;| |\n|é|\0|\u{1}|\u{a0}|ok|info|nemesis|\
                      \"key\":|\"type\":|:f |99999999999999999999|";
        let pieces: Vec<&str> = pieces.split('|').collect();
        (0..100_000).map(move |_| {
            let mut line = lines[random.usize(..lines.len())].to_string();
            for _ in 0..random.usize(0..3) {
                let start = random.usize(..line.len());
                let longest = [1, 3, 20][random.usize(..3)];
                let end = line.len().min(start + random.usize(..longest));
                if line.is_char_boundary(start) && line.is_char_boundary(end) {
                    line.replace_range(start..end, pieces[random.usize(..pieces.len())]);
                }
            }
            line
        })
    }

    #[test]
    fn usual_lines_need_no_parser() {
        let arena = Arena::new();
        assert!(JSON.iter().all(|line| json(&arena, line).is_some_and(|it| it.1 == line.len())));
        assert!(EDN.iter().all(|line| edn(&arena, line).is_some_and(|it| it.1 == line.len())));
    }

    #[test]
    #[ignore = "slow"]
    fn json_is_read_as_its_parser_reads_it() {
        let mut count = 0;
        for line in changed(JSON) {
            let arena = Arena::new();
            if let Some((event, length)) = json(&arena, &line) {
                count += 1;
                assert!(!line[..length].contains('\n'), "{line}");
                assert_eq!(jsonl::any(&arena, &line[..length]), Ok(event), "{line}");
            }
        }
        assert!(count > 10_000, "only {count} lines were plain");
    }

    #[test]
    #[ignore = "slow"]
    fn edn_is_read_as_its_parser_reads_it() {
        let mut count = 0;
        for line in changed(EDN) {
            let arena = Arena::new();
            if let Some((event, length)) = edn(&arena, &line) {
                count += 1;
                assert!(!line[..length].contains('\n'), "{line}");
                assert_eq!(edn_parser::any(&arena, &line), Some((event, length)), "{line}");
            }
        }
        assert!(count > 10_000, "only {count} lines were plain");
    }
}
