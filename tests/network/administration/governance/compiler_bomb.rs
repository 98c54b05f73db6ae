//! An admin proposes a small contract that would take over a gigabyte to compile. No program compiles it.

use super::steps::{propose_with_components, refused, text};
use crate::administration::membership::other;
use e2l_ledger::governance::Change;
use e2l_ledger::{ChaincodeDefinition, Domain};
use e2l_tests::{Members, Network, Newcomer, TIMEOUT, component, process_memory, wait_until};
use wasm_encoder::{
    BlockType, CodeSection, ComponentSection, Function, FunctionSection, Module, ModuleSection, TypeSection,
    ValType,
};

const LOCALS: u32 = 2_000;
const BACK_EDGES: u32 = 6_000;
/// Highest resident memory that a peer may reach, in bytes.
const PEAK_MEMORY: u64 = 400 << 20;
const REASON: &str = "work for the compiler";

/// `eventdb` with one more function: a loop that changes many locals and has many back edges.
fn bomb() -> Vec<u8> {
    let mut function = Function::new([(LOCALS, ValType::I32)]);
    let mut body = function.instructions();
    body.loop_(BlockType::Empty);
    for local in 0..LOCALS {
        body.local_get(local).i32_const(1).i32_add().local_set(local);
    }
    for _ in 0..BACK_EDGES {
        body.local_get(0).br_if(0);
    }
    body.end().end();
    let (mut types, mut module) = (TypeSection::new(), Module::new());
    types.ty().function([], []);
    module
        .section(&types)
        .section(FunctionSection::new().function(0))
        .section(CodeSection::new().function(&function));
    let mut bytes = std::fs::read(component()).unwrap();
    ModuleSection(&module).append_to_component(&mut bytes);
    bytes
}

#[tokio::test(flavor = "multi_thread")]
async fn a_compiler_bomb_harms_no_restart_restore_join_replay_or_diff() {
    let mut network = Network::start(0);
    let (members, bomb) = (Members::of(&network).unwrap(), bomb());
    let file = network.root().join("bomb.wasm");
    std::fs::write(&file, &bomb).unwrap();
    let diff = ["chaincode", "diff", text(component()), text(&file)];
    let why = refused(&network, "user", &diff);
    assert!(why.contains(REASON), "{why}");

    let change = Change::Chaincode(ChaincodeDefinition {
        name: "bomb".to_owned(),
        version: "1.0.0".to_owned(),
        digest: Domain::Chaincode.hash(&bomb),
    });
    let (_, answer) = propose_with_components(&members, &[change], vec![bomb]).await;
    let why = String::from_utf8_lossy(&answer.outputs[0]);
    assert!(why.contains(REASON), "{why}");
    network.wait_until_final(answer.height);

    network.stop_peer("developer");
    network.start_peer("developer");
    network.stop_peer("user");
    network.set_ledger_aside("user");
    network.start_peer("user");
    let mut newcomer = Newcomer::of(&network, "fourth", &[]);
    network.decide(&["peer", "join", &newcomer.file()]);
    newcomer.start_peer();
    wait_until("the newcomer has caught up and votes", TIMEOUT, || {
        other(&network, "provider", "fourth")
    });
    network.run("user", &["peer", "audit", "--replay", "--of", "user"]);
    for actor in Network::actors() {
        let peak = process_memory(network.peer_process(actor), "VmHWM").unwrap();
        assert!(peak < PEAK_MEMORY, "{actor} has taken {peak} bytes");
    }
}
