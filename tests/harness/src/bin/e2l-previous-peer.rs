//! Stands in for `e2l-peer` of release 0.1.0: it reports that release's execution engine in its engine profile.

use e2l_ledger::EngineProfile;
use e2l_peer::Engine;

fn main() -> std::process::ExitCode {
    e2l_peer::program(Engine::new(EngineProfile {
        engine: "wasmtime 48.0.8".to_owned(),
        ..Engine::default().profile().clone()
    }))
}
