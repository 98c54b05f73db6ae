//! The Rust code of the gRPC interfaces is generated from `.proto` files and committed, so that building the
//! programs needs no protobuf compiler. The test here generates it again and compares.
//!
//! After a change of a `.proto` file, `make interfaces` writes the code anew.
#![cfg(test)]

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// One crate's interfaces.
struct Interfaces {
    /// The crate's directory, from the root of the repository.
    package: &'static str,
    /// Where its `.proto` files are, inside the crate.
    protos: &'static str,
    /// Whether to generate clients.
    client: bool,
    /// Whether to generate servers.
    server: bool,
    /// Fields of type `bytes` are `Bytes`, which are shared, instead of `Vec<u8>`, which are copied.
    shared_bytes: bool,
}

const ALL: [Interfaces; 3] = [
    Interfaces {
        package: "lib/transport",
        protos: "proto",
        client: true,
        server: true,
        shared_bytes: true,
    },
    Interfaces {
        package: "collector",
        protos: "proto/containerd",
        client: true,
        server: false,
        shared_bytes: false,
    },
    Interfaces {
        package: "tests/harness",
        protos: "proto",
        client: false,
        server: true,
        shared_bytes: false,
    },
];

impl Interfaces {
    fn package(&self) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(self.package)
    }

    /// Generates the code, and returns it by file name.
    fn generate(&self) -> BTreeMap<String, String> {
        let protos = self.package().join(self.protos);
        let files: Vec<PathBuf> = fs::read_dir(&protos).unwrap().map(|file| file.unwrap().path()).collect();
        let descriptors = protox::compile(files, [protos]).unwrap_or_else(|error| panic!("{}: {error}", self.package));
        let out = tempfile::tempdir().unwrap();
        let mut builder = tonic_prost_build::configure()
            .build_client(self.client)
            .build_server(self.server)
            .out_dir(out.path());
        if self.shared_bytes {
            builder = builder.bytes(".");
        }
        if self.package == "lib/transport" {
            builder = builder.codec_path("crate::grpc::codec::BoundedCodec");
        }
        builder.compile_fds(descriptors).unwrap();
        read_all(out.path())
    }
}

fn read_all(directory: &Path) -> BTreeMap<String, String> {
    let files = fs::read_dir(directory).map(|files| files.map(|file| file.unwrap().path()));
    files
        .into_iter()
        .flatten()
        .map(|path| {
            let name = path.file_name().unwrap().to_str().unwrap().to_owned();
            (name, fs::read_to_string(path).unwrap())
        })
        .collect()
}

#[test]
fn committed_code_is_what_the_proto_files_give() {
    for interfaces in ALL {
        let committed = interfaces.package().join("src/generated");
        let expected = interfaces.generate();
        assert!(!expected.is_empty(), "{}: nothing was generated", interfaces.package);
        if std::env::var_os("E2L_BLESS").is_some() {
            let _ = fs::remove_dir_all(&committed);
            fs::create_dir_all(&committed).unwrap();
            for (name, code) in &expected {
                fs::write(committed.join(name), code).unwrap();
            }
        }
        let found = read_all(&committed);
        let differs: Vec<&String> = expected
            .keys()
            .chain(found.keys())
            .filter(|name| expected.get(*name) != found.get(*name))
            .collect();
        assert!(
            differs.is_empty(),
            "{}/src/generated is not what its .proto files give: {differs:?}\n\
             write it anew with `make interfaces`",
            interfaces.package
        );
    }
}
