//! `deploy/compose`.

use super::{Artefacts, wait_for_first_event};
use e2l_tests::{Background, TIMEOUT, succeed, wait_until};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;

/// Debian 12 has only the program `docker-compose`. Neither gets a terminal here.
const DOCKER_COMPOSE: &str = r#"docker() {
    if [ "$1 $2" = "compose exec" ] && [ "$3" != -T ]; then docker-compose exec -T "${@:3}"
    elif [ "$1" = compose ]; then docker-compose "${@:2}"
    else command docker "$@"; fi
}
"#;

/// The project in a directory of the artefacts. Dropping it removes the containers and the volumes.
pub struct Project<'a>(pub &'a Artefacts, pub &'a str);

impl Project<'_> {
    fn shell(&self, script: &str) -> Command {
        let mut command = Command::new("bash");
        command
            .args(["-c", &format!("{DOCKER_COMPOSE}{script}")])
            .current_dir(self.0.dist.join(self.1));
        command.env("COMPOSE_PROJECT_NAME", format!("e2l-test-{}", std::process::id()));
        command
    }

    pub fn run(&self, script: &str) -> String {
        succeed(&mut self.shell(script))
    }
}

impl Drop for Project<'_> {
    fn drop(&mut self) {
        if let Some(logs) =
            std::thread::panicking().then(|| self.shell("docker compose logs --tail 15").output())
        {
            eprintln!("{}", String::from_utf8_lossy(&logs.unwrap().stdout));
        }
        let _ = self.shell("docker compose down --volumes --timeout 1").output();
    }
}

/// The status with which the published console answers a browser that knows it by another name.
fn status_of(path: &str, key: &str) -> String {
    let mut stream = TcpStream::connect("127.0.0.1:7700").unwrap();
    write!(
        stream,
        "GET {path} HTTP/1.1\r\nHost: server.example:8080\r\nAuthorization: Bearer {key}\r\nConnection: close\r\n\r\n"
    )
    .unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer.split(' ').nth(1).unwrap().to_owned()
}

#[test]
#[ignore = "long"]
fn one_command_starts_a_network_with_its_console() {
    let Some(fixture) = Artefacts::start("one_command_starts_a_network_with_its_console") else {
        return;
    };
    let project = Project(&fixture, "compose");
    let mut screen = [Background::start(
        &mut project.shell(&fixture.screen("compose", "provider", "")),
    )];
    wait_for_first_event(&mut screen, |name| {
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
    });

    let token = wait_until("the console says where it is", TIMEOUT, || {
        let logs = project.run("docker compose logs console");
        Some(
            logs.rsplit_once("http://127.0.0.1:7700/#key=")?
                .1
                .split_whitespace()
                .next()?
                .to_owned(),
        )
    });
    assert_eq!(status_of("/", ""), "200");
    assert_eq!(status_of("/api/v1/openapi.json", &token), "200");
    assert_eq!(status_of("/api/v1/openapi.json", &format!("{token}0")), "403");

    let checks = "exec provider e2l-peer health\nexec collector e2l-collector health\nexec collector e2l-collector doctor\nexec console e2l doctor";
    checks
        .lines()
        .for_each(|check| drop(project.run(&format!("docker compose {check}"))));
    let users = project.run("for id in $(docker compose ps -q); do docker top $id -o pid,uid,args 2>/dev/null; done | grep -v -e PID -e health");
    assert!(
        users.lines().count() >= 5 && users.lines().all(|line| line.contains(" 65532 ")),
        "{users}"
    );

    // It goes on with the same ledger.
    let history = "docker compose exec console e2l events --limit 1000 | grep first";
    project.run("docker compose down && docker compose up -d");
    wait_until("the events are still there", TIMEOUT, || {
        project
            .shell(history)
            .output()
            .unwrap()
            .status
            .success()
            .then_some(())
    });
}
