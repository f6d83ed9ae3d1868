//! The field `needs`: programs and libraries that must be installed before anything starts.

use std::process::{Command, Stdio};

use serde::Deserialize;
use toml::Spanned;

use super::Source;
use super::template::{Names, beside, quote_text};

/// Something that a system needs. It has `program`, or `python`, or `name` and `test`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Need {
    /// A program in `PATH`, or in a directory of the field `path`.
    program: Option<Spanned<String>>,
    /// A module that `python3` can import.
    python: Option<Spanned<String>>,
    /// The name of anything else, and a shell command that succeeds if it is present.
    name: Option<Spanned<String>>,
    test: Option<Spanned<String>>,
    /// How to get it.
    install: String,
}

impl Need {
    pub(super) fn templates(&self) -> impl Iterator<Item = &Spanned<String>> {
        [&self.program, &self.python, &self.name, &self.test].into_iter().flatten()
    }

    /// Returns the name of the need, and a shell command that succeeds if it is met. `fill`: fills
    /// a template.
    pub(crate) fn name_and_test(
        &self,
        fill: impl Fn(&str) -> Result<String, String>,
    ) -> Result<(String, String), String> {
        let fill = |template: &Spanned<String>| fill(template.get_ref());
        match (&self.program, &self.python, &self.name, &self.test) {
            (Some(program), None, None, None) => {
                let program = fill(program)?;
                Ok((
                    format!("the program {program}"),
                    format!("command -v {}", quote_text(&program)),
                ))
            }
            (None, Some(module), None, None) => {
                let module = fill(module)?;
                let test = format!("python3 -c {}", quote_text(&format!("import {module}")));
                Ok((format!("the module {module} of python3"), test))
            }
            (None, None, Some(name), Some(test)) => Ok((fill(name)?, fill(test)?)),
            _ => Err("needs: expected program, or python, or name and test in each".to_string()),
        }
    }
}

impl Source {
    /// Checks that this machine has all that the description needs. Fails with one line that names
    /// everything that is missing, and how to get it.
    pub fn check_needs(&self) -> Result<(), String> {
        let description = self.description();
        if let Some(options) = self.maelstrom() {
            crate::maelstrom::check_program(&options.program, &description.set["program"])?;
        }
        self.check_test_commands(&self.names_before_run())?;
        self.meets(&description.needs)
    }

    pub(super) fn names_before_run(&self) -> Names {
        let description = self.description();
        Names {
            nodes: description.nodes,
            here: self.here().to_string(),
            cwd: self.cwd.to_string_lossy().into_owned(),
            beside: beside(),
            set: description.set.clone(),
            ..Names::default()
        }
    }

    pub(super) fn meets(&self, needs: &[Need]) -> Result<(), String> {
        let description = self.description();
        let names = self.names_before_run();
        let failed = |why: String| format!("{}: {why}", self.name);
        let mut missing = Vec::new();
        for need in needs {
            let fill = |template: &str| names.fill(template, 1);
            let (name, test) = need.name_and_test(fill).map_err(failed)?;
            let mut shell = Command::new("sh");
            shell.arg("-c").arg(description.with_path(&names, 1, test).map_err(failed)?);
            let tested = shell.current_dir(self.here()).stdin(Stdio::null()).output();
            if !tested.map_err(|error| failed(format!("needs: sh: {error}")))?.status.success() {
                missing.push(format!("{name} is missing: {}", need.install));
            }
        }
        if missing.is_empty() { Ok(()) } else { Err(failed(missing.join("; "))) }
    }
}
