//! What a newcomer reads first.

use crate::demo::fleet::Fleet;
use crate::demo::source::ChosenSource;
use crate::network_dir::NetworkDir;
use crate::output::{Cell, Column, Style, Table, Terminal, shell_quote};
use e2l_client::wire::StatusReply;
use std::fmt::Write;
use std::path::Path;

/// Everything that is told once, when the demo runs.
pub struct Overview<'a> {
    /// The network.
    pub network: &'a NetworkDir,
    /// Its processes.
    pub fleet: &'a Fleet,
    /// Where events come from.
    pub source: &'a ChosenSource,
    /// Where a browser shows the ledger, if it can.
    pub console: Option<&'a str>,
    /// What a peer says.
    pub status: &'a StatusReply,
    /// Whether the ledger was there before.
    pub again: bool,
}

impl Overview<'_> {
    /// The text.
    pub fn render(&self, terminal: Terminal) -> String {
        let bold = |text: &str| terminal.paint(Style::Bold, text);
        let mut text = String::new();
        // Writing to a String cannot fail.
        if let Some(console) = self.console {
            let address = terminal.paint(Style::Accent, console);
            let _ = writeln!(text, "\nWatch it in a browser: {address}");
        }
        let _ = writeln!(text, "\n{}\n", bold(&self.headline()));
        for line in self.processes().render(terminal).lines() {
            let _ = writeln!(text, "  {line}");
        }
        let _ = writeln!(text, "\n  events     {}", self.source.about);
        let _ = writeln!(
            text,
            "  ledger     height {}, {} transactions{}",
            self.status.final_height,
            self.status.transactions,
            if self.again { ", from last time" } else { "" }
        );
        let directory = self.network.path();
        let _ = writeln!(
            text,
            "  directory  {}, logs in {}",
            directory.display(),
            directory.join("logs").display()
        );
        let _ = writeln!(text, "\n{}", bold("Try, in another terminal:"));
        for (command, about) in self.commands() {
            let _ = writeln!(text, "  {}  {about}", terminal.paint(Style::Accent, &command));
        }
        text + "\nCtrl-C stops everything and keeps the ledger.\n"
    }

    fn headline(&self) -> String {
        format!(
            "{} keep one ledger on this machine, each with its own peer, keys and database.",
            self.network.actors().join(", ")
        )
    }

    fn processes(&self) -> Table {
        let mut table = Table::new([
            Column::new("ACTOR"),
            Column::new("PROCESS"),
            Column::new("ADDRESS"),
            Column::new("PID").right(),
            Column::new(""),
        ]);
        for slot in self.fleet.slots() {
            let leads = slot.is_peer && slot.actor == self.status.leader;
            table.push(vec![
                Cell::new(&slot.actor, Style::Bold),
                if slot.is_peer { "peer" } else { "collector" }.into(),
                self.address(&slot.actor)
                    .filter(|_| slot.is_peer)
                    .unwrap_or("")
                    .into(),
                slot.pid().map_or_else(String::new, |pid| pid.to_string()).into(),
                Cell::new(if leads { "leader" } else { "" }, Style::Good),
            ]);
        }
        table
    }

    fn address(&self, actor: &str) -> Option<&str> {
        let config = &self.network.genesis().genesis.config;
        let peer = config.actor(actor)?.peer.as_ref()?;
        Some(peer.address.as_str())
    }

    fn commands(&self) -> Vec<(String, String)> {
        let e2l = own_name();
        let network = network_flag(self.network.path());
        let other = self.network.actors().last().cloned().unwrap_or_default();
        let mut commands = Vec::new();
        if self.source.live {
            commands.push((
                "docker run --rm --name hello hello-world".to_owned(),
                "any container will do: its events appear below".to_owned(),
            ));
        }
        let object = if self.source.live { "hello" } else { "ID" };
        commands.push((
            format!("{e2l} history{network} {object} --actor {other}"),
            format!("its whole life, read from {other}'s peer"),
        ));
        commands.push((
            format!("{e2l} usage{network} --today --by container"),
            "how long each container ran".to_owned(),
        ));
        commands.push((
            format!("{e2l} tariff{network} --help"),
            "what it costs: agree on a price, then bill it".to_owned(),
        ));
        commands.push((
            format!("{e2l} events{network} --follow"),
            "the ledger as a stream".to_owned(),
        ));
        commands.push((
            format!("{e2l} peer status{network} --all"),
            "do the three agree?".to_owned(),
        ));
        let leader = self
            .fleet
            .slots()
            .iter()
            .find(|slot| slot.is_peer && slot.actor == self.status.leader);
        if let Some(pid) = leader.and_then(|slot| slot.pid()) {
            commands.push((
                format!("kill -9 {pid}"),
                format!("the leader's peer, {}'s: the others go on", self.status.leader),
            ));
        }
        let widest = commands
            .iter()
            .map(|(command, _)| command.len())
            .max()
            .unwrap_or_default();
        let padded = commands
            .into_iter()
            .map(|(command, about)| (format!("{command:<widest$}"), about));
        padded.collect()
    }
}

/// How the caller called us, for commands that are printed to be copied.
pub fn own_name() -> String {
    let name = std::env::args().next().filter(|name| name.contains('/'));
    name.map_or_else(|| "e2l".to_owned(), shell_quote)
}

/// ` --network DIR`, where it is not the default.
pub fn network_flag(directory: &Path) -> String {
    directory_flag("--network", directory)
}

/// ` OPTION DIR`, where it is not the default.
pub fn directory_flag(option: &str, directory: &Path) -> String {
    if directory == Path::new(crate::settings::DEMO_DIR) {
        return String::new();
    }
    format!(" {option} {}", shell_quote(directory))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_with_a_blank_is_one_word_of_the_command() {
        assert_eq!(network_flag(Path::new("my demo")), " --network 'my demo'");
        assert_eq!(
            directory_flag("--dir", Path::new("/srv/demo")),
            " --dir /srv/demo"
        );
        assert_eq!(network_flag(Path::new(crate::settings::DEMO_DIR)), "");
    }
}
