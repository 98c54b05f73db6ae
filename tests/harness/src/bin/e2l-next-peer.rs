//! `e2l-peer` as a later release would have it: with another engine, as far as the network can tell.

use e2l_ledger::EngineProfile;
use e2l_peer::Engine;

fn main() -> std::process::ExitCode {
    let mut profile: EngineProfile = Engine::default().profile().clone();
    profile.engine.push_str(" of the next release");
    e2l_peer::program(Engine::new(profile))
}
