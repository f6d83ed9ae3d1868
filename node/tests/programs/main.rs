//! The programs `quorate-node` and `kv`. One test program, because each takes seconds to link.

mod cli;
mod descriptors;
mod examples;
#[path = "../shared/fixture.rs"]
mod fixture;
mod init;
mod kv;
mod metrics;
mod releases;
#[path = "../shared/scrape.rs"]
mod scrape;
mod server;
