//! Templates in descriptions: text with names for the nodes, their addresses and the settings.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;

use minijinja::value::ValueKind;
use minijinja::{Environment, ErrorKind, UndefinedBehavior, Value, context};

use crate::sandbox;
use crate::text::printable;

/// The values of the names in templates, except for those that depend on the node.
#[derive(Clone, Debug, Default)]
pub(super) struct Names {
    pub nodes: u16,
    /// The host name and the IP address of each node; empty in a sandbox, which has its own.
    pub hosts: Vec<(String, IpAddr)>,
    /// The host names of the first nodes in a sandbox.
    pub hostnames: Vec<String>,
    /// The role of each node. The last one is also that of all further nodes.
    pub roles: Vec<String>,
    /// A random word that is the same for all nodes, for example for the name of a cluster.
    pub token: String,
    /// The directory of the description.
    pub here: String,
    /// The directory in which the checker was started.
    pub cwd: String,
    /// The directory that contains the program of the checker.
    pub beside: String,
    pub set: BTreeMap<String, String>,
}

/// The names in templates, except for settings.
const KNOWN: [&str; 13] = [
    "node", "number", "ip", "role", "names", "ips", "roles", "majority", "token", "here", "cwd",
    "beside", "listen",
];

/// The functions of MiniJinja.
const FUNCTIONS: [&str; 3] = ["range", "dict", "namespace"];

impl Names {
    /// The host names of all nodes.
    pub(super) fn names(&self) -> Vec<String> {
        (1..=self.nodes).map(|node| self.name(node)).collect()
    }

    /// The host name of a node. In a sandbox, these are n1, n2 and so on, unless the description has others.
    pub(super) fn name(&self, node: u16) -> String {
        let index = usize::from(node) - 1;
        let name = self.hosts.get(index).map(|(name, _)| name).or(self.hostnames.get(index));
        name.cloned().unwrap_or_else(|| format!("n{node}"))
    }

    pub(super) fn ip(&self, node: u16) -> IpAddr {
        self.hosts.get(usize::from(node) - 1).map_or(sandbox::address(node).into(), |(_, ip)| *ip)
    }

    pub(super) fn fill(&self, template: &str, node: u16) -> Result<String, String> {
        self.render(template, node).map_err(|error| {
            let why = error.detail().map_or_else(|| error.kind().to_string(), String::from);
            format!("template {:?} on n{node}: {why}", printable(template))
        })
    }

    /// Fills the template of a directory, and returns one word of the shell in which `*` and
    /// variables keep their meaning. A template with quotes of its own is left as it is.
    pub(crate) fn fill_glob(&self, template: &str, node: u16) -> Result<String, String> {
        let text = self.fill(template, node)?;
        if template.contains(['\'', '"', '\\', '`', '(']) || template.contains("quote") {
            return Ok(text);
        }
        let dirs = [&self.here, &self.beside].into_iter().filter(|dir| text.starts_with(*dir));
        let dir = dirs.max_by_key(|dir| dir.len());
        let mut word = dir.map_or(String::new(), |dir| quote_text(dir));
        for c in text[dir.map_or(0, String::len)..].chars() {
            word.extend(" \t'\"\\`()&;|<>#".contains(c).then_some('\\'));
            word.push(c);
        }
        Ok(word)
    }

    /// Returns advice if a command pastes a value without `quote`, and the shell would change it.
    pub(crate) fn quoting_advice(&self, command: &str) -> Option<String> {
        let pasted = command.split("{{").skip(1).filter_map(|rest| rest.split_once("}}"));
        pasted.map(|(name, _)| name.trim()).find_map(|name| {
            let (value, special) = match name {
                "here" => (&self.here, " '\"$`\\()&;"),
                "beside" => (&self.beside, " '\"$`\\()&;"),
                // A setting with spaces may be meant as several words.
                _ => (self.set.get(name.strip_prefix("set.")?)?, "'\"`"),
            };
            let advice = format!("write {{{{{name} | quote}}}} to make it one word of the shell");
            value
                .contains(|c| special.contains(c))
                .then(|| format!("{name} is {value:?}; {advice}"))
        })
    }

    fn render(&self, template: &str, node: u16) -> Result<String, minijinja::Error> {
        let ip = |node| self.ip(node).to_string();
        let role = |node: u16| {
            let role = self.roles.get(usize::from(node) - 1).or(self.roles.last());
            role.cloned().unwrap_or_default()
        };
        let values = context! {
            node => self.name(node),
            number => node,
            ip => ip(node),
            listen => if self.hosts.is_empty() { String::from("0.0.0.0") } else { ip(node) },
            role => role(node),
            roles => (1..=self.nodes).map(role).collect::<Vec<_>>(),
            names => self.names(),
            ips => (1..=self.nodes).map(ip).collect::<Vec<_>>(),
            majority => self.nodes / 2 + 1,
            token => &self.token,
            here => &self.here,
            cwd => &self.cwd,
            beside => &self.beside,
            set => &self.set,
        };
        environment().render_str(&without_false_comments(template), values)
    }
}

/// The directory that contains the program of the checker.
pub(super) fn beside() -> String {
    let program = std::env::current_exe().ok();
    let dir = program.as_deref().and_then(Path::parent).unwrap_or(Path::new("/"));
    dir.to_string_lossy().into_owned()
}

/// Checks the syntax and the names of a template. `set`: the known settings. An error contains the
/// unknown name, if there is one, and a message.
pub(super) fn check(
    template: &str,
    set: &BTreeMap<String, String>,
) -> Result<(), (Option<String>, String)> {
    let (environment, source) = (environment(), without_false_comments(template));
    let parsed = environment.template_from_str(&source);
    let parsed = parsed.map_err(|error| {
        (None, format!("template: {}", error.detail().unwrap_or("invalid syntax")))
    })?;
    let mut used: Vec<String> = parsed.undeclared_variables(true).into_iter().collect();
    used.sort();
    let is_known = |name: &String| match name.strip_prefix("set.") {
        Some(setting) => set.contains_key(setting),
        None => KNOWN.iter().chain(&FUNCTIONS).any(|known| known == name),
    };
    match used.into_iter().find(|name| !is_known(name)) {
        None => {
            match (Names { nodes: 3, set: set.clone(), ..Names::default() }).render(template, 1) {
                // Other errors may depend on the number of nodes.
                Err(error)
                    if matches!(
                        error.kind(),
                        ErrorKind::UnknownFilter | ErrorKind::UnknownTest
                    ) =>
                {
                    Err((None, format!("template: {}", error.detail().unwrap_or("unknown filter"))))
                }
                _ => Ok(()),
            }
        }
        Some(name) => {
            let settings: String = set.keys().map(|name| format!(", set.{name}")).collect();
            let why = format!("unknown name {name:?}; known names: {}{settings}", KNOWN.join(", "));
            Err((Some(name), why))
        }
    }
}

/// Fills a template in which only settings can occur.
pub(super) fn fill_settings(
    template: &str,
    set: &BTreeMap<String, String>,
) -> Result<String, String> {
    environment().render_str(template, context! { set }).map_err(|error| error.to_string())
}

/// Escapes the `${#name}` of a shell, if it would start a comment that never ends.
fn without_false_comments(template: &str) -> Cow<'_, str> {
    match template.contains("${#") && environment().template_from_str(template).is_err() {
        true => template.replace("${#", "${{ '{#' }}").into(),
        false => template.into(),
    }
}

pub(super) fn environment() -> Environment<'static> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.add_filter("each", each);
    environment.add_filter("quote", quote);
    environment
}

/// Replaces `$` in `pattern` by each item, and joins the results with commas.
fn each(items: Vec<Value>, pattern: &str) -> String {
    let items: Vec<String> =
        items.iter().map(|item| pattern.replace('$', &item.to_string())).collect();
    items.join(",")
}

/// Quotes a value as one word of a shell, and a list as one word for each item.
fn quote(value: &Value) -> Result<String, minijinja::Error> {
    Ok(match value.kind() {
        ValueKind::Undefined => return Err(ErrorKind::UndefinedError.into()),
        ValueKind::Seq | ValueKind::Iterable => {
            let words = value.try_iter()?.map(|item| quote_text(&item.to_string()));
            words.collect::<Vec<String>>().join(" ")
        }
        _ => quote_text(&value.to_string()),
    })
}

pub(super) fn quote_text(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_the_node() {
        let (here, beside) = ("/here".to_string(), "/beside".to_string());
        let set = BTreeMap::from([("flags".to_string(), "-v".to_string())]);
        let roles = ["data", "arbiter"].map(String::from).to_vec();
        let (token, cwd) = ("word".to_string(), String::new());
        let names = Names {
            hostnames: Vec::new(),
            nodes: 3,
            hosts: Vec::new(),
            roles,
            token,
            here,
            cwd,
            beside,
            set,
        };
        for (template, text) in [
            ("{{node}} {{number}} {{ip}} {{majority}}", "n2 2 10.77.0.2 2"),
            (
                "{{names | each('$=http://$:80')}}",
                "n1=http://n1:80,n2=http://n2:80,n3=http://n3:80",
            ),
            ("{{role}} {{roles | join(',')}}", "arbiter data,arbiter,arbiter"),
            ("{% for n in range(2) %}{{n}}{% endfor %} ${#x}", "01 ${#x}"),
            ("a{# comment #}b", "ab"),
            (
                r#"{{"it's" | quote}} {{number | quote}} {{names[1:] | quote}}"#,
                r"'it'\''s' '2' 'n2' 'n3'",
            ),
            ("{{ips[0]}} {{names | length - 1}}", "10.77.0.1 2"),
            ("{% if node != names[0] %}replica{% endif %}", "replica"),
            ("{{here}} {{beside}} {{token}} {{set.flags}}", "/here /beside word -v"),
        ] {
            assert_eq!(check(template, &names.set), Ok(()), "{template}");
            assert_eq!(names.fill(template, 2).as_deref(), Ok(text));
        }
    }

    #[test]
    fn values_that_the_shell_would_change_are_quoted_or_named() {
        let set = [("dir", "/a b/*"), ("name", "it's")].map(|(name, to)| (name.into(), to.into()));
        let (here, beside) = ("/my $dir".to_string(), "/bin".to_string());
        let names = Names { nodes: 1, here, beside, set: set.into(), ..Names::default() };
        for (template, word) in [
            ("{{here}}/*/bin", "'/my $dir'/*/bin"),
            ("{{here | quote}}/bin", "'/my $dir'/bin"),
            ("{{set.dir}}/bin", r"/a\ b/*/bin"),
            ("$HOME/bin", "$HOME/bin"),
        ] {
            assert_eq!(names.fill_glob(template, 1).as_deref(), Ok(word));
        }
        assert_eq!(names.quoting_advice("{{here | quote}}/db {{set.dir}} {{beside}}"), None);
        for (command, advice) in
            [("{{ here }}/db", "{{here | quote}}"), ("db {{set.name}}", "{{set.name | quote}}")]
        {
            assert!(names.quoting_advice(command).is_some_and(|text| text.contains(advice)));
        }
    }
}
