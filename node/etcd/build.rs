//! Generates the messages of `etcd.proto`, with their binary and their JSON form.

use protox::prost::Message;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed=etcd.proto");
    let files = protox::compile(["etcd.proto"], ["."])?;
    pbjson_build::Builder::new()
        .register_descriptors(&files.encode_to_vec())?
        .preserve_proto_field_names()
        .ignore_unknown_fields()
        .build(&[".etcdserverpb"])?;
    // The events of a large deletion then fit the gaps in the heap, which one list of all pairs would not.
    let mut config = prost_build::Config::new();
    config.boxed(".etcdserverpb.Event.kv").boxed(".etcdserverpb.Event.prev_kv");
    Ok(config.bytes(["."]).compile_fds(files)?)
}
