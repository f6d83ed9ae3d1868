//! The options of `checker run` for the sizes of values and for disks.

use std::ops::RangeInclusive;

use quorate_harness::internal::workloads::Values;
use quorate_lab::internal::disk::Rules;
use quorate_systems::described::VALUE_BYTES_MAX;

use crate::plan::{Load, size_bytes};

/// Parses a size such as `4096` or `64k`, or two of them as in `100..1m`.
pub(super) fn value_size(text: &str) -> Result<RangeInclusive<usize>, &'static str> {
    let size = |text: &str| {
        let size = usize::try_from(size_bytes(text)?).ok()?;
        (size <= VALUE_BYTES_MAX as usize).then_some(size)
    };
    let (least, most) = text.split_once("..").unwrap_or((text, text));
    let sizes = size(least).zip(size(most)).map(|(least, most)| least..=most);
    sizes
        .filter(|sizes| !sizes.is_empty())
        .ok_or("expected bytes up to 2m, as in 4096, 64k or 100..1m")
}

pub(super) fn rules(text: &str) -> Result<Rules, &'static str> {
    serde_json::from_value(text.into()).map_err(|_| "expected strict or ext4")
}

/// Sets the sizes of values and the background client. `given`: the value of `--value-size`.
/// `most`: the size of the largest value that the system takes.
pub(super) fn choose_values(
    load: &mut Load,
    given: Option<RangeInclusive<usize>>,
    most: usize,
) -> Result<(), String> {
    let workload = load.workload;
    if workload.values == Values::Fixed {
        let fixed = || {
            format!(
                "--value-size: the values of the workload {} have a fixed size; leave it out",
                workload.name
            )
        };
        return given.filter(|sizes| *sizes.end() > 0).map_or(Ok(()), |_| Err(fixed()));
    }
    let most = if given.is_some() { 0 } else { most };
    let retires_keys = workload.values == Values::Collected;
    load.background_bytes_max = (load.has_phases && (most > 0 || retires_keys)).then_some(most);
    load.value_bytes = given.filter(|sizes| *sizes.end() > 0);
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::commands::line::tests::campaign;

    #[test]
    fn large_values_come_from_the_option_or_else_from_the_background_client() {
        for (options, sizes, background) in [
            ("etcd", None, Some(256 << 10)),
            ("etcd --rate 30", None, None),
            ("etcd --value-size 0", None, None),
            ("etcd --workload lock", None, None),
            ("etcd --workload set --value-size 100..1KiB", Some(100..=1_024), Some(0)),
        ] {
            let load = campaign(options).expect(options).test.load;
            assert_eq!(
                (load.value_bytes, load.background_bytes_max),
                (sizes, background),
                "{options}"
            );
        }
        for size in ["3m", "2..1", "1g", "..", "99999999999999999999", "9 --workload counter"] {
            assert!(matches!(campaign(&format!("--value-size {size}")), Err(254)), "{size}");
        }
    }
}
