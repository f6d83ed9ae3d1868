//! Checks the tips of a program against a known truth. The unit tests of each program include this
//! file, because a grammar is private.

use std::ffi::OsString;

use clap::Command;
use quorate_terminal::Stop;
use quorate_terminal::usage::{self, DASHED_OPERAND, Guess, SURPLUS};

/// Words that are close to no name in any program.
const UNRELATED: [&str; 6] = ["banana", "elk", "weather", "quickly", "elephant", "illustration"];

/// Checks a typo of each flag and command, unrelated words, wrong values, and the table of guesses.
pub(crate) fn check(mut grammar: Command, guesses: &[Guess]) {
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().expect("SEED is a number"));
    eprintln!("SEED={seed}");
    let mut random = fastrand::Rng::with_seed(seed);
    grammar.build();
    let mut program = Program { grammar: grammar.clone(), guesses };

    let mut places = vec![(String::new(), &grammar)];
    while let Some((path, command)) = places.pop() {
        program.check_typos(&path, command, &mut random);
        program.check_values(&path, command);
        for inner in command.get_subcommands().filter(|inner| inner.get_name() != "help") {
            places.push((format!("{path} {}", inner.get_name()).trim().to_string(), inner));
        }
    }
    for guess in guesses {
        program.check_guess(&grammar, guess);
    }
}

/// Checks the tip for each line, which lacks the name of the program. An empty tip stands for none.
pub(crate) fn check_tips(grammar: Command, guesses: &[Guess], cases: &[(&str, &str)]) {
    let mut program = Program { grammar, guesses };
    for (line, expected) in cases {
        let error = program.error(line);
        let is_right = if expected.is_empty() {
            error.starts_with("error: ") && !error.contains("tip:")
        } else {
            error.contains(expected)
        };
        assert!(is_right, "{line}: {error}");
    }
}

struct Program<'a> {
    grammar: Command,
    guesses: &'a [Guess],
}

impl Program<'_> {
    /// Empty if the line is accepted.
    fn error(&mut self, line: &str) -> String {
        let words = [self.grammar.get_name()].into_iter().chain(line.split_whitespace());
        let words = Vec::from_iter(words.map(OsString::from));
        let parsed = usage::matches(&mut self.grammar, &words, self.guesses);
        parsed.err().map(|error| Stop::from(error).to_string()).unwrap_or_default()
    }

    fn check_typos(&mut self, path: &str, command: &Command, random: &mut fastrand::Rng) {
        let flags = command.get_arguments().filter(|flag| !flag.is_hide_set());
        let flags = flags.filter_map(|flag| Some(("--", flag.get_long()?)));
        let commands = command.get_subcommands().filter(|inner| !inner.is_hide_set());
        for (dashes, name) in flags.chain(commands.map(|inner| ("", inner.get_name()))) {
            let typo = misspell(dashes, name, random);
            let is_short = command.get_arguments().any(|flag| {
                flag.get_short().is_some_and(|letter| typo.starts_with(&format!("-{letter}")))
            });
            let is_guess = |guess: &Guess| guess.1.split(' ').any(|word| word == typo);
            if is_short || has(command, &typo) || self.guesses.iter().any(is_guess) {
                continue;
            }

            let error = self.error(&format!("{path} {typo}"));
            let (_, tip) = error.split_once(" exists: ").expect(&error);
            let list = tip.split(';').next().unwrap_or_default();
            let similar = Vec::from_iter(list.split(" or ").map(|word| word.trim_matches('\'')));
            assert!(similar.contains(&&*format!("{dashes}{name}")), "{path}: {error}");
            assert!(similar.iter().all(|word| has(command, word)), "{path}: {error}");
        }

        // Operands may need this many words, so the flag cannot be meant as one.
        let word = UNRELATED[random.usize(..UNRELATED.len())];
        let error = self.error(&format!("{path} --{word} --{word} --{word} --{word}"));
        assert!(error.contains(word) && !error.contains("tip:"), "{path}: {error}");
        for word in UNRELATED.iter().filter(|_| command.has_subcommands()) {
            let error = self.error(&format!("{path} {word}"));
            assert!(error.contains(word) && !error.contains("tip:"), "{path}: {error}");
        }
    }

    fn check_values(&mut self, path: &str, command: &Command) {
        let flags = command.get_arguments().filter(|flag| flag.get_action().takes_values());
        for name in flags.filter_map(|flag| flag.get_long()) {
            for value in ["fa,st", "-1", "99999999999999999999999"] {
                // Without a second mistake, clap would go on to check the whole line.
                let error = self.error(&format!("{path} --{name}={value} --version=x"));
                let of_rust = ["invalid digit", "invalid float", "target type", "is not in"];
                assert!(!of_rust.iter().any(|words| error.contains(words)), "{path}: {error}");
            }
        }
    }

    /// Checks that each word gets the tip, and that all flags and commands in the tip exist.
    fn check_guess(&mut self, grammar: &Command, (paths, words, tip): &Guess) {
        for path in paths.split(',').map(|path| path.trim().trim_matches('*')) {
            for word in words.split(' ').filter(|word| ![SURPLUS, DASHED_OPERAND].contains(word)) {
                let error = self.error(&format!("{path} {word}"));
                assert!(error.contains(tip), "{path} {word}: {error}");
            }
            for code in tip.split('`').skip(1).step_by(2) {
                match code.strip_prefix(&format!("{} ", grammar.get_name())) {
                    Some(line) => assert_exists(grammar, line),
                    None if code.starts_with('-') => {
                        assert_exists(grammar, &format!("{path} {code}"));
                    }
                    None => assert_exists(grammar, path),
                }
            }
        }
    }
}

fn assert_exists(mut command: &Command, line: &str) {
    for word in line.split_whitespace().take_while(|word| *word != "--") {
        if word.starts_with("--") {
            assert!(has(command, word), "{line}: no flag {word}");
        } else if command.has_subcommands() && word.starts_with(char::is_lowercase) {
            command = command.find_subcommand(word).expect(line);
        }
    }
}

fn has(command: &Command, word: &str) -> bool {
    let Some(name) = word.strip_prefix("--") else {
        return command.find_subcommand(word).is_some();
    };
    command.get_arguments().any(|flag| {
        flag.get_long() == Some(name) || flag.get_all_aliases().unwrap_or_default().contains(&name)
    })
}

/// Returns a flag or a command with one slip of the fingers.
fn misspell(dashes: &str, name: &str, random: &mut fastrand::Rng) -> String {
    let mut letters = Vec::from_iter(name.chars());
    let at = random.usize(1..letters.len());
    match random.u8(..7) {
        0 if letters.len() > 2 => letters.swap(at - 1, at),
        1 if letters.len() > 2 => drop(letters.remove(at)),
        2 if letters.len() > 2 => letters[at] = 'z',
        3 => letters.insert(at, letters[at]),
        4 if !dashes.is_empty() => return format!("-{name}"),
        5 if name.contains('-') => return format!("{dashes}{}", name.replace('-', "_")),
        _ => return format!("{dashes}{}", name.to_uppercase()),
    }
    format!("{dashes}{}", String::from_iter(letters))
}
