//! What nobody has approved is compiled by another process first, whose end harms nobody. This program is what it starts, so it
//! has a `main` of its own.
// What is tested must not look at its environment; this program is told by it which tests to run.
#![allow(clippy::disallowed_methods)]
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod common;

use common::component;
use common::crafted::{Contract, functions_module, holding};
use e2l_runtime::{AdmissionError, Runtime, StaticLimits, Trial, check_component, serve_trials};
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
    // In the harness's words, which scripts/test.sh counts. A test that fails has ended this program by now.
    println!("test result: ok. 3 passed; 0 failed; 0 ignored; 0 measured; 0 filtered out; not timed");
}

fn what_cannot_be_compiled_ends_another_process() {
    // Within the static limits, and more than this process may have.
    let mut body = vec![Instruction::Loop(BlockType::Empty)];
    for local in 0..2_000 {
        let add = [Instruction::I32Const(1), Instruction::I32Add];
        body.push(Instruction::LocalGet(local));
        body.extend(add);
        body.push(Instruction::LocalSet(local));
    }
    for _ in 0..580 {
        body.extend([Instruction::LocalGet(0), Instruction::BrIf(0)]);
    }
    body.push(Instruction::End);
    let bomb = holding(&[functions_module(1, &[(2_000, ValType::I32)], &body)]);
    check_component(&bomb, &StaticLimits::default()).unwrap();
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
    assert!(runtime.admit_ahead(component(), &limits).is_ok());
    // This one compiles in little memory. Its code and its data together are too large.
    let large = Contract {
        pages: 256,
        data: vec![(0, vec![1; 16_500_000])],
        ..vector_contract(2_000)
    };
    let admitted = runtime.admit_ahead(&large.component(), &StaticLimits::of_any_size());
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
        memory_index: 0,
    };
    let mut body = vec![
        Instruction::I32Const(0),
        Instruction::I32Const(0),
        Instruction::V128Load(place),
    ];
    body.extend(vec![Instruction::I8x16Popcnt; instructions]);
    body.push(Instruction::V128Store(place));
    Contract {
        start: body.clone(),
        call: body,
        ..Contract::default()
    }
}
