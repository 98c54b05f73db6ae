//! Generates a hosting company's month, as `docker events` prints it.
//!
//! The project `ci` has 40% of the containers, and the others share the rest by a power law. One container in ten is a
//! service that runs for days, and the others are jobs of about a minute and a half.

use crate::format::write_file;
use crate::stage::network::Stage;
use crate::stage::sampler::Sampler;
use e2l_cli::error::CliResult;
use e2l_cli::say;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use std::f64::consts::TAU;
use std::ops::Range;

/// The name of the recording in the network's directory.
pub const FILE: &str = "month.jsonl";
const SECOND: i64 = 1_000_000_000;
const SERVICES: [&str; 4] = ["web", "api", "db", "cache"];

/// Returns a project's name. Number 0 is `ci`.
pub fn project(number: u32) -> String {
    match number {
        0 => "ci".to_owned(),
        number => format!("p{number:05}"),
    }
}

/// Returns one container's actions with their times. They may outlast the month.
fn life(random: &mut StdRng, is_service: bool, month: &Range<i64>) -> Vec<(i64, &'static str)> {
    let mut now = match is_service && random.random_bool(0.3) {
        true => month.start + random.random_range(0..3600 * SECOND),
        false => random.random_range(month.clone()),
    };
    let mut actions = vec![(now, "create")];
    let runs = if is_service {
        [1, 1, 1, 2, 5][random.random_range(0..5)]
    } else {
        1
    };
    for _ in 0..runs {
        now += random.random_range(SECOND / 10..SECOND);
        actions.push((now, "start"));
        let exponential = -(1.0 - random.random::<f64>()).ln();
        let normal = (2.0 * exponential).sqrt() * (TAU * random.random::<f64>()).cos();
        let seconds = if is_service {
            exponential * 864_000.0
        } else {
            (4.5 + 1.2 * normal).exp()
        };
        now += (seconds * 1e9) as i64;
        actions.push((now, "die"));
    }
    actions.push((now + SECOND, "destroy"));
    actions
}

/// Records a month on the stage's ledger. Returns the size of the recording in bytes.
///
/// # Errors
/// The file cannot be written, or the replay fails.
pub async fn replay(stage: &mut Stage, containers: u32, projects: u32, month: &Range<i64>) -> CliResult<u64> {
    say!("Replaying {containers} containers...");
    let (events, path) = (
        recording(containers, projects, month),
        stage.network.dir.path().join(FILE),
    );
    write_file(&path, &events)?;
    stage.replay(&path).await?;
    Sampler::default()
        .settle(stage, events.lines().count() as u64)
        .await;
    Ok(events.len() as u64)
}

/// Returns the month's events, one on each line.
fn recording(containers: u32, projects: u32, month: &Range<i64>) -> String {
    let (mut random, mut lines) = (StdRng::seed_from_u64(1), Vec::new());
    for number in 0..containers {
        let rank = (random.random::<f64>().powf(1.0 / 0.3) * f64::from(projects - 1)) as u32 + 1;
        let project = project(if number % 5 < 2 { 0 } else { rank });
        let is_service = project != "ci" && random.random_bool(0.1);
        let service = if is_service {
            SERVICES[random.random_range(0..SERVICES.len())]
        } else {
            "job"
        };
        let [id, hash] = random.random::<[[u8; 32]; 2]>().map(hex::encode);
        let mut actor = json!({ "ID": id, "Attributes": {
            "name": format!("{project}-{service}-{number}"), "image": format!("{project}/{service}:{}", number % 9),
            "com.docker.compose.project": project, "com.docker.compose.service": service,
            "com.docker.compose.container-number": "1", "com.docker.compose.oneoff": (!is_service).to_string(),
            "com.docker.compose.config-hash": hash,
        }});
        for (nano, action) in life(&mut random, is_service, month) {
            if action == "die" {
                actor["Attributes"]["exitCode"] = "0".into();
            }
            let event = json!({ "Type": "container", "Action": action, "Actor": actor, "scope": "local", "timeNano": nano });
            lines.extend(month.contains(&nano).then(|| (nano, format!("{event}\n"))));
        }
    }
    lines.sort();
    lines.into_iter().map(|(_, line)| line).collect()
}
