//! Reads `/proc` for the scheduler, and replaces the files there that would differ from run to run.
//!
//! A program sees a fixed table of mounts, unless it has mounted something itself, as bubblewrap
//! does. It then reads the mounts of the machine, and the output warns that the run may not repeat.

use std::fs;

use fastrand::Rng;

use crate::clock::SECOND;
use crate::isolation::Device;
use crate::sys::Tid;

/// The file `status` of a thread.
pub(crate) struct Status(String);

impl Status {
    /// Empty if the thread has ended.
    pub(crate) fn of(tid: Tid) -> Status {
        let bytes = fs::read(format!("/proc/{tid}/status")).unwrap_or_default();
        Status(String::from_utf8_lossy(&bytes).into_owned())
    }

    pub(crate) fn field(&self, name: &str) -> &str {
        let value = self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        value.unwrap_or_default().trim()
    }

    /// A set of signals, with the lowest bit for signal 1.
    pub(crate) fn signals(&self, name: &str) -> u64 {
        u64::from_str_radix(self.field(name), 16).unwrap_or(0)
    }

    /// The ids of the thread in each of its namespaces, from the outermost.
    pub(crate) fn ids(&self) -> Vec<Tid> {
        self.field("NSpid").split_whitespace().filter_map(|id| id.parse().ok()).collect()
    }
}

/// The letter of the state of a thread, and its processor time in hundredths of a second.
pub(crate) fn activity(tid: Tid) -> Option<(char, u64)> {
    let stat = fs::read(format!("/proc/{tid}/task/{tid}/stat")).ok()?;
    let stat = String::from_utf8_lossy(&stat);
    let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
    let ticks = |at: usize| fields.get(at)?.parse::<u64>().ok();
    Some((fields[0].chars().next()?, ticks(11)? + ticks(12)?))
}

/// The device and the type of the newest file system that a thread sees.
pub(crate) fn latest_mount(tid: Tid) -> Option<(Device, String)> {
    let mounts = fs::read(format!("/proc/{tid}/mountinfo")).ok()?;
    let mounts = String::from_utf8_lossy(&mounts);
    let (place, file_system) = mounts.lines().last()?.split_once(" - ")?;
    let (major, minor) = place.split(' ').nth(2)?.split_once(':')?;
    Some(((major.parse().ok()?, minor.parse().ok()?), file_system.split(' ').next()?.to_string()))
}

/// The virtual memory of the machine, in kB.
pub(crate) const MEMORY_KB: u64 = 8 << 20;

/// The text that a program reads in place of the file at `path`. `None`: it reads the real one.
pub(crate) fn replacement(
    path: &str,
    uptime_ns: u64,
    date_s: u64,
    random: &mut Rng,
    real: impl FnOnce() -> String,
) -> Option<String> {
    let (name, half) = (path.rsplit('/').next()?, MEMORY_KB / 2);
    let of_process =
        path.strip_prefix("/proc/").is_some_and(|it| it.starts_with(|c: char| c.is_ascii_digit()));
    Some(match (path, name) {
        ("/proc/meminfo", _) => format!(
            "MemTotal: {MEMORY_KB} kB\nMemFree: {half} kB\nMemAvailable: {half} kB\nBuffers: 0 kB\n\
             Cached: 0 kB\nSwapTotal: 0 kB\nSwapFree: 0 kB\nHugepagesize: 2048 kB\n"
        ),
        ("/proc/loadavg", _) => "0.00 0.00 0.00 1/1 1\n".into(),
        ("/proc/uptime", _) => format!("{0}.00 {0}.00\n", uptime_ns / SECOND),
        ("/proc/stat", _) => {
            let times = format!("1 0 1 {} 0 0 0 0 0 0", uptime_ns / SECOND * 100);
            format!("cpu  {times}\ncpu0 {times}\nctxt 0\nbtime {date_s}\nprocesses 1\n")
        }
        ("/proc/cpuinfo", _) => {
            let real = real();
            let lines = real.lines().take_while(|line| !line.is_empty());
            lines
                .filter(|line| !line.starts_with("cpu MHz"))
                .map(|line| format!("{line}\n"))
                .collect()
        }
        ("/proc/sys/kernel/random/uuid", _) => {
            let hex = format!("{:032x}", random.u128(..));
            format!(
                "{}-{}-4{}-8{}-{}\n",
                &hex[..8],
                &hex[8..12],
                &hex[13..16],
                &hex[17..20],
                &hex[20..]
            )
        }
        ("/proc/sys/kernel/random/boot_id", _) => "00000000-0000-4000-8000-000000000001\n".into(),
        ("/proc/vmstat" | "/proc/diskstats", _) => String::new(),
        (_, "online" | "possible" | "present") if path.starts_with("/sys/devices/system/cpu/") => {
            "0\n".into()
        }
        _ if !of_process => return None,
        (_, "stat") => stat(&real())?,
        // A quarter of the address space counts as resident.
        (_, "statm") => {
            let pages: u64 = real().split(' ').next()?.parse().ok()?;
            format!("{pages} {} 0 0 0 0 0\n", pages / 4)
        }
        (_, "status") => {
            let varies = ["Vm", "Rss", "Cpus_", "SigQ", "voluntary_", "nonvoluntary_"];
            let real = real();
            let lines = real.lines().filter(|line| !varies.iter().any(|it| line.starts_with(it)));
            lines.map(|line| format!("{line}\n")).collect::<String>()
                + "VmSize:\t65536 kB\nVmRSS:\t16384 kB\n"
        }
        (_, "mountinfo") => {
            "1 1 0:1 / / rw - rootfs rootfs rw\n2 1 0:2 / /proc rw - proc proc rw\n".into()
        }
        (_, "mounts") => "rootfs / rootfs rw 0 0\nproc /proc proc rw 0 0\n".into(),
        (_, "cgroup") => "0::/\n".into(),
        (_, "smaps" | "smaps_rollup" | "io" | "sched" | "schedstat") => String::new(),
        _ => return None,
    })
}

/// Replaces the counters in the file `stat` of a process: faults, times, resident pages and the processor.
fn stat(real: &str) -> Option<String> {
    let (start, rest) = real.rsplit_once(") ")?;
    let field = |(number, text)| match number {
        10..=17 | 22 | 35 | 39 | 42..=44 => "0",
        24 => "4096",
        _ => text,
    };
    Some(format!(
        "{start}) {}",
        (3..).zip(rest.split(' ')).map(field).collect::<Vec<&str>>().join(" ")
    ))
}

/// The file `mountinfo` without what Linux counts across the machine: ids, devices and groups of peers.
pub(crate) fn renumbered_mounts(real: &str) -> String {
    let mounts: Vec<Vec<&str>> = real.lines().map(|line| line.split(' ').collect()).collect();
    let number =
        |id: &str| mounts.iter().position(|mount| mount[0] == id).map_or(0, |index| index + 1);
    let line = |mount: &Vec<&str>| {
        let [id, parent, _device, root, place, options, ref rest @ ..] = mount[..] else {
            return None;
        };
        let file_system = rest.iter().skip_while(|field| **field != "-").nth(1)?;
        let id = number(id);
        Some(format!(
            "{id} {} 0:{id} {root} {place} {options} - {file_system} {file_system} rw\n",
            number(parent)
        ))
    };
    mounts.iter().filter_map(line).collect()
}
