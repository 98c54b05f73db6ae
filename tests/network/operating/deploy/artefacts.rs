//! The release artefacts of `make dist` and `make images`.

use super::{Artefacts, IMAGES, VERSION};
use e2l_ledger::Domain;
use e2l_tests::{binary, repository, succeed};
use serde_json::Value;
use std::process::Command;

const MAX_IMAGE_BYTES: u64 = 40_000_000;

#[test]
fn the_artefacts_are_the_tested_programs_small_and_confined() {
    let Some(fixture) = Artefacts::start("the_artefacts_are_the_tested_programs_small_and_confined") else {
        return;
    };
    let shell = |script: &str| {
        let mut command = Command::new("bash");
        succeed(
            command
                .args(["-eo", "pipefail", "-c", script])
                .env("DIST", fixture.dist)
                .current_dir(fixture.work.path()),
        )
    };
    shell(
        "cd $DIST; sha256sum -c SHA256SUMS; [ $(wc -l <SHA256SUMS) = $(find . -type f ! -name SHA256SUMS | wc -l) ]",
    );
    shell(
        "tar --strip-components=1 -xf $DIST/*-linux-*.tar.gz; for deb in $DIST/*.deb; do dpkg -x $deb packages; done",
    );
    shell(
        "test -s share/man/man1/e2l-network-token-create.1 -a -s share/bash-completion/completions/e2l; grep -q doctor share/man/man8/e2l-peer.8",
    );
    fixture.docker.run(&["load", "-i", &fixture.images()]);
    for program in IMAGES {
        let tested = binary(program).display().to_string();
        shell(&format!(
            "strip -R .comment -o {program} {tested}; cmp {program} bin/{program}; cmp {program} packages/usr/bin/{program}"
        ));
        let image = format!("{program}:{VERSION}");
        let bytes: u64 = shell(&format!("docker save {image} | gzip -1 | wc -c"))
            .parse()
            .unwrap();
        assert!(bytes < MAX_IMAGE_BYTES, "{image} has {bytes} bytes");
        let config: Value =
            serde_json::from_str(&fixture.docker.run(&["inspect", "-f", "{{json .Config}}", &image]))
                .unwrap();
        assert_eq!(config["User"], "65532:65532");
        assert_eq!(config["Labels"]["org.opencontainers.image.version"], VERSION);
        assert_eq!(config["Healthcheck"]["Test"][1], program);
    }
    let units = "packages/lib/systemd/system/*.service";
    // The threshold is in tenths, and inclusive.
    shell(&format!(
        "for unit in {units}; do systemd-analyze security --offline=true --threshold=24 $unit; done"
    ));

    let digests = std::fs::read_to_string(fixture.dist.join("contracts/DIGESTS")).unwrap();
    for name in ["billing.wasm", "eventdb.wasm"] {
        let contract = std::fs::read(fixture.dist.join("contracts").join(name)).unwrap();
        assert_eq!(
            contract,
            std::fs::read(repository().join("chaincode").join(name)).unwrap()
        );
        assert!(
            digests.contains(&format!("{}  {name}", Domain::Chaincode.hash(&contract))),
            "{digests}"
        );
    }
    assert!(
        std::fs::read_to_string(fixture.dist.join("verify.html"))
            .unwrap()
            .contains(r#"VERIFIER = "H4sI"#),
        "it has the verifier"
    );
    let sbom = std::fs::read_to_string(fixture.dist.join("sbom.cdx.json")).unwrap();
    for (name, is_linked) in [
        ("librocksdb-sys", true),
        ("wasmtime", true),
        ("wit-bindgen", true),
        ("proptest", false),
    ] {
        assert_eq!(sbom.contains(&format!("pkg:cargo/{name}@")), is_linked, "{name}");
    }
}
