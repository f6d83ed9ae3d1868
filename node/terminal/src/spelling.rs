//! Finds the names that a misspelled word may stand for. A wrong suggestion misleads, so a word
//! that is not close to a name gets none.

/// More candidates than this do not help.
const CANDIDATES_MAX: usize = 3;

/// Returns the `names` that are closest to `word`, if it is a typo or the start of some.
pub fn closest<'a>(word: &str, names: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let word = letters(word);
    let mut ranked = Vec::from_iter(
        names.into_iter().filter_map(|name| Some((likeness(&word, &letters(name))?, name))),
    );
    ranked.sort_unstable();
    ranked.dedup();

    let Some(&(best, _)) = ranked.first() else { return Vec::new() };
    ranked.retain(|(likeness, _)| *likeness == best);
    if ranked.len() > CANDIDATES_MAX {
        return Vec::new();
    }
    ranked.into_iter().map(|(_, name)| name).collect()
}

/// Returns a question such as ``did you mean `port`?``, if `word` is close to some of the `names`.
pub fn question<'a>(word: &str, names: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let names = closest(word, names);
    (!names.is_empty()).then(|| format!("did you mean `{}`?", names.join("` or `")))
}

/// Returns a word without the differences that do not count: case, hyphens and underscores.
pub(crate) fn letters(word: &str) -> String {
    word.to_lowercase().replace(['-', '_'], "")
}

/// The likeliest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    Same,
    OneEdit,
    Start,
    TwoEdits,
}

fn likeness(word: &str, name: &str) -> Option<Likeness> {
    let length = word.chars().count();
    let name_length = name.chars().count();
    // Short words that rhyme are different words, such as `set` and `get`.
    let is_rhyme = length == name_length && word.chars().skip(1).eq(name.chars().skip(1));
    match strsim::osa_distance(word, name) {
        0 => Some(Likeness::Same),
        1 if length.max(name_length) >= 3 && !(is_rhyme && length <= 4) => Some(Likeness::OneEdit),
        _ if length >= 3 && name.starts_with(word) => Some(Likeness::Start),
        2 if length.min(name_length) >= 7 => Some(Likeness::TwoEdits),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_typo_or_a_start_leads_to_a_name() {
        let names = ["get", "put", "port", "health", "time-limit", "partitions", "seed", "set-up"];
        for (word, expected) in [
            ("prot", &["port"][..]),
            ("ptu", &["put"]),
            ("pot", &["port", "put"]),
            ("TIME_LIMIT", &["time-limit"]),
            ("timelimit", &["time-limit"]),
            ("part", &["port"]),
            ("parti", &["partitions"]),
            ("partitons", &["partitions"]),
            ("patritons", &["partitions"]),
            ("let", &[]),
            ("need", &[]),
            ("fetch", &[]),
            ("duration", &[]),
            ("p", &[]),
            ("", &[]),
        ] {
            assert_eq!(closest(word, names), expected, "{word}");
        }
        assert_eq!(closest("max", ["max-a1", "max-b1", "max-c1", "max-d1"]), [""; 0]);
    }
}
