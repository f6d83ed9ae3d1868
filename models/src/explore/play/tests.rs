use super::lessons::LESSONS;
use super::*;
use fastrand::Rng;
use serde_json::{Value, json};

/// A page with its server.
struct Page {
    replays: Replays,
    frame: Value,
}

impl Page {
    fn open(text: &str) -> Page {
        let mut page = Page { replays: Replays::default(), frame: json!({ "text": text }) };
        page.show(None, None).unwrap();
        page
    }

    fn show(&mut self, at: Option<usize>, command: Option<&str>) -> Result<(), String> {
        let request = Request { text: self.text(), at, command: command.map(str::to_owned) };
        self.frame = json!(frame(&request, &mut self.replays)?);
        Ok(())
    }

    fn run(&mut self, command: &str) -> Result<(), String> {
        self.show(Some(self.at()), Some(command))
    }

    fn text(&self) -> String {
        self.frame["text"].as_str().unwrap().to_owned()
    }

    fn at(&self) -> usize {
        self.frame["at"].as_u64().unwrap() as usize
    }

    fn list(&self, name: &str) -> &[Value] {
        self.frame["cluster"][name].as_array().unwrap()
    }

    /// The commands of all buttons that can be clicked.
    fn buttons(&self) -> Vec<String> {
        let of_nodes =
            self.list("nodes").iter().flat_map(|node| node["buttons"].as_array().unwrap());
        let commands =
            of_nodes.chain(self.list("links")).filter_map(|button| button["command"].as_str());
        let mut all = Vec::from_iter(commands.map(str::to_owned));
        for message in
            self.list("messages").iter().filter(|message| message["is_moving"] == true).take(3)
        {
            let pattern = message["pattern"].as_str();
            all.extend(
                pattern
                    .into_iter()
                    .flat_map(|pattern| [format!("deliver {pattern}"), format!("drop {pattern}")]),
            );
        }
        all.push("heal".into());
        all
    }

    fn outcomes(&self) -> Vec<&str> {
        self.list("requests").iter().map(|request| request["outcome"].as_str().unwrap()).collect()
    }
}

/// Clicks at random. The references are a server without a cache, and the runner of the tests.
fn click_at_random(seed: u64, clicks: usize) {
    let random = &mut Rng::with_seed(seed);
    let start = if random.bool() {
        free_play(random.u16(3..=5))
    } else {
        random.choice(LESSONS).unwrap().into()
    };
    let mut page = Page::open(&start);
    let end = page.frame["positions"]["end"].as_u64().unwrap() as usize;
    page.show(Some(random.usize(..=end)), None).unwrap();
    for _ in 0..clicks {
        let clicked = match random.u8(..10) {
            0 => page.show(Some(page.at().saturating_sub(random.usize(..4))), None),
            1..5 => page.run(&random.choice(page.buttons()).unwrap()),
            _ => page.run(&format!("play {}", random.u8(1..5))),
        };
        assert_eq!(clicked, Ok(()), "seed {seed}:\n{}", page.text());
        assert_eq!(page.frame["failure"], Value::Null, "seed {seed}:\n{}", page.text());
    }

    let file = saved(&page.text()).unwrap();
    let mut reopened = Page::open(&file);
    reopened.show(Some(page.at()), None).unwrap();
    assert!(reopened.frame == page.frame, "seed {seed}:\n{file}");
    match check::run(&Scenario::parse(&file).unwrap(), false) {
        Ok(actual) => assert_eq!(actual, file, "seed {seed}"),
        Err(failed) => panic!("seed {seed}: {}\n{}", failed.text, page.text()),
    }
}

fn first_seed() -> u64 {
    let seed = std::env::var("SEED").map_or(0, |seed| seed.parse().unwrap());
    println!("SEED={seed}");
    seed
}

#[test]
fn any_path_is_saved_as_a_scenario_that_passes_and_opens_alike() {
    let first = first_seed();
    (first..first + 4).for_each(|seed| click_at_random(seed, 40));
}

#[test]
#[ignore = "slow"]
fn long_paths_are_saved_as_scenarios_that_pass_and_open_alike() {
    let first = first_seed();
    let count = std::env::var("SEEDS").map_or(40, |count| count.parse().unwrap());
    (first..first + count).for_each(|seed| click_at_random(seed, 150));
}

#[test]
fn each_request_says_what_it_waits_for_or_why_it_is_refused() {
    let mut page = Page::open(&free_play(3));
    for command in
        ["isolate n1", "put c1 n1 k a", "get c1 n1 k", "put c1 n2 k b", "play 16", "put c1 n1 k c"]
    {
        page.run(command).unwrap();
    }
    let expected = [
        "no reply yet: 2 of 3 voters must accept it in b1.1; only n1 has. n1 cannot reach n2 and n3",
        "no reply yet: n1 needs 2 of 3 voters to confirm that it still leads. n1 cannot reach n2 and n3",
        "refused: n2 does not lead; ask n1",
        "refused: n1 hears no majority; ask another node",
    ];
    assert_eq!(page.outcomes(), expected);
    assert_eq!(page.list("nodes")[0]["role"], "leader-without-quorum");

    page.run("put c1 n3 k x").unwrap();
    assert!(page.outcomes()[4].ends_with("only n3 has. Enough can reply: let time pass"));
    page.show(Some(page.at() - 1), None).unwrap();

    page.run("crash n1; put c1 n1 k d; pause n3; put c1 n3 k e").unwrap();
    assert!(page.outcomes()[0].starts_with("no reply: n1 has crashed"));
    assert_eq!(page.outcomes()[4..], ["no reply: n1 was down", "no reply yet: n3 is paused"]);
    page.run("resume n3; play 4").unwrap();
    assert_eq!(page.outcomes()[5], "acknowledged");
}

#[test]
fn only_a_replaced_entry_is_noted_as_discarded() {
    for (commands, expected) in [
        (
            "isolate n1; put c1 n1 k a",
            vec!["n1 discards put k=a at position 1: it was never chosen"],
        ),
        ("put c1 n1 k a; deliver; isolate n1", vec![]),
    ] {
        let mut page = Page::open(&free_play(3));
        page.run(&format!("{commands}; play 16; heal; play 10")).unwrap();
        let notes = page.list("notes").iter().map(|note| note["text"].as_str().unwrap());
        assert_eq!(Vec::from_iter(notes.filter(|text| text.contains("discards"))), expected);
    }
}

#[test]
fn impossible_command_changes_nothing_and_impossible_line_stops_the_scenario() {
    let mut page = Page::open(&free_play(3));
    assert_eq!(page.run("restart n2"), Err("n2 is running; write `crash n2` first".into()));

    let mut page = Page::open("cluster 3\ncrash n2\n\ncrash n2\nheal");
    page.show(Some(99), None).unwrap();
    assert_eq!(page.at(), 2);
    assert_eq!(page.frame["failure"]["text"], "line 4: n2 is down; write `restart n2` first");
}

#[test]
fn each_lesson_has_a_title_and_ends_with_a_caption() {
    for lesson in LESSONS {
        let mut page = Page::open(lesson);
        assert_eq!(page.frame["caption"]["number"], 1);
        page.show(Some(usize::MAX), None).unwrap();
        let Value::Object(frame) = &page.frame else { panic!("a frame") };
        assert!(frame["title"] != "" && frame["failure"].is_null(), "{lesson}");
        assert_eq!(frame["caption"]["start"], frame["at"], "{lesson}");
    }
}

#[test]
#[ignore = "slow"]
fn frames_stop_growing_while_time_passes() {
    let mut page = Page::open(&free_play(5));
    page.run("pause n2; crash n3; cut n1 n4; put c1 n1 k a").unwrap();
    let mut size_after = |steps| {
        page.run(&format!("play {steps}")).unwrap();
        page.frame.to_string().len()
    };
    let early = size_after(1_000);
    let late = size_after(7_200);
    assert!(late < early + early / 10, "{early}, then {late}");
}
