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
    Ok(prost_build::Config::new().bytes(["."]).compile_fds(files)?)
}
