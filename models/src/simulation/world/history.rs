//! Selects the faults, suspicions and elections of a whole run. A missed deadline often has a cause
//! that is much older than the last steps.

use super::trace::{Line, Subject};
use quorate_terminal::counted;

/// Of a longer run, only this many last suspicions stay. Lossy links cause thousands.
const SUSPICIONS_MAX: usize = 100;

/// Returns a heading, and the lines.
pub(super) fn history(trace: &[Line]) -> Vec<String> {
    let suspicions = trace.iter().filter(|line| line.subject == Subject::Suspicion).count();
    let omitted = suspicions.saturating_sub(SUSPICIONS_MAX);
    let mut heading = String::from("the faults, suspicions and elections of the whole run");
    if omitted > 0 {
        heading += &format!(", without {} of suspicion", counted(omitted as u64, "early change"));
    }

    let mut lines = vec![heading + ":"];
    let mut seen = 0;
    for line in trace {
        seen += usize::from(line.subject == Subject::Suspicion);
        let is_shown = match line.subject {
            Subject::Fault | Subject::NewCluster | Subject::Leadership(_) => true,
            Subject::Suspicion => seen > omitted,
            _ => false,
        };
        if is_shown {
            lines.push(line.to_string());
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulation::world::trace::Trace;

    #[test]
    fn early_fault_outlasts_any_number_of_later_lines() {
        let mut trace = Trace::new(true);
        trace.note(0, Subject::Fault, || String::from("n1 crashes"));
        for at_us in 1..=1_000 {
            trace.note(at_us, Subject::Client, || String::from("a request"));
            trace.note(at_us, Subject::Suspicion, || format!("suspicion {at_us}"));
        }

        let lines = history(&trace.into_lines());
        assert!(lines[0].ends_with("without 900 early changes of suspicion:"), "{lines:?}");
        assert!(lines[1].ends_with("n1 crashes") && lines[2].ends_with("suspicion 901"));
        assert_eq!(lines.len(), 2 + SUSPICIONS_MAX);
    }
}
