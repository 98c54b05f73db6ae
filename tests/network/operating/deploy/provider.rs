//! `deploy/provider`: from the artefacts to a customer's link.

use super::compose::Project;
use super::systemd::Machines;
use super::{Artefacts, SCREEN};
use e2l_tests::{TIMEOUT, repository, succeed, wait_until};
use std::process::Command;

/// Returns a script of the README, which has at most so many commands.
fn script(number: usize, commands: usize) -> String {
    let page = std::fs::read_to_string(repository().join("deploy/provider/README.md")).unwrap();
    let text = page
        .split("```sh\n")
        .nth(number)
        .unwrap()
        .split("```")
        .next()
        .unwrap();
    assert!(
        text.lines().all(|line| line.len() <= SCREEN.1)
            && text.replace("\\\n", "").lines().count() <= commands,
        "{text}"
    );
    // Tests ask no public authority.
    text.replace("http://timestamp.digicert.com", "none")
}

/// Runs a container of the customer until its page shows it. `get` requests a path with a link's secret.
fn wait_for_container(fixture: &Artefacts, printed: &str, get: impl Fn(&str, &str) -> String) {
    let secret = printed.lines().last().unwrap().split_once("/#").unwrap().1.trim();
    wait_until("the page shows the customer's container", 3 * TIMEOUT, || {
        let label = "com.docker.compose.project=shop";
        let service = "com.docker.compose.service=first";
        fixture.docker.run(&[
            "run",
            "--rm",
            "--network",
            "none",
            "-l",
            label,
            "-l",
            service,
            fixture.docker.image(),
            "sleep",
            "1",
        ]);
        get("/account/overview", secret)
            .contains("shop/first")
            .then_some(())
    });
    let health = get("/healthz", "");
    assert!(health.contains("ok"), "{health}");
}

#[test]
#[ignore = "long"]
fn compose_leads_to_a_link_and_takes_a_backup() {
    let Some(fixture) = Artefacts::start("compose_leads_to_a_link_and_takes_a_backup") else {
        return;
    };
    let project = Project(&fixture, "provider");
    let printed = project.run(&format!(
        "set -e; echo STAMP_AUTHORITIES=none >>.env; cd ..\n{}",
        script(2, 5)
    ));
    wait_for_container(&fixture, &printed, |path, secret| {
        let header = format!("Authorization: Bearer {secret}");
        succeed(Command::new("curl").args(["-s", "-H", &header, &format!("http://127.0.0.1:7800{path}")]))
    });
    project.run("docker compose exec portal e2l doctor; docker compose run --rm init network token list");
    assert!(
        project
            .run("docker compose logs portal")
            .contains("a backup is taken")
    );
    project.run("docker compose down && docker compose up -d");
    assert!(
        project
            .run("docker compose exec portal e2l customer list")
            .contains("c1042")
    );
}

#[test]
#[ignore = "long"]
fn systemd_leads_to_a_link_and_survives_a_lost_disk() {
    let Some(fixture) = Artefacts::start("systemd_leads_to_a_link_and_survives_a_lost_disk") else {
        return;
    };
    let machines = Machines::boot(&fixture, &["provider"], "");
    let run = |script: &str| machines.run("provider", script);
    let printed = run(&format!("cd {}\n{}", fixture.dist.display(), script(1, 5)));
    assert!(
        printed
            .lines()
            .last()
            .unwrap()
            .starts_with("https://billing.example.org/#")
    );
    let get = |path: &str, secret: &str| {
        run(&format!(
            r"(exec 3<>/dev/tcp/127.0.0.1/7800; printf 'GET {path} HTTP/1.0\r\nAuthorization: Bearer {secret}\r\n\r\n' >&3; cat <&3) || true"
        ))
    };
    wait_for_container(&fixture, &printed, get);
    run(
        "ls /var/lib/e2l/portal/backups/*/customers.db; e2l doctor; e2l --network /var/lib/e2l/keys/network network token list",
    );
    assert_eq!(
        run("cd /var/lib/e2l; find portal ! -user e2l-portal -o -name 'admin*'; find keys -name signing.key"),
        ""
    );

    // Without a backup, the portal takes one when it starts.
    run("systemctl stop e2l-portal; rm -r /var/lib/e2l/portal/backups; systemctl start e2l-portal");
    wait_until("a backup has the customer", TIMEOUT, || {
        run("ls /var/lib/e2l/portal/backups")
            .starts_with('2')
            .then_some(())
    });
    assert!(run("e2l doctor").contains("on the portal's own disk"));
    // A bind mount stands for the other machine's storage.
    let restore = script(4, 5).replace("backup.example.org:/e2l", "--bind /root/backups");
    run(&format!(
        "cd /root\n{}systemctl stop e2l-portal e2l-collector e2l-peer; mv /var/lib/e2l/portal/backups .; chown -R 4711 backups
        apt-get purge -y 'e2l*'; rm -r /var/lib/e2l; ln -s {}/*.deb .\n{restore}",
        script(3, 1),
        fixture.dist.display(),
    ));
    wait_for_container(&fixture, &printed, get);
}
