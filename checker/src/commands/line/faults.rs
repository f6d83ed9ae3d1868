//! The value of `--nemesis`.

use std::collections::BTreeMap;

use quorate_client::wire::NodeId;
use quorate_harness::faults::{Aim, FaultRequest, Kind, Roles, Shape, Target, kinds};

/// The faults that a user has selected.
#[derive(Clone)]
pub(super) struct Selected {
    /// All kinds, ascending.
    pub kinds: Vec<Kind>,
    /// The faults that were named, unlike those that `all` stands for.
    pub requests: Vec<FaultRequest>,
    pub is_all: bool,
}

impl Selected {
    /// Parses `none`, or a list of `all`, requests, and kinds to leave out.
    /// `own`: the kinds of the description.
    pub(super) fn parse(text: &str, own: &[Kind], roles: &Roles) -> Result<Selected, String> {
        let selected = Selected::parse_among(text, kinds::with_own(own), &BTreeMap::new(), roles)?;
        for request in &selected.requests {
            check_aim_of_own_kind(*request, own)?;
        }
        Ok(selected)
    }

    /// As [`Selected::parse`], if only these kinds exist. `aliases`: further names of these kinds.
    pub(crate) fn parse_among(
        text: &str,
        mut kinds: Vec<Kind>,
        aliases: &BTreeMap<String, Kind>,
        roles: &Roles,
    ) -> Result<Selected, String> {
        let find = |name: &str| match aliases.get(name) {
            Some(kind) => Ok(*kind),
            None => Kind::find(name, &kinds),
        };
        let parse = |word: &str| FaultRequest::parse(word, roles, find);
        let (mut requests, mut left_out, mut is_all) =
            (Vec::<FaultRequest>::new(), Vec::new(), false);
        for word in text.split(',').map(str::trim).filter(|_| text != "none") {
            match word.strip_prefix('-').map(parse).transpose()? {
                Some(FaultRequest { kind, aim: None }) => left_out.push(kind),
                Some(FaultRequest { kind, .. }) => {
                    return Err(format!("only a whole kind can be left out; write -{kind}"));
                }
                None if word == "all" => is_all = true,
                None if word == "none" => return Err(String::from("none must stand alone")),
                None => {
                    let request = parse(word)?;
                    if request.names_several() && !request.aim.is_some_and(Aim::is_role) {
                        return Err(String::from(
                            "an aim names one node here; for several at once, use --schedule",
                        ));
                    }
                    requests.extend((!requests.contains(&request)).then_some(request));
                }
            }
        }
        let is_named = |kind: &Kind| requests.iter().any(|request| request.kind == *kind);
        if let Some(kind) = left_out.iter().find(|kind| is_named(kind)) {
            return Err(format!("{kind} is both requested and left out; remove one of them"));
        }
        if let Some(kind) = left_out.first().filter(|_| !is_all) {
            return Err(format!("only all can leave a kind out; write all,-{kind}"));
        }
        // A system that must not be killed may keep its state in memory.
        if left_out.contains(&kinds::kill::KILL) || left_out.contains(&kinds::kill::RESTART_ALL) {
            left_out.extend(kinds.iter().filter(|kind| kind.is_orderly_stop()));
        }
        kinds.retain(|kind| is_named(kind) || (is_all && !left_out.contains(kind)));
        Ok(Selected { kinds, requests, is_all })
    }

    /// Fails if a fault cannot be aimed as requested.
    pub(crate) fn check_aims(&self, nodes: &[NodeId], finds_leader: bool) -> Result<(), String> {
        for request in &self.requests {
            check_aim(*request, nodes, finds_leader)
                .map_err(|why| format!("--nemesis {request}: {why}"))?;
        }
        Ok(())
    }
}

pub(super) fn check_aim(
    request: FaultRequest,
    nodes: &[NodeId],
    finds_leader: bool,
) -> Result<(), String> {
    if request.names_leader() && !finds_leader {
        return Err(format!(
            "the checker cannot find the leader; write {}:one, or add the field `leader` if you have a \
             description or a file of --faults",
            request.kind
        ));
    }
    let needs_third = [Shape::Bridge, Shape::QuorumLoss, Shape::Chained, Shape::MajoritiesRing];
    if nodes.len() < 3 && needs_third.iter().any(|shape| request.aim == Some(Aim::Links(*shape))) {
        return Err(String::from("needs at least three nodes; raise --nodes"));
    }
    request.check_names(nodes)
}

/// `own`: the kinds of the description.
pub(super) fn check_aim_of_own_kind(request: FaultRequest, own: &[Kind]) -> Result<(), String> {
    let FaultRequest { kind, aim } = request;
    let hits_several =
        request.names_several() || matches!(aim, Some(Aim::Nodes(Target::Minority | Target::All)));
    if hits_several && own.contains(&kind) {
        return Err(format!(
            "a fault of a description affects one node; write {kind}:leader or {kind}:one"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use quorate_harness::faults::kinds::{ALL, clock, kill, own, pause};

    use super::*;

    fn parse(text: &str) -> Result<Selected, String> {
        Selected::parse(text, &[], &Roles::default())
    }

    #[test]
    fn kinds_are_aimed_and_left_out() {
        let selected = parse("all,-clock,power-loss:all,-cpu").expect("a list");
        assert_eq!(selected.kinds.len(), ALL.len() - 2);
        assert!(selected.is_all && !selected.kinds.contains(&clock::CLOCK));
        assert_eq!(selected.requests, ["power-loss:all".parse().expect("a request")]);
        let twice = parse("pause,kill:one, kill:leader,kill:one").expect("a list");
        assert_eq!((twice.kinds, twice.requests.len()), (vec![kill::KILL, pause::PAUSE], 3));
    }

    #[test]
    fn description_keeps_a_name_that_a_later_release_has_given_to_a_kind() {
        let own = own::kind("bandwidth").expect("release 0.4 allows it");
        for text in ["bandwidth", "all"] {
            let mut kinds = Selected::parse(text, &[own], &Roles::default()).expect("a list").kinds;
            kinds.retain(|kind| kind.name == "bandwidth");
            assert!(matches!(kinds[..], [kind] if !kind.limits_rate), "{text}");
        }
        assert!(parse("bandwidth").expect("a list").kinds[0].limits_rate);
    }

    #[test]
    fn contradictions_are_refused_with_a_remedy() {
        for (text, words) in [
            ("kill,-clock", "write all,-clock"),
            ("all,kill,-kill", "remove one"),
            ("all,-kill:one", "write -kill"),
            ("all,-klil", "found \"klil\""),
            ("kill,none", "alone"),
        ] {
            let error = parse(text).err().expect(text);
            assert!(error.contains(words), "{error}");
        }
        let check = |text, nodes, finds| {
            parse(text)?.check_aims(&Vec::from_iter((1..=nodes).map(NodeId)), finds)
        };
        assert!(check("kill:leader", 3, false).is_err_and(|why| why.contains("kill:one")));
        assert!(check("partition:bridge", 2, true).is_err());
        assert_eq!(check("kill:leader,partition:bridge", 3, true), Ok(()));
    }
}
