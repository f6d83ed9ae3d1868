//! Running servers of Redis. Clients use only the servers that the user has named, and so no Sentinel:
//! one on the same machine may belong to other servers.

use std::io;

use super::{Redis, Reply};
use crate::clients::{Running, Target, needs_password};
use crate::nodes::NotReady;
use crate::running::risks::{FreeSpace, Hazard, Risk, Volume, lack_of_space};

pub(super) const RUNNING: Running =
    Running { check, hazards, free_space, create_schema: None, remove, needs_leader: true };

/// Connects to a server, if it is a master.
pub(super) fn master(target: &Target<'_>) -> io::Result<Redis> {
    let mut redis = Redis::open(target.address, target.timeout)?;
    if redis.is_master()? {
        Ok(redis)
    } else {
        Err(io::Error::other("the server is not the master"))
    }
}

fn check(target: &Target<'_>) -> Result<Option<String>, NotReady> {
    let mut redis =
        Redis::open(target.address, target.timeout).map_err(|error| error.to_string())?;
    let mut call = |words: &[&str]| redis.call(words).map_err(|error| error.to_string());
    match call(&["INFO", "server"])? {
        // A lack of INFO is a risk, which the user may accept.
        Reply::Error(why) if is_forbidden(&why) => match call(&["ROLE"])? {
            Reply::Error(why) if is_forbidden(&why) => Err(NotReady::Ever(String::from(
                "it reports neither its memory nor its role; allow INFO memory and ROLE",
            ))),
            _ => Ok(None),
        },
        Reply::Error(why) if why.starts_with("NOAUTH") => Err(needs_password(&why)),
        Reply::Error(why) => Err(NotReady::Yet(why)),
        Reply::Bulk(fields) if fields.contains("_mode:sentinel") => {
            Err(NotReady::Ever(String::from("it is a Sentinel; name the master and its replicas")))
        }
        Reply::Bulk(fields) if fields.contains("_mode:cluster") => {
            Err(NotReady::Ever(String::from(
                "the built-in client does not support Redis Cluster; write a client program with `checker new NAME`",
            )))
        }
        _ => Ok(None),
    }
}

/// Whether an error means that an ACL forbids the command, or that it was renamed.
fn is_forbidden(error: &str) -> bool {
    error.starts_with("NOPERM") || error.starts_with("ERR unknown command")
}

/// Source: Redis' manual, "Key eviction". A replica applies its own limit after a failover.
fn hazards(target: &Target<'_>, volume: Volume) -> io::Result<Vec<Hazard>> {
    lack_of_space(free_space(target), volume.live_bytes, Risk::Eviction)
}

fn free_space(target: &Target<'_>) -> io::Result<Option<FreeSpace>> {
    let reply = Redis::open(target.address, target.timeout)?.call(&["INFO", "memory"])?;
    let Reply::Bulk(fields) = reply else {
        let why = "it does not report its memory; allow INFO memory";
        return Err(io::Error::new(io::ErrorKind::Unsupported, why));
    };
    let field =
        |name: &str| fields.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    let bytes = |name: &str| field(name).and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
    if bytes("maxmemory") == 0 {
        return Ok(None);
    }
    let risk =
        if field("maxmemory_policy") == Some("noeviction") { Risk::Quota } else { Risk::Eviction };
    let free_bytes = bytes("maxmemory").saturating_sub(bytes("used_memory"));
    Ok(Some(FreeSpace { risk, setting: "maxmemory", bytes: free_bytes }))
}

fn remove(target: &Target<'_>, prefix: &str) -> io::Result<()> {
    let unexpected = |reply: &Reply| io::Error::other(format!("unexpected reply {reply:?}"));
    let mut redis = master(target)?;
    let mut cursor = String::from("0");
    loop {
        let reply =
            redis.call(&["SCAN", &cursor, "MATCH", &format!("{prefix}*"), "COUNT", "1000"])?;
        let Reply::Array(parts) = &reply else { return Err(unexpected(&reply)) };
        let [Reply::Bulk(next), Reply::Array(keys)] = &parts[..] else {
            return Err(unexpected(&reply));
        };

        for key in keys.iter().cloned().filter_map(Reply::text) {
            if let Reply::Error(why) = redis.call(&["DEL", &key])? {
                return Err(io::Error::other(why));
            }
        }
        if next == "0" {
            return Ok(());
        }
        cursor.clone_from(next);
    }
}
