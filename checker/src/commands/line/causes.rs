//! Checks the causes that a description names. Only this crate knows the rules.

use quorate_consistency::violation_kinds;
use quorate_systems::described::Source;

use crate::output::{KINDS_OF_LOSS, LOST_DATA};
use crate::verdict::rules;

pub(super) fn check(system: &Source) -> Result<(), String> {
    match system.documented_causes().into_iter().find(|cause| !is_possible(cause)) {
        Some(cause) => Err(format!(
            "{}: documented: unknown cause {cause:?}; copy one from the line `causes` of a run, such as \"violation {LOST_DATA}\"",
            system.name
        )),
        None => Ok(()),
    }
}

fn is_possible(pattern: &str) -> bool {
    let (rule, detail) = pattern.split_once(' ').unwrap_or((pattern, ""));
    if rule != rules::VIOLATION.name {
        return rules::ALL.iter().any(|known| known.name == rule && known.verdict.is_accusation());
    }
    let mut kinds = violation_kinds();
    kinds.retain(|kind| !KINDS_OF_LOSS.contains(&kind.as_str()));
    kinds.push(LOST_DATA.to_string());
    kinds.iter().any(|kind| {
        detail.strip_suffix('*').map_or(kind == detail, |start| kind.starts_with(start))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_causes_that_a_run_can_have_are_possible() {
        for cause in [
            "violation stale-read",
            "violation G-single-item-realtime",
            "violation G*",
            "alarm disk full",
            "no-failover",
        ] {
            assert!(is_possible(cause), "{cause}");
        }
        for cause in [
            "",
            "*",
            "stale-read",
            "violation",
            "violation stale",
            "violation lost-write",
            "few-successes",
        ] {
            assert!(!is_possible(cause), "{cause}");
        }
    }

    #[test]
    fn built_in_entries_name_possible_causes() {
        for name in Source::built_in_names().split(", ") {
            assert_eq!(check(&Source::read(name, &[]).expect(name)), Ok(()));
        }
    }
}
