//! `deploy/systemd`, on three Debian machines. Each is a container whose first process is systemd.

use super::{ACTORS, Artefacts, VERSION, kept, wait_for_first_event};
use e2l_tests::{Background, PodmanEngine, TIMEOUT, TestEngine, repository, succeed, wait_until};
use std::os::unix::fs::MetadataExt;
use std::process::Command;

const SOCKET: &str = "/var/run/docker.sock";

/// Dropping it removes the containers, their network and their image.
pub struct Machines {
    /// Of the image and the network.
    name: String,
}

impl Machines {
    /// `options` are further ones of `docker run`.
    pub fn boot(fixture: &Artefacts, actors: &[&str], options: &str) -> Self {
        // The release of this machine, for whose C library the programs are built.
        let script = r#"[ -e "$0.tar" ] || {
            command -v debootstrap || apt-get install -y debootstrap
            . /etc/os-release; rm -rf "$0"
            debootstrap --variant=minbase --include=systemd,sudo,adduser,ca-certificates $VERSION_CODENAME "$0"
            tar -C "$0" -cf "$0.new" . && rm -rf "$0" && mv "$0.new" "$0.tar"
        }"#;
        let root = kept("debian");
        succeed(Command::new("bash").args(["-ec", script]).arg(&root));
        let machines = Self {
            name: format!("e2l-debian-{}", std::process::id()),
        };
        let name = &machines.name;
        fixture
            .docker
            .run(&["import", &format!("{}.tar", root.display()), name]);
        fixture.docker.run(&["network", "create", name]);
        let (work, dist) = (fixture.work.path().display(), fixture.dist.display());
        for actor in actors {
            let line = format!(
                "run -d --name {name}-{actor} --hostname {actor} --network {name} --network-alias {actor} -e container=docker \
                 --cap-add SYS_ADMIN --cgroupns private --security-opt apparmor=unconfined --tmpfs /run --tmpfs /run/lock \
                 -v {SOCKET}:/run/docker.sock {options} -v {work}:{work} -v {dist}:{dist}:ro {name} /lib/systemd/systemd"
            );
            fixture.docker.run(&Vec::from_iter(line.split_whitespace()));
            let group = std::fs::metadata(SOCKET).unwrap().gid();
            machines.run(
                actor,
                &format!(
                    "groupadd -og {group} docker; until systemctl is-active basic.target; do sleep 0.2; done"
                ),
            );
        }
        machines
    }

    fn shell(&self, actor: &str, script: &str) -> Command {
        let mut command = Command::new("docker");
        command.args(["exec", &format!("{}-{actor}", self.name), "bash", "-ec", script]);
        command
    }

    pub fn run(&self, actor: &str, script: &str) -> String {
        succeed(&mut self.shell(actor, script))
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let _ = self.shell("provider", "journalctl -n 40 --no-pager >&2").status();
        }
        let script =
            r#"docker rm -f "$0"-{provider,developer,user}; docker network rm "$0"; docker rmi "$0""#;
        let _ = Command::new("bash").args(["-c", script, &self.name]).output();
    }
}

#[test]
#[ignore = "long"]
fn packages_install_start_upgrade_and_purge() {
    let Some(fixture) = Artefacts::start("packages_install_start_upgrade_and_purge") else {
        return;
    };
    let Some(podman) = PodmanEngine::start("packages_install_start_upgrade_and_purge") else {
        return;
    };
    let machines = Machines::boot(
        &fixture,
        &ACTORS,
        &format!("-v {}:/podman.sock", podman.socket().display()),
    );
    let mut screens = ACTORS
        .map(|actor| Background::start(&mut machines.shell(actor, &fixture.screen("systemd", actor, actor))));
    let run_container = |name: &str| {
        fixture.docker.run(&[
            "run",
            "--rm",
            "--network",
            "none",
            "--name",
            name,
            fixture.docker.image(),
            "sleep",
            "0",
        ]);
    };
    wait_for_first_event(&mut screens, run_container);
    let directory = fixture.work.path().join("provider");
    let run = |script: &str| {
        machines.run(
            "provider",
            &format!("cd {}; export E2L_NETWORK=acme\n{script}", directory.display()),
        )
    };
    let report = run("e2l doctor; e2l peer backup /root/backup");
    assert!(
        report.contains("ok    engine") && report.contains("is served") && !report.contains("warn"),
        "{report}"
    );
    machines.run("user", "e2l doctor");
    let processes = || {
        run(
            "for unit in e2l-peer e2l-collector; do stat -c '%U %n' /proc/$(systemctl show -P MainPID $unit); done",
        )
    };
    let before = processes();
    assert!(
        before.starts_with("e2l-peer ") && before.contains("\ne2l-collector "),
        "{before}"
    );

    let transactions = || run("e2l status peer --timeout 1m -o json | grep -w transactions");
    run(&format!(
        "for package in e2l-peer e2l-collector; do
            dpkg-deb -R ${{package}}_*.deb /tmp/$package
            sed -i 's/^Version: .*/Version: {VERSION}+1/' /tmp/$package/DEBIAN/control
            dpkg-deb -Znone -b /tmp/$package /tmp/$package.deb
        done
        apt-get install -y /tmp/*.deb"
    ));
    assert!(
        processes()
            .lines()
            .zip(before.lines())
            .all(|(now, before)| now != before)
    );
    let recorded = transactions();
    wait_until("the upgraded daemons record", TIMEOUT, || {
        run_container("later");
        (transactions() != recorded).then_some(())
    });

    let page = std::fs::read_to_string(repository().join("deploy/systemd/README.md")).unwrap();
    let script = page.split("```sh\n").nth(2).unwrap().split("```").next().unwrap();
    for (directory, owner) in [("/run/podman", 0), ("/run/user/1000/podman", 1000)] {
        run(&format!(
            "systemctl stop 'e2l-engine@*.socket'; rm -f /var/lib/e2l/collector/collector.toml
            install -d -m 700 -o {owner} {directory}; ln -s /podman.sock {directory}/podman.sock
            {}",
            script.replace("/run/podman", directory)
        ));
        let id = podman.create(&[], &["/bin/sleep", "3600"]);
        podman.start(&id);
        wait_until("Podman's container is recorded", TIMEOUT, || {
            run(&format!("e2l history {id} || true"))
                .contains("start")
                .then_some(())
        });
    }

    let state = "cd /var/lib/e2l; sha256sum */*.key peer/genesis.json; ls -d peer/data/ledger/CURRENT collector/spool";
    let kept = run(state);
    let said = run("apt-get purge -y e2l e2l-peer e2l-collector e2l-portal");
    assert!(
        said.contains("/var/lib/e2l/peer has keys and records, and is kept"),
        "{said}"
    );
    assert_eq!(run(state), kept);
    assert_eq!(
        run(
            "find /etc /usr /lib/ /var/lib/systemd -name '*e2l*' ! -name 'e2label*'; grep -l '^e2l-' /proc/[0-9]*/comm || true"
        ),
        ""
    );
    // The user has had no collector, so nothing of that is left.
    machines.run(
        "user",
        "apt-get purge -y e2l-collector; test ! -e /var/lib/e2l/collector",
    );
    run("apt-get install -y ./e2l*.deb; systemctl is-active e2l-peer e2l-collector; e2l network token list");
}
