//! The introduction that the demo prints when it is ready.

use crate::commands::demo::sample::SampleBill;
use crate::commands::demo::start::Started;
use crate::output::{Style, Terminal, shell_quote};
use crate::settings::{directory_flag, network_flag};

/// The maximum width of the text, even on a wider terminal.
const COLUMNS: usize = 80;

/// Describes the running demo, and ends with three things to try. `console` is the console's URL, which
/// includes its access key.
pub fn render(demo: &Started, console: Option<&str>, terminal: Terminal) -> String {
    let terminal = Terminal {
        width: Some(terminal.width.map_or(COLUMNS, |width| width.min(COLUMNS))),
        ..terminal
    };
    let accent = |text: &str| format!("  {}\n", terminal.paint(Style::Accent, text));
    let headline = "Ready. A provider, a developer and a user keep one ledger of containers and bills. Each runs its own peer.";
    let mut text = format!(
        "\n{}\n\n",
        terminal.paint(Style::Bold, &terminal.wrap(headline, ""))
    );
    for (what, fact) in facts(demo) {
        text += &terminal.wrap(&format!("  {what:<10} {fact}\n"), &" ".repeat(13));
    }
    if let Some(portal) = &demo.portal {
        text += &format!(
            "\nOpen the page of one of the provider's dozen customers:\n{}",
            accent(&portal.link)
        );
    }
    if let Some(console) = console {
        text += &format!("\nOpen the console in a browser:\n{}", accent(console));
    }
    text += "\nCtrl-C stops the demo and keeps the ledger. Try this in another terminal:\n";
    let suggestions = demo
        .bill
        .as_ref()
        .map_or_else(|| with_events(demo), |bill| with_bill(demo, bill));
    for (number, (title, commands)) in (1..).zip(suggestions) {
        text += &format!(
            "\n{}\n",
            terminal.paint(Style::Bold, &format!("{number}. {title}"))
        );
        text.extend(commands.iter().map(|command| accent(&format!(" {command}"))));
    }
    text
}

fn facts(demo: &Started) -> Vec<(&'static str, String)> {
    let peers = demo.network.peers.iter().map(|peer| {
        let actor = &peer.spec().actor;
        let leads = if *actor == demo.status.leader {
            " (leader)"
        } else {
            ""
        };
        format!("{actor} {}{leads}", peer.pid())
    });
    let mut facts = vec![("peer pids", Vec::from_iter(peers).join(", "))];
    facts.extend(demo.bill.as_ref().map(|_| {
        (
            "sample",
            "invented customers since last month, and their bills".to_owned(),
        )
    }));
    facts.push(match &demo.source {
        Some(source) => ("recording", format!("{}; events appear below", source.about)),
        None => (
            "recording",
            "only the sample, because no Docker Engine answers".to_owned(),
        ),
    });
    facts.push(("directory", demo.network.dir.path().display().to_string()));
    facts
}

/// A title, and its commands.
type Suggestion = (&'static str, Vec<String>);

fn with_bill(demo: &Started, bill: &SampleBill) -> [Suggestion; 3] {
    let (e2l, network, file) = (
        own_name(),
        network_flag(demo.network.dir.path()),
        shell_quote(&bill.path),
    );
    [
        (
            "See last month's bills, of which user disputes its own by now",
            vec![format!("{e2l} statement list{network}")],
        ),
        (
            "Verify that bill offline, as user did when it arrived",
            vec![format!("{e2l} verify {file}{network}")],
        ),
        (
            "Tamper with its total, and verify it again",
            vec![
                format!("sed 's/>{}/>999.00/' {file} > forged.html", bill.total),
                format!("{e2l} verify forged.html{network}"),
            ],
        ),
    ]
}

fn with_events(demo: &Started) -> [Suggestion; 3] {
    let (e2l, network) = (own_name(), network_flag(demo.network.dir.path()));
    let first = match demo.source.as_ref().is_some_and(|source| source.live) {
        true => (
            "Run a container",
            vec!["docker run --rm --name hello hello-world".to_owned()],
        ),
        false => ("See the events", vec![format!("{e2l} events{network}")]),
    };
    [
        first,
        (
            "See how long containers ran",
            vec![format!("{e2l} usage --by container{network}")],
        ),
        (
            "Tamper with a peer's database",
            vec![format!(
                "{e2l} demo tamper user{}",
                directory_flag("--dir", demo.network.dir.path())
            )],
        ),
    ]
}

/// Returns the name or path by which `e2l` was invoked, for commands that are printed to be copied.
pub fn own_name() -> String {
    let name = std::env::args().next().filter(|name| name.contains('/'));
    name.map_or_else(|| "e2l".to_owned(), shell_quote)
}
