//! Actors found a network, each in a directory that stands for its machine.

use e2l_tests::{Background, TIMEOUT, binary, free_addresses, repository, said, succeed, wait_until};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

const ACTORS: [&str; 3] = ["provider", "developer", "user"];

struct Machines {
    root: tempfile::TempDir,
    /// The last line of each private key's PEM, and whose it is.
    keys: BTreeMap<String, &'static str>,
}

impl Machines {
    /// The user runs no peer.
    fn prepared() -> Self {
        let mut machines = Self {
            root: tempfile::tempdir().unwrap(),
            keys: BTreeMap::new(),
        };
        for (actor, address) in ACTORS.into_iter().zip(free_addresses()) {
            std::fs::create_dir(machines.root.path().join(actor)).unwrap();
            let mut command = machines.e2l(actor, &["network", "prepare", "acme", "--actor", actor]);
            succeed(command.args(["--address", &address].iter().filter(|_| actor != "user")));
            for text in machines
                .files(actor)
                .values()
                .filter(|text| text.contains("PRIVATE KEY"))
            {
                machines
                    .keys
                    .insert(text.lines().nth(1).unwrap().to_owned(), actor);
            }
        }
        machines
    }

    fn directory(&self, actor: &str) -> PathBuf {
        self.root.path().join(actor).join("acme")
    }

    fn e2l(&self, actor: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(binary("e2l"));
        let home = self.root.path().join(actor);
        command
            .args(arguments)
            .env("E2L_NETWORK", "acme")
            .env("XDG_CACHE_HOME", &home)
            .current_dir(home);
        command
    }

    fn refusal(&self, actor: &str, arguments: &[&str]) -> String {
        let output = self.e2l(actor, arguments).output().unwrap();
        assert!(!output.status.success(), "{arguments:?}");
        said(&output)
    }

    fn files(&self, actor: &str) -> BTreeMap<PathBuf, String> {
        let listed = succeed(
            Command::new("find")
                .arg(self.root.path().join(actor))
                .args(["-type", "f"]),
        );
        let read =
            |path: &str| String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into_owned();
        listed.lines().map(|path| (path.into(), read(path))).collect()
    }

    /// Each actor sends its file of this kind to the others.
    fn exchange(&self, kind: &str) {
        for (from, to) in ACTORS
            .iter()
            .flat_map(|from| ACTORS.map(|to| (*from, to)))
            .filter(|(from, to)| from != to)
        {
            let name = format!("{from}.{kind}.json");
            std::fs::copy(self.directory(from).join(&name), self.directory(to).join(name)).unwrap();
        }
        self.assert_keys_are_at_home();
    }

    fn assert_keys_are_at_home(&self) {
        // Two authorities, a signing key and three members for those with a peer; an authority and two members for the user.
        assert_eq!(self.keys.len(), 15);
        for actor in ACTORS {
            for (path, text) in self.files(actor) {
                let holders = Vec::from_iter(
                    self.keys
                        .iter()
                        .filter(|(key, _)| text.contains(*key))
                        .map(|(_, owner)| *owner),
                );
                let is_key = path.extension().is_some_and(|ending| ending == "key");
                assert_eq!(
                    holders,
                    Vec::from_iter(is_key.then_some(actor)),
                    "{}",
                    path.display()
                );
            }
        }
    }
}

fn start_peer(directory: &Path) -> Background {
    let mut peer = Background::start(Command::new(binary("e2l-peer")).current_dir(directory));
    peer.wait_for("ready ");
    peer
}

#[test]
fn three_actors_found_a_network_that_bills_and_no_key_leaves_its_machine() {
    let machines = Machines::prepared();
    machines.exchange("actor");
    let shown = ACTORS.map(|actor| {
        let output = machines
            .e2l(actor, &["network", "assemble", "acme", "--label", "customer"])
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", said(&output));
        String::from_utf8(output.stderr).unwrap()
    });
    assert!(
        shown
            .iter()
            .all(|text| *text == shown[0] && text.lines().all(|line| line.len() <= 80)),
        "{shown:#?}"
    );
    for part in [
        "user has no peer",
        "Contract billing",
        "Contract eventdb",
        "Recorded labels: customer",
    ] {
        assert!(shown[0].contains(part), "{}", shown[0]);
    }
    machines.exchange("signed");
    for actor in ACTORS {
        let hash = succeed(&mut machines.e2l(actor, &["network", "finish", "acme"]));
        assert!(shown[0].contains(&format!("Hash {hash}")), "{hash}");
        // The main authority goes offline.
        std::fs::remove_dir_all(machines.directory(actor).join("actors").join(actor).join("ca")).unwrap();
    }
    let _peers = ["provider", "developer"]
        .map(|actor| start_peer(&machines.directory(actor).join("actors").join(actor).join("peer")));

    // An empty ledger can be read, with proof.
    let checkpoint = ["peer", "audit", "--checkpoint", "checkpoint.json"];
    for arguments in [
        &["tariff", "list"][..],
        &["statement", "list"],
        &["usage"],
        &["events"],
        &["status", "collectors"],
        &checkpoint,
    ] {
        succeed(&mut machines.e2l("user", arguments));
    }
    // The first block is a tariff, and the customer agrees to it without a peer.
    let tariff = repository().join("docs/tutorials/tariffs/per-second.toml");
    succeed(machines.e2l("provider", &["tariff", "propose"]).arg(tariff));
    let name = "provider/shop";
    wait_until("the customer sees the tariff", TIMEOUT, || {
        succeed(&mut machines.e2l("user", &["tariff", "list"]))
            .contains(name)
            .then_some(())
    });
    for arguments in [
        &["tariff", "agree", name][..],
        &["status", "peers"],
        &["doctor"],
        &checkpoint,
    ] {
        let output = machines.e2l("user", arguments).output().unwrap();
        let text = format!("{}{}", String::from_utf8_lossy(&output.stdout), said(&output));
        assert!(
            output.status.success() && !text.contains("away") && !text.contains("user's peer"),
            "{text}"
        );
    }
    machines.assert_keys_are_at_home();
}

#[test]
fn a_provider_founds_alone_if_it_says_so() {
    let machines = Machines::prepared();
    succeed(&mut machines.e2l(
        "provider",
        &["network", "assemble", "acme", "--allow", "sole-founder"],
    ));
    succeed(&mut machines.e2l("provider", &["network", "finish", "acme"]));
    let _peer = start_peer(&machines.directory("provider").join("actors/provider/peer"));
    let plan = repository().join("docs/tutorials/tariffs/basic.toml");
    succeed(machines.e2l("provider", &["tariff", "publish"]).arg(plan));
    succeed(&mut machines.e2l(
        "provider",
        &["customer", "add", "c1", "--plan", "basic", "--name", "Example"],
    ));
    assert!(succeed(&mut machines.e2l("provider", &["customer", "list"])).contains("Example"));
}

#[test]
fn nobody_founds_alone_or_in_anothers_name_or_on_other_terms() {
    let machines = Machines::prepared();
    let (assemble, finish) = (["network", "assemble", "acme"], ["network", "finish", "acme"]);
    assert!(machines.refusal("provider", &assemble).contains("alone"));
    assert!(
        machines
            .refusal("provider", &["events"])
            .contains("e2l network assemble")
    );
    machines.exchange("actor");

    // The provider invents a user, signs for it, and sends the real one these files.
    let invented = machines.root.path().join("invented");
    std::fs::create_dir(&invented).unwrap();
    succeed(&mut machines.e2l("invented", &["network", "prepare", "acme", "--actor", "user"]));
    let copy = |from: &str, name: &str, to: &str| {
        std::fs::copy(
            machines.directory(from).join(name),
            machines.directory(to).join(name),
        )
        .unwrap();
    };
    copy("provider", "provider.actor.json", "invented");
    let shown = said(&machines.e2l("invented", &assemble).output().unwrap());
    assert!(
        shown.contains("WARNING: provider alone can sign a second ledger"),
        "{shown}"
    );
    copy("invented", "user.actor.json", "user");
    copy("invented", "user.signed.json", "user");
    assert!(machines.refusal("user", &assemble).contains("other keys"));
    assert!(machines.refusal("user", &finish).contains("not signed by you"));
    copy("provider", "user.actor.json", "user");

    for actor in ["provider", "developer"] {
        succeed(&mut machines.e2l(actor, &assemble));
    }
    assert!(
        machines
            .refusal("provider", &finish)
            .contains("signatures of developer, user are missing")
    );
    succeed(machines.e2l("user", &assemble).args(["--lifecycle", "1"]));
    machines.exchange("signed");
    let why = machines.refusal("provider", &finish);
    assert!(
        why.contains("theirs: Voters who must approve a change: at least 1"),
        "{why}"
    );
    assert!(!machines.directory("provider").join("genesis.json").exists());
}
