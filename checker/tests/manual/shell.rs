//! Tests the shell of a page, `shared/shell.rs`.

mod tests {
    use std::time::{Duration, Instant};
    use std::{fs, thread};

    use crate::shared::page::{Action, Step};
    use crate::shared::{Project, shell};
    use crate::{DEADLINE, isolated_bash, network};

    fn printed(command: &str) -> Vec<String> {
        let action = Action::Run { command: command.to_string(), expected: Vec::new() };
        let project = Project::empty("page");
        let outputs = shell::run(&[Step { line: 1, action }], isolated_bash(&project), DEADLINE);
        outputs.expect("bash runs").remove(0).lines
    }

    #[test]
    fn background_process_ends_with_its_page() {
        let status = format!("/proc/{}/status", printed("sleep 1000 & echo $!")[0]);
        let started = Instant::now();
        while fs::read_to_string(&status).is_ok_and(|status| !status.contains("zombie")) {
            assert!(started.elapsed() < DEADLINE, "the process still runs");
            thread::sleep(Duration::from_millis(10));
        }
    }

    #[test]
    fn page_has_its_own_network_where_that_is_permitted() {
        let ours = fs::read_link("/proc/self/ns/net").expect("Linux").display().to_string();
        assert_eq!(printed("readlink /proc/self/ns/net") != [ours], network::is_available());
    }
}
