//! Each relative link of the manual leads to a file, and to one of its headings.

use std::fs;
use std::path::Path;

/// The anchor that GitHub gives to a heading.
fn anchor(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    text.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
}

fn leads_somewhere(page: &Path, link: &str) -> bool {
    let (name, wanted) = link.split_once('#').unwrap_or((link, ""));
    let file = if name.is_empty() { page.to_path_buf() } else { page.with_file_name(name) };
    if wanted.is_empty() {
        return file.exists();
    }
    let text = fs::read_to_string(file).unwrap_or_default();
    text.lines().any(|line| line.starts_with('#') && anchor(line) == wanted)
}

#[test]
fn links_lead_somewhere() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut broken = Vec::new();
    for page in crate::pages(&root) {
        let text = fs::read_to_string(root.join(&page)).expect("a page is text");
        let prose: String = text.split("```").step_by(2).collect();
        for (link, _) in prose.split("](").skip(1).filter_map(|rest| rest.split_once(')')) {
            if !link.contains("://") && !leads_somewhere(&root.join(&page), link) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert_eq!(broken, [""; 0]);
}
