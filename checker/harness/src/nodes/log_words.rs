//! Compares the lines of a log by their words, without numbers.

/// Words of banners and footers, which any crash of a program may have.
const GENERIC: &str = "a abort aborted aborting above after an and assertion at bug by crash crashed down due \
    encountered error errors exit exiting failed failure fatal file has in internal is issue it log logs node now \
    occurred of panic please process program report see server shutdown shutting stop stopping terminating the this \
    to unexpected unrecoverable us will";

const DATE_WORDS: &str =
    "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec Mon Tue Wed Thu Fri Sat Sun";

/// Lines with fewer words are alike only if all are equal.
const TEMPLATE_WORDS_MIN: usize = 3;

/// Whether a word is the abbreviation of a month or of a day of the week.
pub fn is_date_word(word: &str) -> bool {
    DATE_WORDS.split(' ').any(|date| date == word)
}

/// The words of a line that consist only of letters.
pub(super) fn words_of(line: &str) -> Vec<&str> {
    let parts = line.split(|character: char| !character.is_alphanumeric());
    parts.filter(|part| !part.is_empty() && part.chars().all(char::is_alphabetic)).collect()
}

/// Whether one statement may have printed both lines: they differ in at most one word, such as the name of a key.
pub(super) fn are_alike(one: &[&str], other: &[&str]) -> bool {
    let differences_max = usize::from(one.len() >= TEMPLATE_WORDS_MIN);
    one.len() == other.len()
        && one.iter().zip(other).filter(|(one, other)| one != other).count() <= differences_max
}

/// Whether a line may say what has gone wrong, unlike a banner, a footer or a row of a dump. `prefix`: words that
/// other lines have, too, such as the name of the logger.
pub(super) fn is_message(line: &str, prefix: &[&str]) -> bool {
    let is_decorated = ["===", "!!!", "***", "---"].iter().any(|mark| line.contains(mark));
    let words =
        line.split([' ', '"']).map(|word| word.trim_matches(|c: char| c.is_ascii_punctuation()));
    let own_words = words.filter(|word| {
        word.len() > 1
            && word.chars().all(|character| character.is_alphabetic() || character == '_')
            && !word.chars().all(char::is_uppercase)
            && !is_date_word(word)
            && !prefix.contains(word)
            && !GENERIC.split(' ').any(|generic| generic.eq_ignore_ascii_case(word))
    });
    let words_min = if line.contains(" = ") { 4 } else { 2 };
    !is_decorated && own_words.count() >= words_min
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn banners_footers_and_rows_of_dumps_are_not_messages() {
        for line in [
            "DB ENGINE PANIC",
            "7:M 08 Jan 2027 12:24:00.356 # !!! Something bad happened",
            "Fatal error: please report this bug",
            "client->argv[0] = \"get\" (refcount: 1)",
            "raft core: aborting",
        ] {
            assert!(!is_message(line, &["raft", "core"]), "{line}");
        }
        for line in ["fatal: bad sum", "==> db.c:5 'n < 2' is not true", r#"{"msg":"two leaders"}"#]
        {
            assert!(is_message(line, &[]), "{line}");
        }
    }
}
