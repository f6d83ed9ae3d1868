//! Finds the commands and the files in the Markdown of a page.

/// A command or a file of a page.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Step {
    /// The line at which the step starts, from 1.
    pub line: usize,
    pub action: Action,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Write { name: String, text: String },
    Run { command: String, expected: Vec<String> },
}

/// The number of a line, and its mistake.
type Mistake = (usize, &'static str);

/// Returns the steps of a page in their order.
pub(crate) fn steps(page: &str) -> Result<Vec<Step>, Mistake> {
    let mut lines = (1..).zip(page.lines());
    let mut steps = Vec::new();
    while let Some((line, text)) = lines.next() {
        // Blocks in lists are indented.
        let opening = text.trim_start();
        let (indent, words) =
            (&text[..text.len() - opening.len()], opening.trim_start_matches('`'));
        let fence = &opening[..opening.len() - words.len()];
        if fence.len() < 3 {
            continue;
        }
        let mut block = Vec::new();
        loop {
            match lines.next().ok_or((line, "the block has no end"))? {
                (_, text) if text.trim() == fence => break,
                (line, text) => block.push((line, text.strip_prefix(indent).unwrap_or(text))),
            }
        }
        if let Some(name) = words.split_whitespace().find_map(|word| word.strip_prefix("file=")) {
            let text = block.iter().map(|(_, text)| format!("{text}\n")).collect();
            steps.push(Step { line, action: Action::Write { name: name.to_string(), text } });
        } else if words.split_whitespace().next() == Some("console") {
            let is_sample = words.trim_end().ends_with(" sample");
            let pattern = if is_sample { pattern_of_sample } else { <[String]>::to_vec };
            steps.extend(commands(block, pattern)?);
        }
    }
    Ok(steps)
}

/// Returns the commands of a `console` block. `pattern` turns the lines below a command into those
/// that its output must match.
pub(crate) fn commands(
    block: Vec<(usize, &str)>,
    pattern: fn(&[String]) -> Vec<String>,
) -> Result<Vec<Step>, Mistake> {
    let mut lines = block.into_iter().peekable();
    let mut steps = Vec::new();
    while let Some((line, text)) = lines.next() {
        let first = text.strip_prefix("$ ").ok_or((line, "expected a command after `$ `"))?;
        let mut command = first.to_string();
        let mut next =
            || lines.next().map(|(_, text)| text).ok_or((line, "the command has no end"));
        while command.ends_with('\\') {
            command = format!("{command}\n{}", next()?);
        }
        if let Some(delimiter) = delimiter(&command) {
            while !command.ends_with(&format!("\n{delimiter}")) {
                command = format!("{command}\n{}", next()?);
            }
        }
        let mut expected = Vec::new();
        while let Some((_, text)) = lines.next_if(|(_, text)| !text.starts_with("$ ")) {
            expected.push(text.trim_end().to_string());
        }
        // A blank line may separate two commands.
        while expected.pop_if(|text| text.is_empty()).is_some() {}
        let expected = pattern(&expected);
        steps.push(Step { line, action: Action::Run { command, expected } });
    }
    Ok(steps)
}

/// The part of a sample that is the same in every run.
fn pattern_of_sample(sample: &[String]) -> Vec<String> {
    let first_word = sample.first().and_then(|line| line.split(' ').next()).unwrap_or_default();
    let mut pattern = vec![String::from("..."), format!("{first_word}[..]"), String::from("...")];
    pattern.extend(sample.last().filter(|line| line.starts_with("[exit ")).cloned());
    pattern
}

/// The word that ends the here-document of `command`, if it has one.
fn delimiter(command: &str) -> Option<String> {
    let rest = command.split_once("<<")?.1.trim_start_matches([' ', '\'', '"']);
    let word: String = rest.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    (!word.is_empty()).then_some(word)
}
