//! What nobody has approved is compiled by another process first, whose end harms nobody. This program is what it starts, so it
//! has a `main` of its own.
// What is tested must not look at its environment; this program is told by it which tests to run.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod common;

use common::component;
use common::crafted::{Contract, functions_module, holding};
use e2l_runtime::{AdmissionError, Runtime, StaticLimits, Trial, check_component, serve_trials};
use std::io::Write;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::channel;
use std::time::Duration;
use wasm_encoder::{BlockType, Instruction, MemArg, ValType};

fn main() {
    serve_trials();
    // As the test harness would: a filter that names another test.
    let mut filters = std::env::args()
        .skip(1)
        .filter(|argument| !argument.starts_with('-'));
    if std::env::args().any(|argument| argument == "--list")
        || filters.any(|filter| !"trial".contains(&filter))
    {
        return;
    }
    what_cannot_be_compiled_ends_another_process();
    what_can_is_admitted();
    large_compiled_code_is_not_kept_ahead();
    a_cancelled_trial_is_killed();
    a_trial_ends_with_its_parent();
    // In the harness's words, which scripts/test.sh counts. A test that fails has ended this program by now.
    println!("test result: ok. 5 passed; 0 failed; 0 ignored; 0 measured; 0 filtered out; not timed");
}

/// Within the static limits, and takes the compiler seconds and more than 48 MB.
fn costly_component() -> Vec<u8> {
    let mut body = vec![Instruction::Loop(BlockType::Empty)];
    for local in 0..300 {
        let add = [Instruction::I32Const(1), Instruction::I32Add];
        body.push(Instruction::LocalGet(local));
        body.extend(add);
        body.push(Instruction::LocalSet(local));
    }
    for _ in 0..220 {
        body.extend([Instruction::LocalGet(0), Instruction::BrIf(0)]);
    }
    body.push(Instruction::End);
    let component = holding(&[functions_module(4, &[(300, ValType::I32)], &body)]);
    check_component(&component, &StaticLimits::default()).unwrap();
    component
}

fn a_cancelled_trial_is_killed() {
    let ended = Trial::default().compile_unless(&costly_component(), &AtomicBool::new(true));
    let error = ended.unwrap_err();
    assert!(error.to_string().contains("SIGKILL"), "{error}");
}

/// Starts a trial from a thread, which the kernel takes for its parent, and lets that thread end.
fn a_trial_ends_with_its_parent() {
    let start = || {
        let mut child = Command::new("/proc/self/exe")
            .args(["--compile-on-trial", "1000000000", "60"])
            .stdin(Stdio::piped())
            .spawn()
            .unwrap();
        // This is more than a pipe holds, so the child has begun to read when it is written.
        child.stdin.as_mut().unwrap().write_all(&[0; 2 << 20]).unwrap();
        child
    };
    let mut child = std::thread::spawn(start).join().unwrap();
    // Its input stays open, so only a signal can end it.
    let input = child.stdin.take();
    let (ended, end) = channel();
    std::thread::spawn(move || ended.send(child.wait().unwrap()));
    let status = end.recv_timeout(Duration::from_secs(60));
    drop(input);
    assert_eq!(status.expect("the trial has ended").signal(), Some(9));
}

fn what_cannot_be_compiled_ends_another_process() {
    let bomb = costly_component();
    for (component, megabytes) in [(component(), 4), (bomb.as_slice(), 48)] {
        let little = Trial {
            memory_bytes: megabytes << 20,
            ..Trial::default()
        };
        let error = little.compile(component).unwrap_err();
        assert!(
            matches!(&error, AdmissionError::Host(why) if why.contains("ended with")),
            "{error}"
        );
        assert!(!error.is_verdict());
        println!("{megabytes} MB: {error}");
    }
}

fn what_can_is_admitted() {
    let (runtime, limits) = (Runtime::new().unwrap(), StaticLimits::default());
    assert!(runtime.admit_on_trial(component(), &limits).is_ok());
    // A refusal is no failure of the process: it is the same as without one.
    for refused in [holding(&[]), b"no component".to_vec(), vec![0; 1 << 20]] {
        let error = runtime.admit_on_trial(&refused, &limits).map(|_| ()).unwrap_err();
        let direct = runtime.admit(&refused, &limits).map(|_| ()).unwrap_err();
        assert_eq!(error.to_string(), direct.to_string());
    }
}

fn large_compiled_code_is_not_kept_ahead() {
    let (runtime, limits) = (Runtime::new().unwrap(), StaticLimits::default());
    let cancelled = AtomicBool::new(false);
    assert!(runtime.admit_ahead(component(), &limits, &cancelled).is_ok());
    // This one compiles in little memory. Its code and its data together are too large.
    let large = Contract {
        pages: 256,
        data: vec![(0, vec![1; 16_500_000])],
        ..vector_contract(2_000)
    };
    let admitted = runtime.admit_ahead(&large.component(), &StaticLimits::of_accepted(), &cancelled);
    let error = admitted.map(|_| ()).unwrap_err();
    assert!(
        !error.is_verdict() && error.to_string().contains("its compiled code has"),
        "{error}"
    );
}

/// A contract with three functions of so many instructions. Each has two bytes, and the compiler makes hundreds of it.
fn vector_contract(instructions: usize) -> Contract {
    let place = MemArg {
        offset: 0,
        align: 4,
        target: wasm_encoder::MemArgTarget::Memory(0),
        ordering: None,
    };
    let mut body = vec![
        Instruction::I32Const(0),
        Instruction::I32Const(0),
        Instruction::V128Load(place),
    ];
    body.extend(vec![Instruction::I8x16Popcnt; instructions]);
    body.push(Instruction::V128Store(place));
    Contract {
        extra: body.clone(),
        call: body,
        ..Contract::default()
    }
}
