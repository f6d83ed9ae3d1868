//! Finds the calls that return the arguments of others. Only the model knows what calls mean, so this is a
//! guess from their JSON: a number or a string that only one call has, and that another one returns.

use hashbrown::{HashMap, HashSet};
use quorate_consistency::engine::Reader;
use quorate_consistency::history::Operation;

/// For each call, the first other one to complete with one of its unique values. A call without a reader has
/// [`Reader::NEVER`] if it differs only in such values from a call with one.
/// `texts`: the JSON of a call, and that of its result.
pub(super) fn find<'a, A>(
    calls: &[Operation<A>],
    texts: impl Fn(&Operation<A>) -> [&'a str; 2],
) -> Vec<Option<Reader>> {
    let mut owners: HashMap<&str, Option<usize>> = HashMap::new();
    for (index, call) in calls.iter().enumerate() {
        for word in words(texts(call)[0]) {
            owners.entry(word).or_insert(Some(index)).take_if(|owner| *owner != index);
        }
    }

    let mut readers: Vec<Option<Reader>> = vec![None; calls.len()];
    for (index, call) in calls.iter().enumerate() {
        for owner in words(texts(call)[1]).filter_map(|word| *owners.get(word)?) {
            let is_first = readers[owner].is_none_or(|known| call.complete < known.complete);
            if is_first && owner != index && calls[owner].invoke < call.complete {
                readers[owner] = Some(Reader { invoke: call.invoke, complete: call.complete });
            }
        }
    }

    let shape = |call| {
        let shared = |word| owners[word].is_none().then_some(word);
        Vec::from_iter(words(texts(call)[0]).map(shared))
    };
    let read = calls.iter().zip(&readers).filter(|(_, reader)| reader.is_some());
    let shapes: HashSet<_> = read.map(|(call, _)| shape(call)).collect();
    for (call, reader) in calls.iter().zip(&mut readers) {
        if reader.is_none() && shapes.contains(&shape(call)) {
            *reader = Some(Reader::NEVER);
        }
    }
    readers
}

/// The numbers, strings and names of fields in `json`. A string with punctuation of JSON has several.
fn words(json: &str) -> impl Iterator<Item = &str> {
    json.split(['{', '}', '[', ']', ',', ':', '"']).filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use quorate_consistency::history::Rank;

    use super::*;

    #[test]
    fn only_a_value_of_a_single_call_has_a_reader() {
        let texts = [
            [r#"{"put":"a"}"#, r#""a""#],
            [r#"{"put":7}"#, "null"],
            [r#"{"put":7}"#, "null"],
            [r#"{"take":2}"#, r#"{"values":[7,"a","b"]}"#],
            [r#"{"put":"b"}"#, r#""a""#],
        ];
        let call = |(at, action): (u32, _)| Operation {
            process: 0,
            invoke: Rank(2 * at),
            complete: Rank(2 * at + 1),
            action,
        };
        let calls = Vec::from_iter((0..).zip(texts).map(call));
        let take = Reader { invoke: Rank(6), complete: Rank(7) };
        let expected = [Some(take), None, None, None, Some(Reader::NEVER)];
        assert_eq!(find(&calls, |call| call.action), expected);
    }
}
