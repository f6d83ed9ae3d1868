//! Finds the places of passwords in commands, URLs, configurations and source code.

use std::ops::Range;

/// The ends of the names of options and variables with a password, and their possible last words.
const NAME_ENDINGS: [&str; 6] =
    ["password", "passwd", "passphrase", "requirepass", "masterauth", "sshpass"];
const LAST_WORDS: [&str; 3] = ["pass", "pwd", "pw"];

/// Further last words of a variable or a setting. In other text, they mostly mean something else.
const LAST_WORDS_OF_SETTINGS: [&str; 5] = ["auth", "secret", "token", "apikey", "credentials"];

/// Programs with a short option for a password.
const SHORT_OPTIONS: [(&str, &str); 8] = [
    ("redis-", "-a"),
    ("valkey-", "-a"),
    ("sshpass", "-p"),
    ("mongo", "-p"),
    ("cqlsh", "-p"),
    ("rabbitmqadmin", "-p"),
    ("ipmitool", "-P"),
    ("docker login", "-p"),
];

/// Words that a password follows after a space.
const KEYWORDS: [&str; 4] = ["requirepass", "masterauth", "auth-pass", "Bearer"];

const QUOTES: [char; 2] = ['\'', '"'];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    Shell,
    /// A word without quotes is a name there.
    Code,
}

/// The values that stand in the place of a password, ascending. Some may be references to one.
pub(super) fn find(text: &str, syntax: Syntax) -> Vec<Range<usize>> {
    let offset = |part: &str| part.as_ptr() as usize - text.as_ptr() as usize;
    let mut found = Vec::new();
    for line in text.lines() {
        let mut values = Vec::from_iter(
            line.split(|c: char| c.is_whitespace() || QUOTES.contains(&c)).flat_map(in_addresses),
        );
        for name in line
            .split(|c: char| !c.is_alphanumeric() && !"_-".contains(c))
            .filter(|name| !name.is_empty())
        {
            let (before, rest) = line.split_at(offset(name) - offset(line));
            values.extend(after_name(before, name, &rest[name.len()..], syntax));
            // MySQL's programs take it without a space.
            if name.starts_with("-p")
                && name.len() > 2
                && (before.contains("mysql") || before.contains("mariadb"))
            {
                values.push(value_at(&rest[2..]));
            }
        }
        found.extend(
            values
                .iter()
                .filter(|value| !value.is_empty())
                .map(|value| offset(value)..offset(value) + value.len()),
        );
    }
    found.sort_by_key(|range| range.start);
    found.dedup();
    found
}

/// Whether the whole value of a variable or a setting with this name is secret.
pub(super) fn names_secret(name: &str) -> bool {
    names_password(name) || LAST_WORDS_OF_SETTINGS.contains(&last_word(&name.to_lowercase()))
}

/// Whether a value is itself a password, and not a switch, a path or a template.
pub(super) fn is_literal(value: &str) -> bool {
    !is_switch_or_path(value)
        && value != "$"
        && !["--", "{", "$(", "`", "%s"].iter().any(|start| value.starts_with(start))
}

/// Whether a variable or a setting holds a secret. `DB_AUTH=disabled` does not.
pub(super) fn is_secret_setting(name: &str, value: &str) -> bool {
    let is_word = value.len() <= 10 && value.bytes().all(|byte| byte.is_ascii_lowercase());
    !is_switch_or_path(value)
        && !value.starts_with("{{")
        && (names_password(name) || (names_secret(name) && !is_word))
}

pub(super) fn is_switch_or_path(value: &str) -> bool {
    let is_switch = ["yes", "no", "on", "off", "true", "false", "none", "0", "1"]
        .contains(&value.to_lowercase().as_str());
    let is_path = value.starts_with('/') && std::path::Path::new(value).exists();
    is_switch || is_path
}

/// The name in `$NAME` or `${NAME}`.
pub(super) fn variable(value: &str) -> Option<&str> {
    let rest = value.strip_prefix('$')?;
    let name =
        rest.strip_prefix('{').map_or(Some(rest), |inside| inside.split(['}', ':']).next())?;
    (!name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'))
        .then_some(name)
}

fn names_password(name: &str) -> bool {
    let lower = name.to_lowercase();
    let is_switch = ["-no-", "-ask-", "-skip-", "-empty-"].iter().any(|word| lower.contains(word));
    !is_switch
        && name != "PWD"
        && (NAME_ENDINGS.iter().any(|end| lower.ends_with(end))
            || LAST_WORDS.contains(&last_word(&lower)))
}

fn last_word(name: &str) -> &str {
    name.rsplit(['_', '-', '.']).next().unwrap_or(name)
}

/// The passwords in a list of `[SCHEME://]USER:PASSWORD@HOST`.
fn in_addresses(word: &str) -> Vec<&str> {
    let has_scheme = word.contains("://");
    let addresses = if has_scheme {
        Vec::from_iter(word.split("://").skip(1))
    } else {
        Vec::from_iter(word.split(','))
    };
    let passwords = addresses.into_iter().filter_map(|address| {
        let (login, host) = address.rsplit_once('@')?;
        let (user, password) = login.split_once(':')?;
        let has_port = host.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        let is_port =
            password.split_once(['/', ',']).is_some_and(|(port, _)| port.parse::<u16>().is_ok());
        // Go's driver for MySQL takes `USER:PASSWORD@tcp(HOST:PORT)/DATABASE`.
        let has_network = host.starts_with("tcp(") || host.starts_with("unix(");
        ((has_scheme || has_port || has_network) && !user.contains('/') && !is_port)
            .then_some(password)
    });
    passwords.collect()
}

/// The password in `rest`, if `name` announces one.
fn after_name<'a>(before: &str, name: &str, rest: &'a str, syntax: Syntax) -> Option<&'a str> {
    // In a list or a map, the name has quotes of its own.
    let rest = if before.ends_with(QUOTES) {
        rest.trim_start_matches('\\').strip_prefix(QUOTES).unwrap_or(rest)
    } else {
        rest
    };
    let start = rest.trim_start_matches([' ', '\t', '=', ':', ',']);
    let gap = &rest[..rest.len() - start.len()];
    let is_quoted = start.trim_start_matches('\\').starts_with(QUOTES);
    let is_option = name.starts_with('-');
    // In a shell, `NAME= program` sets an empty value.
    if gap.is_empty() || (!is_quoted && (gap == "= " || (syntax == Syntax::Code && !is_option))) {
        return None;
    }
    if ["-u", "--user"].contains(&name) && !before.contains("docker") {
        return Some(value_at(start).split_once(':')?.1);
    }

    let announces = match gap.trim() {
        "=" if name == name.to_uppercase() && is_secret_setting(name, value_at(start)) => true,
        "=" => names_password(name),
        ":" => names_password(name) && (is_quoted || before.trim().is_empty()),
        "" | "," if is_option => {
            let is_short = |(program, option): &(&str, &str)| {
                name == *option
                    && before.rsplit([';', '&', '|']).next().is_some_and(|command| {
                        command.contains(program) && !command.contains(" ssh ")
                    })
            };
            (names_password(name) || SHORT_OPTIONS.iter().any(is_short))
                && !value_at(start).starts_with('-')
        }
        "" => {
            let is_sql = name.eq_ignore_ascii_case("password")
                || (name.eq_ignore_ascii_case("by")
                    && before.to_lowercase().ends_with("identified "));
            KEYWORDS.contains(&name) || (is_sql && is_quoted)
        }
        _ => false,
    };
    announces.then(|| value_at(start))
}

/// The quoted text, the template or the word at the start of `text`.
fn value_at(text: &str) -> &str {
    let text = text.trim_start_matches('\\');
    if let Some(quote) = text.chars().next().filter(|first| QUOTES.contains(first)) {
        return text[1..]
            .split_once(quote)
            .map_or(&text[..0], |(value, _)| value.trim_end_matches('\\'));
    }
    if text.starts_with("{{") {
        return text.split_inclusive("}}").next().unwrap_or(text);
    }
    text.split(|c: char| c.is_whitespace() || "'\"\\;&|()<>".contains(c)).next().unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn literals(text: &str, syntax: Syntax) -> Vec<&str> {
        let values = find(text, syntax).into_iter().map(|range| &text[range]);
        values.filter(|value| is_literal(value) && variable(value).is_none()).collect()
    }

    #[test]
    fn usual_ways_to_give_a_password_are_found() {
        for form in [
            "db --pass X go",
            "db --db-password='X'",
            r#"run = "db --password \"X\"""#,
            r#"["db", "--password", "X"]"#,
            "PGPASSWORD=X psql",
            "REDISCLI_AUTH=X true",
            "password = 'X'",
            "  password: X",
            r#"{"password": "X"}"#,
            "redis://:X@db:1/0",
            "ann:X@db:1",
            "ann:X@tcp(db:3306)/shop",
            "http://db/?password=X&a=1",
            "redis-cli -h db -a X ping",
            "mysql -pX",
            "sshpass -p X ssh -p 22 db",
            "etcdctl --user root:X",
            "requirepass X",
            "CREATE USER a IDENTIFIED BY 'X'",
            "ALTER ROLE a PASSWORD 'X'",
        ] {
            let text = form.replace('X', "s3@cr:et");
            assert_eq!(literals(&text, Syntax::Shell), ["s3@cr:et"], "{form}");
        }
    }

    #[test]
    fn other_text_has_no_password() {
        for text in [
            "# needs no password here",
            "psql --no-password db",
            "db --password-file key",
            "db --password \"$WORD\"",
            "db --password {{ set.word }}",
            "PASSWORD=$(cat key)",
            "PASSWORD= database",
            "bypass=cache",
            "0@n1:1,1@n2:1",
            "http://db:1/a@b",
            "ssh -p 22 ann@db",
        ] {
            assert_eq!(literals(text, Syntax::Shell), [""; 0], "{text}");
        }
        assert_eq!(literals("connect(password=options.password)", Syntax::Code), [""; 0]);
    }
}
