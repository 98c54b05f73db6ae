//! Opens the console's usage page in Chromium, with an empty cache.

use crate::probe::process::open;
use crate::stage::network::{Stage, temporary_directory};
use e2l_cli::error::{CliError, CliResult};
use e2l_devnet::sibling;
use serde::Serialize;
use serde_json::{Value, json};
use std::ops::Range;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Split};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

/// Waits for the page's card. Returns the seconds since the navigation began, if the card is verified.
const STOPWATCH: &str = "(async () => {
    while (!document.querySelector('.card')) await new Promise((resolve) => setTimeout(resolve, 20));
    await document.querySelector('.card').loaded;
    return document.querySelector('.mark') ? performance.now() / 1000 : document.querySelector('.card').innerText;
})()";
const TIMEOUT: Duration = Duration::from_secs(600);

/// A page's load time and transfer size, up to its verification.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct PageLoad {
    /// The wall-clock time in seconds.
    pub seconds: f64,
    /// The bytes that the console has sent, with the page and its verifier.
    pub bytes: u64,
}

fn failed(error: impl std::fmt::Display) -> CliError {
    CliError::refused(
        format!("the console's page: {error}"),
        "run it again with --keep DIR",
    )
}

/// Measures the usage by project within a period, which is in nanoseconds since the Unix epoch.
///
/// # Errors
/// The console or the browser does not start, or the page is not verified.
pub async fn usage_page(stage: &Stage, chromium: &Path, period: &Range<i64>) -> CliResult<PageLoad> {
    let mut console = Command::new(sibling("e2l")?)
        .args(["console", "--listen", "127.0.0.1:0", "--network", "."])
        .current_dir(stage.network.dir.path())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let mut said = BufReader::new(console.stderr.take().ok_or_else(|| failed("no output"))?).lines();
    let line = said.next_line().await?.unwrap_or_default();
    let entrance = line.strip_prefix("Open ").and_then(|url| url.split_once('#'));
    let (address, key) = entrance.ok_or_else(|| failed(&line))?;
    let [since, until] = [period.start, period.end].map(|nano| nano / 1_000_000);
    let url = format!("{address}usage?by=project&since={since}&until={until}#{key}");

    let profile = temporary_directory()?;
    let mut browser = Browser::start(chromium, profile.path())?;
    let answer = tokio::time::timeout(TIMEOUT, browser.evaluate(&url, STOPWATCH)).await;
    browser.close().await?;
    let answer = answer.map_err(failed)??;
    let sent = console.id().and_then(|pid| open(pid)?.io().ok());
    Ok(PageLoad {
        seconds: answer.as_f64().ok_or_else(|| failed(&answer))?,
        bytes: sent.map_or(0, |io| io.wchar),
    })
}

/// Chromium, controlled by its DevTools protocol through pipes.
struct Browser {
    process: Child,
    input: ChildStdin,
    messages: Split<BufReader<ChildStdout>>,
}

impl Browser {
    fn start(chromium: &Path, profile: &Path) -> CliResult<Self> {
        // It expects the pipes as descriptors 3 and 4. Its sandbox does not start for root or in a container.
        let script = r#"exec "$0" --headless --no-sandbox --remote-debugging-pipe --user-data-dir="$1" 3<&0 4>&1 >/dev/null 2>&1"#;
        let mut process = Command::new("sh")
            .args(["-c", script])
            .args([chromium, profile])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let pipes = process.stdin.take().zip(process.stdout.take());
        let (input, output) = pipes.ok_or_else(|| failed("the browser has no pipes"))?;
        Ok(Self {
            process,
            input,
            messages: BufReader::new(output).split(0),
        })
    }

    /// Opens a page, and returns the value of a JavaScript promise in it.
    async fn evaluate(&mut self, url: &str, expression: &str) -> CliResult<Value> {
        let create = json!({ "method": "Target.createTarget", "params": { "url": "about:blank" } });
        let target = json!({ "targetId": self.call(create).await?["targetId"], "flatten": true });
        let attached = self
            .call(json!({ "method": "Target.attachToTarget", "params": target }))
            .await?;
        let in_page = |method: &str, params: Value| json!({ "method": method, "params": params, "sessionId": attached["sessionId"] });
        self.call(in_page("Page.navigate", json!({ "url": url }))).await?;
        let script = json!({ "expression": expression, "awaitPromise": true });
        Ok(self.call(in_page("Runtime.evaluate", script)).await?["result"]["value"].take())
    }

    async fn call(&mut self, mut request: Value) -> CliResult<Value> {
        request["id"] = 1.into();
        self.input
            .write_all(format!("{request}\0").as_bytes())
            .await
            .map_err(failed)?;
        while let Some(message) = self.messages.next_segment().await? {
            let mut message: Value = serde_json::from_slice(&message).map_err(failed)?;
            // The other messages are notifications.
            if message["id"] == 1 {
                return message
                    .get_mut("result")
                    .map(Value::take)
                    .ok_or_else(|| failed(&message));
            }
        }
        Err(failed("the browser has ended"))
    }

    /// Closes the pipe, at which the browser ends.
    async fn close(mut self) -> CliResult<()> {
        drop(self.input);
        self.process.wait().await?;
        Ok(())
    }
}
