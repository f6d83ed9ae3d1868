//! Tables of events, and the outages that they show.

use super::table::{MS, service_of, tries};
use super::*;

const RESERVED: Proof = Proof { has_reserved_clients: true, tries: 3 };

fn in_ms(time_ns: &Range<u64>) -> Range<u64> {
    time_ns.start / MS..time_ns.end / MS
}

#[test]
fn failures_and_waits_are_outages_but_idle_times_are_not() {
    for (events, expected) in [
        ("3000-3001 write ok", vec![]),
        ("2000-2100 write fail; 2900-2901 write ok", vec![(2000..2901, 2000)]),
        ("4000-5000 write ok", vec![(4000..5000, 5000)]),
        ("6000-7000 write fail", vec![(6000..9000, 6000)]),
        ("6000 write waits; 7000 write waits", vec![(6000..9000, 7000)]),
        // Only the request of the overtaken write may be lost.
        ("100-8000 write fail; 120-121 write ok", vec![]),
        ("100-101 write mismatch; 8000-8001 write ok", vec![]),
        ("100-900 write mismatch; 910-911 write ok", vec![(100..911, 100)]),
        ("50 lost 1; 100-8000 probe write k1 n1 fail", vec![]),
        // A reader of the load may stay at a node that is down.
        ("2-3 read ok; 100-101 read fail; 900-901 read fail", vec![]),
        ("2-3 read ok; 100-101 probe read fail; 900-901 read ok", vec![(100..901, 100)]),
    ] {
        let outages = service_of(&format!("0-1 write ok; {events}")).of_functions(0, 9_000 * MS);
        let found = outages.iter().map(|outage| (in_ms(&outage.time_ns), outage.unserved_ns / MS));
        assert_eq!(Vec::from_iter(found), expected, "{events}");
    }
}

#[test]
fn start_of_the_system_is_not_an_outage() {
    let service = service_of("0-1000 write fail; 1000-2000 write ok");
    assert_eq!(service.longest_write_gap(3_000 * MS), None);
}

#[test]
fn keys_that_stay_out_are_listed_together_and_only_if_others_are_served() {
    let others = tries("write k0 ok", 0..5_000);
    let out = tries("probe write k1 fail", 1_050..4_000);
    let service = service_of(&format!(
        "{others}; {out}; 2100-2101 probe write k7 fail; 3100-3101 probe write k7 fail; 3100-3101 probe write k8 fail; 4050-4051 write k1 ok"
    ));
    let [outage] = &service.list(9_000 * MS)[..] else { panic!("one outage") };
    assert_eq!((outage.keys.clone(), in_ms(&outage.time_ns)), (Some(vec![1, 7]), 1_050..4_051));

    let service = service_of(&format!(
        "0-1 write k0 ok; {out}; 4040-4041 write k0 ok; 4050-4051 write k1 ok"
    ));
    let [outage] = &service.list(9_000 * MS)[..] else { panic!("one outage") };
    assert_eq!((outage.keys.clone(), in_ms(&outage.time_ns)), (None, 1_050..4_041));
}

#[test]
fn two_failures_of_a_key_with_a_long_time_between_them_show_no_outage() {
    let others = tries("write k0 ok", 0..9_000);
    let service = service_of(&format!(
        "{others}; 150-151 probe write k1 fail; 8150-8151 probe write k1 fail"
    ));
    assert_eq!(service.list(9_000 * MS), []);
}

#[test]
fn slow_attempt_proves_no_more_than_its_wait() {
    for (events, known_ms) in [
        ("2700-2900 probe read k1 ok", 200),
        ("2800 probe read k1 waits", 200),
        ("2700-2701 probe read k1 fail", 2_600),
        ("500-2900 probe read k1 ok", 2_400),
        ("500 probe read k1 waits; 1500 probe read k1 waits; 2000-2900 probe read k1 ok", 2_300),
    ] {
        let service = service_of(&format!("100-1100 probe read k1 fail; {events}"));
        let outages = service.outages(0, 3_000 * MS);
        let found = outages.iter().map(|outage| (outage.part.key(), outage.known_ns() / MS));
        let found = BTreeMap::from_iter(found);
        assert_eq!(found, [(None, known_ms), (Some(1), known_ms)].into(), "{events}");
    }
}

#[test]
fn outage_of_cas_is_only_suspected_until_probes_have_tried_each_node() {
    for (events, proven_ms) in [
        ("1000-1001 probe cas n2 fail; 2000-2001 probe cas n2 fail", 0),
        ("1000-1001 probe cas n2 fail; 2000-2001 probe cas n3 fail", 1_000),
        ("1000-1001 probe cas fail; 2000-2001 probe cas fail", 1_000),
        (
            "1000-1001 probe cas n2 fail; 1100-1101 probe read n3 fail; 2000-2001 probe cas n2 fail",
            0,
        ),
        (&tries("probe cas n2 fail", 1_000..2_200), 1_000),
        // Only n2 accepts the write that comes before a cas.
        (
            "1000-1001 probe cas n2 fail; 1100-1101 probe write n3 fail; 2000-2001 probe cas n2 fail",
            1_000,
        ),
    ] {
        let start = "0-1 cas n1 ok; 0-1 write n2 ok; 0-1 write n3 ok; 900 lost 1";
        let claimed = service_of(&format!("{start}; {events}")).claimed(RESERVED, 0, 2_500 * MS);
        let outage = claimed.iter().find(|outage| outage.function == Function::Cas).expect(events);
        assert_eq!(outage.proven_ns / MS, proven_ms, "{events}");
    }
}

#[test]
fn outage_of_writes_does_not_join_two_failures_of_cas() {
    let writes = "1100-3100 probe write k1 fail; 3200-3201 probe write k1 ok";
    let service = service_of(&format!(
        "0-1 cas ok; 900 lost 1; 1000-3000 probe cas fail; {writes}; 4500-4501 probe cas fail; 4600-4601 cas ok"
    ));
    let claimed = service.claimed(RESERVED, 0, 9_000 * MS);
    assert_eq!(Vec::from_iter(claimed.iter().map(|outage| outage.function)), [Function::Writes]);
}

#[test]
fn load_of_the_only_client_continues_an_outage_of_cas() {
    let load = "2000-3000 cas fail; 3000-4000 cas fail; 4000-5000 cas fail";
    let service = service_of(&format!(
        "0-1 cas ok; 1000-2000 probe cas fail; {load}; 5000-6000 probe cas fail; 6000-6001 cas ok"
    ));
    let list = service.list(9_000 * MS);
    let outage = list.iter().find(|outage| outage.function == Function::Cas).unwrap();
    assert_eq!(in_ms(&outage.time_ns), 1_000..6_001);
}

#[test]
fn refused_probe_goes_on_to_each_node_before_another_job_has_its_turn() {
    let mut service = service_of("0-1 write k0 ok; 1000-1001 read k0 ok");
    let mut prober = Prober::new(&[Function::Reads], 3, 1_000 * MS);
    let demand = Demand { since_ns: 1_000 * MS, age_ns_max: Some(1_000 * MS), ..Demand::default() };
    let mut sent = Vec::new();
    for (number, node) in (1..).zip([1, 2, 3, 4, 5, 1, 2, 3]) {
        let now_ns = (1_000 + 30 * number) * MS;
        let next = prober.next(&service, &demand, &|place| place, now_ns);
        let NextProbe::Send(probe @ Probe { function, key }) = next else { panic!("{next:?}") };
        let keys = Vec::from_iter(key);
        let attempt = Attempt { function, keys, sender: Sender::Probe, node: Some(node) };
        service.record(now_ns, Event::Invoked(0, attempt));
        service.record(now_ns, Event::Completed(0, Some(node), Evidence::Failed("no leader")));
        prober.finish(number, false, now_ns);
        sent.push(probe);
    }
    assert_eq!(sent[..6], [Probe { function: Function::Writes, key: Some(0) }; 6]);
    assert!(sent[6..].iter().any(|probe| *probe != sent[0]), "{sent:?}");
}

#[test]
fn outage_counts_for_a_claim_only_while_the_same_nodes_are_lost() {
    for (faults, expected) in [
        ("1000 lost 1", vec![(1_000..9_001, 7_800)]),
        ("1000 fault", vec![]),
        ("1000 lost 1; 4000 heal", vec![(1_000..4_000, 3_000)]),
        ("1000 fault; 4000 lost 1", vec![(4_000..9_001, 4_800)]),
        ("1000 lost 1; 4000 lost 1 2", vec![(1_000..4_000, 3_000), (4_000..9_001, 4_800)]),
        // A node that comes and goes hides nothing.
        (
            "1000 lost 1; 2000 lost 1 5; 3000 lost 1; 4000 lost 1 5; 5000 lost 1",
            vec![(1_000..2_000, 1_000), (2_000..9_001, 6_800)],
        ),
        ("1000 lost; 4000 lost", vec![(1_000..9_001, 7_800)]),
    ] {
        let failures = tries("probe write fail", 1_000..9_000);
        let service =
            service_of(&format!("0-1 write ok; {faults}; {failures}; 9000-9001 write ok"));
        let claimed = service.claimed(RESERVED, 0, 10_000 * MS);
        let found = claimed.iter().map(|outage| (in_ms(&outage.time_ns), outage.proven_ns / MS));
        assert_eq!(Vec::from_iter(found), expected, "{faults}");
    }
}

#[test]
fn without_reserved_clients_only_many_failures_or_one_long_wait_prove_an_outage() {
    for (events, proven_ms) in [
        ("1000-1001 write fail; 7000-7001 write fail; 8000-8001 write ok", 0),
        ("1000-7000 write fail; 8000-8001 write ok", 0),
        ("1000-7000 write ok", 6_000),
        (&tries("write fail", 1_000..7_100), 6_000),
        ("1000-1001 probe write fail; 7000-7001 probe write fail", 0),
    ] {
        let service = service_of(&format!("0-1 write ok; 900 lost 1; {events}"));
        let proof = Proof { has_reserved_clients: false, ..RESERVED };
        let outage = service.claimed(proof, 0, 9_000 * MS).pop().expect(events);
        assert_eq!(outage.proven_ns / MS, proven_ms, "{events}");
    }
}

#[test]
fn lost_write_of_the_load_does_not_lengthen_what_a_probe_proves() {
    let service = service_of(
        "0-1 write ok; 900 lost 1; 1000-3000 write n1 fail; 2800-4100 probe write n2 ok",
    );
    let outage = service.claimed(RESERVED, 0, 9_000 * MS).pop().expect("clients saw one");
    assert_eq!(outage.proven_ns / MS, 1_300);
}

#[test]
fn outage_of_a_node_counts_as_calm_only_while_no_fault_is_active() {
    let service = service_of(
        "10 fault; 11-90 write n2 fail; 100 heal; 101-102 write n1 ok; 110-130 write n2 fail",
    );
    let outage = service.failing(Part::Node(2), 200 * MS).expect("n2 has failed");
    assert_eq!((service.calm_length_ns(&outage), service.calm_failures(&outage)), (30 * MS, 1));
    assert_eq!(service.failing(Part::Node(1), 200 * MS), None);
}

#[test]
fn neither_an_earlier_write_nor_a_late_reply_nor_a_mismatch_counts() {
    let mut counts = Counts::default();
    let id = counts.start(Function::Writes, 10..20);
    for (time_ns, evidence) in
        [(9..11, Evidence::Served), (12..13, Evidence::Answered), (14..21, Evidence::Served)]
    {
        counts.invoke(Function::Writes, time_ns.start);
        counts.complete(Function::Writes, time_ns, evidence);
    }
    let count = counts.get(id);
    assert_eq!((count.tried, count.ok, count.first_ok_ns), (1, 0, Some(14..21)));
}

#[test]
fn key_is_read_before_it_is_written_and_recent_evidence_spares_both() {
    let mut service =
        service_of("0-1 write k0 ok; 0-1 read k0 ok; 1001-1002 read k1 ok; 1001-1002 write k1 ok");
    let mut prober = Prober::new(&[Function::Reads], 3, 1_000 * MS);
    let demand = Demand { since_ns: 1_000 * MS, age_ns_max: Some(1_000 * MS), ..Demand::default() };
    let mut sent = Vec::new();
    for now_ns in (1_010..1_200).step_by(10).map(|ms| ms * MS) {
        if let NextProbe::Send(Probe { function, key }) =
            prober.next(&service, &demand, &|place| place, now_ns)
        {
            let attempt =
                Attempt { function, keys: Vec::from_iter(key), sender: Sender::Probe, node: None };
            service.record(now_ns, Event::Invoked(0, attempt));
            service.record(now_ns, Event::Completed(0, None, Evidence::Served));
            prober.finish(prober.latest(), true, now_ns);
            sent.push(format!("{} k{}", function.noun(), key.unwrap()));
        }
    }
    assert_eq!(sent, ["read k0", "write k0", "read k2", "write k2"]);
}

#[test]
fn silence_needs_no_attempt_unless_it_is_that_of_one_key() {
    let others = tries("probe write k0 ok", 1_000..9_000);
    let retried = "4000-4001 probe write k1 fail; 5000-5001 probe write k1 fail";
    for (events, expected) in [
        (String::from("7000-7001 write k0 ok"), vec![(None, 900..7_001)]),
        (format!("{others}; 7000-7001 probe write k1 ok"), vec![]),
        (format!("{others}; 4000-4001 probe write k1 fail; 7000-7001 probe write k1 ok"), vec![]),
        (format!("{others}; {retried}; 7000-7001 write k1 ok"), vec![(Some(vec![1]), 900..7_001)]),
    ] {
        let service = service_of(&format!("0-1 write k0 k1 ok; 900 lost 1; {events}"));
        let silences = service.claimed_silences(&Function::BASIC, RESERVED, 3_000 * MS, 9_000 * MS);
        let found = silences.iter().map(|silence| (silence.keys.clone(), in_ms(&silence.time_ns)));
        assert_eq!(Vec::from_iter(found), expected, "{events}");
    }
}

#[test]
fn silence_of_cas_counts_from_the_return_of_writes() {
    let writes = tries("write ok", 3_000..9_000);
    let service = service_of(&format!("0-1 cas ok; 900 lost 1; {writes}"));
    let silences = service.claimed_silences(&[Function::Cas], RESERVED, 3_000 * MS, 9_000 * MS);
    assert_eq!(Vec::from_iter(silences.iter().map(|one| in_ms(&one.time_ns))), [3_001..9_000; 1]);
    assert!(service.is_silent(&[Function::Writes, Function::Cas], 900 * MS));
    assert!(!service.is_silent(&[Function::Writes, Function::Reads], 900 * MS));
}

#[test]
fn slow_command_hides_no_outage() {
    let failures = tries("probe write fail", 1_000..7_000);
    let mut service = service_of(&format!(
        "0-1 write ok; 900 fault; {failures}; 7000-7001 write ok; 8000 lost 1"
    ));
    assert_eq!(service.claimed(RESERVED, 0, 9_000 * MS), []);
    service.record(8_000 * MS, Event::ClaimedSince(900 * MS));
    assert_eq!(in_ms(&service.claimed(RESERVED, 0, 9_000 * MS)[0].time_ns), 900..7_001);
}

#[test]
fn outage_without_a_fault_counts_unless_an_unclaimed_fault_may_explain_it() {
    let failures = tries("write fail", 3_000..8_000);
    for (faults, expected) in [
        ("2900-2901 write ok", vec![(3_000..9_000, 0)]),
        ("1000 lost 1; 2000 heal", vec![(3_000..9_000, 1_500)]),
        ("10 fault; 20 heal; 30-31 write ok; 40 lost 1; 2000 heal", vec![(3_000..9_000, 1_500)]),
        ("10 fault; 20 heal; 40 lost 1; 2000 heal", vec![]),
        ("6100 fault", vec![(3_000..6_100, 0)]),
        ("3500 fault", vec![]),
        ("1000 lost 1; 4100 heal", vec![(4_100..9_000, 2_500)]),
        ("1000 fault; 2000 heal", vec![]),
        ("1000 lost 1; 1500 lost 1 2; 1900 heal; 2000 heal", vec![]),
        ("10 lost 2; 20 heal; 21 recovers 2500; 30-31 write ok; 40 lost 1; 2000 heal", vec![]),
    ] {
        let service = service_of(&format!("0-1 write ok; {faults}; {failures}"));
        let outages = service.calm_outages(RESERVED, 2_500 * MS, 9_000 * MS);
        let found = outages.iter().map(|outage| (in_ms(&outage.time_ns), outage.recovery_ns / MS));
        assert_eq!(Vec::from_iter(found), expected, "{faults}");
    }
}

#[test]
fn outage_that_ends_with_the_load_has_no_part_after_a_later_heal() {
    let failures = ["3000-5000 write fail"; 5].join(";");
    let service =
        service_of(&format!("0-1 write ok; 1000 lost 1; 4000 end; 4100 heal; {failures}"));
    assert_eq!(service.calm_outages(RESERVED, 0, 9_000 * MS), []);
}
