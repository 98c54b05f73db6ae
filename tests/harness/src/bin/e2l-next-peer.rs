//! Simulates a future release of `e2l-peer`: it reports a different execution engine in its engine profile.

use e2l_ledger::EngineProfile;
use e2l_peer::Engine;

fn main() -> std::process::ExitCode {
    let mut profile: EngineProfile = Engine::default().profile().clone();
    profile.engine.push_str(" of the next release");
    e2l_peer::program(Engine::new(profile))
}
