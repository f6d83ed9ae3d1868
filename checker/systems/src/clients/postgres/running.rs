//! A running PostgreSQL. The tables of a run are in a schema of its own, which is named as its prefix.

use std::{env, io};

use super::{Postgres, Rejection, Rows};
use crate::clients::{Running, Target, needs_password};
use crate::nodes::NotReady;
use crate::running::risks::{Hazard, Risk, Volume};

pub(super) const RUNNING: Running = Running {
    check,
    hazards,
    free_space: |_| Ok(None),
    create_schema: Some(create_schema),
    remove,
    needs_leader: false,
};

/// What sees every table of a database: its kind, the query for its names, and its effect on a run.
/// Source: PostgreSQL's manual, "Logical Replication", "Logical Decoding" and "Event Triggers".
const CONSUMERS: [(&str, &str, &str); 3] = [
    (
        "publication",
        "SELECT pubname FROM pg_publication WHERE puballtables",
        "is for all tables, so its subscribers would stop at those of the run",
    ),
    (
        "replication slot",
        "SELECT slot_name FROM pg_replication_slots WHERE database = current_database() AND plugin <> 'pgoutput'",
        "would pass the run's changes on to its reader",
    ),
    (
        "event trigger",
        "SELECT evtname FROM pg_event_trigger WHERE evtenabled IN ('O', 'A') AND evtevent LIKE 'ddl%' \
         AND (evttags IS NULL OR evttags && '{CREATE TABLE,CREATE SCHEMA}')",
        "would act on the run's tables, and may publish them",
    ),
];

/// The parameters of a session, which finds no tables outside `schema`.
pub(super) fn parameters(schema: &str) -> Vec<(&'static str, String)> {
    let user = env::var("PGUSER").unwrap_or(String::from("postgres"));
    let database = env::var("PGDATABASE").unwrap_or(user.clone());
    vec![("user", user), ("database", database), ("search_path", schema.to_string())]
}

fn check(target: &Target<'_>) -> Result<Option<String>, NotReady> {
    let refused = |why: &str| {
        NotReady::Ever(format!("{why}; name another user or database in PGUSER or PGDATABASE"))
    };
    // A pooler may ignore the search path, and the tables of the user would take the place of ours.
    let query = "SHOW search_path; SELECT has_database_privilege(current_database(), 'CREATE')";
    let rows = execute(target, query).map_err(|error| match error.kind() {
        io::ErrorKind::PermissionDenied => needs_password("see pg_hba.conf"),
        io::ErrorKind::InvalidInput => refused(&error.to_string()),
        io::ErrorKind::WouldBlock => NotReady::Yet(String::from("no reply in time")),
        _ => NotReady::Yet(error.to_string()),
    })?;

    let row = |index: usize| rows.get(index)?.as_deref();
    if row(0) != target.prefix {
        return Err(NotReady::Ever(String::from(
            "it ignores the search_path of a session; name the server itself, without a pooler",
        )));
    }
    if row(1) != Some("t") {
        return Err(refused("the user may not create a schema"));
    }
    Ok(None)
}

fn hazards(target: &Target<'_>, _: Volume) -> io::Result<Vec<Hazard>> {
    let mut hazards = Vec::new();
    for (what, query, effect) in CONSUMERS {
        match Postgres::connect(target)?.query(query)? {
            Ok(names) => {
                for name in names.into_iter().flatten() {
                    let why =
                        format!("the {what} {name} {effect}; name another database in PGDATABASE");
                    hazards.push((Risk::Replication, why));
                }
            }
            Err(Rejection { message, .. }) => {
                let why = format!("cannot list its {what}s: {message}; let the user read them");
                hazards.push((Risk::Replication, why));
            }
        }
    }
    Ok(hazards)
}

fn create_schema(target: &Target<'_>, schema: &str) -> io::Result<()> {
    // An earlier attempt may have succeeded without a reply.
    let statements = format!(
        "CREATE SCHEMA IF NOT EXISTS {schema}; \
         CREATE TABLE IF NOT EXISTS {schema}.kv (k text PRIMARY KEY, v text); \
         CREATE TABLE IF NOT EXISTS {schema}.elements (k text, e text); \
         CREATE TABLE IF NOT EXISTS {schema}.queue (id bigserial, k text, e text, PRIMARY KEY (k, id))"
    );
    execute(target, &statements).map(drop)
}

fn remove(target: &Target<'_>, schema: &str) -> io::Result<()> {
    // A schema that is missing here may remain in another database.
    let dropped = execute(target, &format!("DROP SCHEMA {schema} CASCADE"));
    dropped.map(drop).map_err(|error| {
        io::Error::other(format!("{error}; PGUSER and PGDATABASE must be as in the run"))
    })
}

fn execute(target: &Target<'_>, statements: &str) -> io::Result<Rows> {
    Postgres::connect(target)?.query(statements)?.map_err(Rejection::into_error)
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::net::TcpListener;
    use std::thread;
    use std::time::Duration;

    use super::*;

    #[test]
    fn catalog_that_cannot_be_read_is_a_risk() {
        const READY: &[u8] = b"Z\0\0\0\x05I";
        const DENIED: &[u8] = b"E\0\0\0\x14C42501\0Mdenied\0\0";
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("it is bound");
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten().take(CONSUMERS.len()) {
                stream.write_all(&[READY, DENIED, READY].concat()).expect("the client waits");
                io::copy(&mut stream, &mut io::sink()).ok();
            }
        });

        let timeout = Duration::from_secs(60);
        let target = Target { address, timeout, set: &Default::default(), prefix: None };
        let found =
            hazards(&target, Volume { written_bytes: 0, live_bytes: 0 }).expect("it serves");
        let why = "cannot list its replication slots: denied; let the user read them";
        assert!(found.contains(&(Risk::Replication, why.to_string())), "{found:?}");
    }
}
