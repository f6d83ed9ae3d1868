//! The programs `quorate-node` and `kv`. One test program, because each takes seconds to link.

#[path = "../shared/addresses.rs"]
mod addresses;
mod cli;
mod descriptors;
mod examples;
mod init;
mod kv;
mod metrics;
mod releases;
#[path = "../shared/scrape.rs"]
mod scrape;
mod server;
