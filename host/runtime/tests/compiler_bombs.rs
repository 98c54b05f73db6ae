//! Small components that take a compiler gigabytes or hours are refused before they are compiled, and the worst that pass take
//! little enough.
//!
//! `E2L_BOMBS=all` fills whole components with each kind and prints what they take: minutes.
// The test measures its own process.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod common;
#[allow(dead_code)]
#[path = "fuzzed_admission/process.rs"]
mod process;

use common::crafted::{holding, memory, table};
use common::deep;
use e2l_runtime::{AdmissionError, Runtime, StaticLimits, check_component};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use wasm_encoder::{
    BlockType, CodeSection, ConstExpr, DataSection, ElementSection, Elements, Function, FunctionSection,
    GlobalSection, GlobalType, HeapType, ImportSection, Instruction, MemArg, MemorySection, Module, RefType,
    TypeSection, ValType,
};

/// Most memory that compiling one component may take.
const MEMORY: u64 = 256 << 20;
/// Most processor time, seconds, on a machine that is busy and with a compiler that is not optimised.
const SECONDS: f64 = 60.0;

/// Writes a function's instructions; the number says how many of what it is about.
type Write = fn(&mut Function, u32);

/// What costs a compiler more than it looks.
struct Bomb {
    name: &'static str,
    locals: u32,
    results: usize,
    write: Write,
}

const fn bomb(name: &'static str, locals: u32, write: Write) -> Bomb {
    Bomb {
        name,
        locals,
        results: 0,
        write,
    }
}

const PLACE: MemArg = MemArg {
    offset: 0,
    align: 2,
    target: wasm_encoder::MemArgTarget::Memory(0),
    ordering: None,
};

/// Gives every local another value.
fn change(function: &mut Function, locals: u32) {
    for local in 0..locals {
        function
            .instructions()
            .local_get(local)
            .i32_const(1)
            .i32_add()
            .local_set(local);
    }
}

fn back_edges(function: &mut Function, locals: u32, count: u32) {
    function.instructions().loop_(BlockType::Empty);
    change(function, locals);
    for _ in 0..count {
        function.instructions().local_get(0).br_if(0);
    }
    function.instructions().end();
}

fn repeat(function: &mut Function, count: u32, instructions: &[Instruction<'_>]) {
    for _ in 0..count {
        for instruction in instructions {
            function.instruction(instruction);
        }
    }
}

/// Repeats instructions that turn one i32 into another, between a load and a store.
fn chain(function: &mut Function, count: u32, instructions: &[Instruction<'_>]) {
    function.instructions().local_get(0).local_get(0).i32_load(PLACE);
    repeat(function, count, instructions);
    function.instructions().i32_store(PLACE);
}

/// Repeats instructions while the values of 2,000 locals are needed afterwards.
fn among_locals(function: &mut Function, count: u32, instructions: &[Instruction<'_>]) {
    for local in 1..2_000 {
        function
            .instructions()
            .local_get(local - 1)
            .i32_load(PLACE)
            .local_set(local);
    }
    chain(function, count, instructions);
    for local in 1..2_000 {
        function
            .instructions()
            .local_get(local - 1)
            .local_get(local)
            .i32_store(PLACE);
    }
}

/// Gives each of the first locals the value of the next one, and the last of them the value of the first.
fn rotate(function: &mut Function, locals: u32) {
    function.instructions().local_get(0);
    for local in 1..locals {
        function.instructions().local_get(local).local_set(local - 1);
    }
    function.instructions().local_set(locals - 1);
}

/// The search for constant block parameters needs a round for each local.
const SHIFTING_LOOP: Bomb = bomb("a loop that shifts 1,000 locals", 1_000, |f, n| {
    f.instructions().loop_(BlockType::Empty).block(BlockType::Empty);
    repeat(f, n, &[Instruction::LocalGet(0), Instruction::BrIf(0)]);
    f.instructions().local_get(0).i32_load(PLACE).local_set(0);
    rotate(f, 1_000);
    f.instructions().end().local_get(0).br_if(0).end();
});

/// Each loop feeds the next one, so their rounds add up.
const SHIFTING_LOOPS: Bomb = bomb("loops in a row that shift 120 locals", 122, |f, n| {
    f.instructions().local_get(0).i32_load(PLACE).local_set(121);
    for _ in 0..n {
        f.instructions().local_get(0);
        for local in 1..=120 {
            f.instructions().local_tee(local);
        }
        f.instructions().drop().loop_(BlockType::Empty);
        for local in 1..=120 {
            f.instructions().local_get(local + 1).local_set(local);
        }
        f.instructions().local_get(0).br_if(0).end();
        f.instructions().local_get(1).local_set(121);
    }
});

/// Each `end` gets a block parameter for each local.
const NESTED_BLOCKS: Bomb = bomb("nested blocks that shift 256 locals", 256, |f, n| {
    use Instruction::{Block, BrIf, Call, End, LocalGet};
    for local in 1..256 {
        f.instructions()
            .local_get(local - 1)
            .i32_load(PLACE)
            .local_set(local);
    }
    repeat(f, n, &[Block(BlockType::Empty), LocalGet(0), BrIf(0)]);
    rotate(f, 256);
    repeat(f, n, &[Call(0), End]);
    for local in 1..256 {
        f.instructions().local_get(0).local_get(local).i32_store(PLACE);
    }
});

const BOMBS: [Bomb; 29] = [
    bomb("square roots", 2, |f, n| {
        f.instructions().local_get(0).local_get(0).f32_load(PLACE);
        repeat(f, n, &[Instruction::F32Sqrt]);
        f.instructions().f32_store(PLACE);
    }),
    bomb("roundings of vectors", 2, |f, n| {
        f.instructions().local_get(0).local_get(0).v128_load(PLACE);
        repeat(f, n, &[Instruction::F32x4Nearest]);
        f.instructions().v128_store(PLACE);
    }),
    bomb("counts of bits", 2, |f, n| chain(f, n, &[Instruction::I32Popcnt])),
    bomb("rotations", 2, |f, n| {
        chain(f, n, &[Instruction::I32Const(3), Instruction::I32Rotl]);
    }),
    bomb("additions of constants", 2, |f, n| {
        chain(f, n, &[Instruction::I32Const(3), Instruction::I32Add]);
    }),
    bomb("loads", 2, |f, n| chain(f, n, &[Instruction::I32Load(PLACE)])),
    bomb("growths of the memory", 2, |f, n| {
        chain(f, n, &[Instruction::MemoryGrow(0)]);
    }),
    bomb("fills of the memory, 2,000 locals", 2_000, |f, n| {
        use Instruction::{LocalGet, MemoryFill};
        among_locals(f, n, &[LocalGet(1), LocalGet(2), LocalGet(3), MemoryFill(0)]);
    }),
    bomb("divisions, 2,000 locals", 2_000, |f, n| {
        among_locals(f, n, &[Instruction::I32Const(7), Instruction::I32RemS]);
    }),
    bomb("results that the optimiser keeps", 2, |f, n| {
        f.instructions().local_get(0).i32_load(PLACE).local_set(0);
        for divisor in (0..2).flat_map(|_| (3..).take(n as usize)) {
            f.instructions()
                .local_get(0)
                .local_get(0)
                .i32_const(divisor)
                .i32_rem_s()
                .i32_store(PLACE);
        }
    }),
    SHIFTING_LOOP,
    SHIFTING_LOOPS,
    NESTED_BLOCKS,
    bomb("back edges, 2,000 locals", 2_000, |f, n| back_edges(f, 2_000, n)),
    bomb("back edges, 200 locals", 200, |f, n| back_edges(f, 200, n)),
    bomb("back edges, 2 locals", 2, |f, n| back_edges(f, 2, n)),
    bomb("targets of a br_table, 20 locals", 20, |f, n| {
        f.instructions().loop_(BlockType::Empty);
        change(f, 20);
        f.instructions().block(BlockType::Empty).local_get(0);
        f.instructions().br_table(vec![1; n as usize], 0).end().end();
    }),
    bomb("nested loops, 100 locals", 100, |f, n| {
        repeat(f, n, &[Instruction::Loop(BlockType::Empty)]);
        change(f, 100);
        repeat(
            f,
            n,
            &[Instruction::LocalGet(0), Instruction::BrIf(0), Instruction::End],
        );
    }),
    bomb("loops one after the other", 2, |f, n| {
        repeat(f, n, &[Instruction::Loop(BlockType::Empty), Instruction::End]);
    }),
    bomb("loops one after the other, 1,000 locals", 1_000, |f, n| {
        change(f, 1_000);
        let one = [
            Instruction::Loop(BlockType::Empty),
            Instruction::LocalGet(0),
            Instruction::BrIf(0),
            Instruction::End,
        ];
        repeat(f, n, &one);
        change(f, 1_000);
    }),
    bomb("indirect calls", 2, |f, n| {
        let call = Instruction::CallIndirect {
            type_index: 0,
            table_index: 0,
        };
        repeat(f, n, &[Instruction::LocalGet(0), call]);
    }),
    bomb("copies of a table", 2, |f, n| {
        let copy = Instruction::TableCopy {
            src_table: 0,
            dst_table: 0,
        };
        let zero = Instruction::LocalGet(0);
        repeat(f, n, &[zero.clone(), zero.clone(), zero, copy]);
    }),
    bomb("values of a table", 2, |f, n| {
        let null = Instruction::RefNull(HeapType::FUNC);
        repeat(f, n, &[Instruction::LocalGet(0), null, Instruction::TableSet(0)]);
    }),
    bomb("operands at a time", 2, |f, n| {
        f.instructions().i32_const(0).i32_const(0);
        for place in 0..u64::from(n) {
            let place = MemArg {
                offset: 4 * place,
                ..PLACE
            };
            f.instructions().local_get(0).i32_load(place).call(0);
        }
        repeat(f, n, &[Instruction::I32Add]);
        f.instructions().i32_store(PLACE);
    }),
    bomb("locals that are all needed", 2_000, |f, n| {
        for _ in 0..n {
            for local in 0..2_000 {
                f.instructions().i32_const(0).i32_load(PLACE).local_set(local);
            }
            f.instructions().call(0);
            for local in 0..2_000 {
                f.instructions().i32_const(0).local_get(local).i32_store(PLACE);
            }
        }
    }),
    bomb("calls", 2, |f, n| repeat(f, n, &[Instruction::Call(0)])),
    Bomb {
        name: "results",
        locals: 0,
        results: 4,
        write: |f, n| {
            f.instructions().block(BlockType::Empty);
            for _ in 0..n {
                f.instructions().call(1).drop().drop().drop().drop();
            }
            f.instructions().end();
        },
    },
    bomb("branches that set 16 globals", 1, |f, n| {
        for number in 0..n {
            f.instructions()
                .local_get(0)
                .i32_load(PLACE)
                .if_(BlockType::Empty);
            f.instructions()
                .local_get(0)
                .global_set(number % 16)
                .else_()
                .end();
        }
    }),
    bomb("back edges that set 16 globals", 1, |f, n| {
        f.instructions()
            .local_get(0)
            .i32_load(PLACE)
            .local_set(0)
            .loop_(BlockType::Empty);
        for number in 0..n {
            f.instructions().local_get(0).if_(BlockType::Empty);
            f.instructions()
                .local_get(0)
                .global_set(number % 16)
                .end()
                .local_get(0)
                .br_if(0);
        }
        f.instructions().end();
    }),
];

/// A module with `copies` of the bomb. Its function 0 does nothing, and function 1 traps. It has 17 globals.
fn module(bomb: &Bomb, size: u32, copies: u32) -> Module {
    let mut types = TypeSection::new();
    types.ty().function([], []);
    types.ty().function([], vec![ValType::I32; bomb.results]);
    let (mut functions, mut code) = (FunctionSection::new(), CodeSection::new());
    let mut add = |ty, locals, write: &dyn Fn(&mut Function)| {
        functions.function(ty);
        let mut function = Function::new([(locals, ValType::I32)]);
        write(&mut function);
        function.instructions().end();
        code.function(&function);
    };
    add(0, 0, &|_| ());
    add(1, 0, &|function| {
        function.instructions().unreachable();
    });
    for _ in 0..copies {
        add(0, bomb.locals, &|function| (bomb.write)(function, size));
    }
    let mut memories = MemorySection::new();
    memories.memory(memory(1));
    let mut globals = GlobalSection::new();
    for _ in 0..17 {
        let global = GlobalType {
            val_type: ValType::I32,
            mutable: true,
            shared: false,
        };
        globals.global(global, &ConstExpr::i32_const(0));
    }
    let mut module = Module::new();
    module
        .section(&types)
        .section(&functions)
        .section(&table(10))
        .section(&memories)
        .section(&globals)
        .section(&code);
    module
}

fn check(component: &[u8]) -> Result<(), AdmissionError> {
    check_component(component, &StaticLimits::default())
}

/// The largest number for which what is made of it passes.
fn largest(make: impl Fn(u32) -> Module) -> u32 {
    let passes = |number| match check(&holding(&[make(number)])) {
        Ok(()) => true,
        Err(AdmissionError::Limit { .. } | AdmissionError::Size { .. }) => false,
        Err(error) => panic!("{error}"),
    };
    let (mut within, mut over) = (1, 2);
    assert!(passes(within));
    while passes(over) {
        (within, over) = (over, 2 * over);
    }
    while over - within > 1 + within / 50 {
        let middle = within.midpoint(over);
        if passes(middle) {
            within = middle;
        } else {
            over = middle;
        }
    }
    within
}

fn processor_seconds() -> f64 {
    let usage = getrusage(UsageWho::RUSAGE_SELF).unwrap();
    (usage.user_time() + usage.system_time()).num_milliseconds() as f64 / 1e3
}

/// Compiles, and says what it took.
fn compile(name: &str, component: &[u8]) {
    process::forget_peak();
    let (memory, time) = (process::resident_bytes(), processor_seconds());
    // It is no contract, which shows when it is compiled.
    let refused = Runtime::new()
        .unwrap()
        .admit(component, &StaticLimits::default())
        .map(|_| ());
    assert!(
        matches!(refused, Err(AdmissionError::World(_))),
        "{name}: {refused:?}"
    );
    let (memory, time) = (
        process::peak_bytes().saturating_sub(memory),
        processor_seconds() - time,
    );
    println!(
        "{name:50} {:6} KB, {:4} MB, {time:6.2} s",
        component.len() >> 10,
        memory >> 20
    );
    assert!(memory < MEMORY, "{name}: {memory} bytes");
    assert!(time < SECONDS, "{name}: {time} s");
}

#[test]
fn what_would_take_gigabytes_is_refused() {
    let bomb = bomb("2,000 locals, 6,000 back edges", 2_000, |f, n| {
        back_edges(f, 2_000, n)
    });
    let component = holding(&[module(&bomb, 6_000, 1)]);
    assert!(component.len() < 50_000);
    let refused = check(&component).unwrap_err();
    assert!(
        matches!(refused, AdmissionError::Limit { what, .. } if what.contains("work for the compiler")),
        "{refused}"
    );
}

#[test]
fn many_jump_arguments_are_refused_unless_the_component_is_on_the_ledger() {
    let bomb = bomb("200 locals, 2,000 back edges", 200, |f, n| back_edges(f, 200, n));
    let component = holding(&[module(&bomb, 2_000, 1)]);
    assert!(matches!(check(&component), Err(AdmissionError::Limit { .. })));
    check_component(&component, &StaticLimits::of_accepted()).unwrap();
    // No release has accepted this one.
    let larger = holding(&[module(&bomb, 6_000, 1)]);
    assert!(check_component(&larger, &StaticLimits::of_accepted()).is_err());
}

#[test]
fn shifting_many_locals_between_many_branches_is_refused() {
    for (bomb, size) in [(SHIFTING_LOOP, 360), (SHIFTING_LOOPS, 175), (NESTED_BLOCKS, 439)] {
        let refused = check(&holding(&[module(&bomb, size, 1)])).expect_err(bomb.name);
        assert!(refused.to_string().contains("work for the compiler"), "{refused}");
    }
}

#[test]
fn a_function_of_a_new_component_sets_only_a_few_globals() {
    let bomb = bomb("globals", 1, |f, n| {
        for global in 0..n {
            f.instructions().local_get(0).global_set(global);
        }
    });
    check(&holding(&[module(&bomb, 16, 2)])).unwrap();
    let component = holding(&[module(&bomb, 17, 1)]);
    let refused = check(&component).unwrap_err();
    assert!(refused.to_string().contains("one function sets"), "{refused}");
    check_component(&component, &StaticLimits::of_accepted()).unwrap();
}

#[test]
fn megabytes_of_costly_instructions_without_a_branch_are_refused() {
    for (size, copies, limit) in [
        (130_000, 1, "work for the compiler"),
        (200, 9_000, "weighted instructions"),
    ] {
        let refused = check(&holding(&[module(&BOMBS[0], size, copies)])).unwrap_err();
        assert!(refused.to_string().contains(limit), "{refused}");
    }
}

#[test]
fn the_worst_that_passes_is_compiled_in_bounded_memory_and_time() {
    let all = std::env::var("E2L_BOMBS").is_ok_and(|which| which == "all");
    deep(|| {
        for bomb in &BOMBS {
            let size = largest(|size| module(bomb, size, 1));
            let copies = if all {
                largest(|copies| module(bomb, size, copies))
            } else {
                1
            };
            let name = format!("{} x {size} x {copies}", bomb.name);
            compile(&name, &holding(&[module(bomb, size, copies)]));
        }
        let tiny = bomb("tiny functions", 0, |_, _| ());
        let copies = largest(|copies| module(&tiny, 0, copies));
        compile("tiny functions", &holding(&[module(&tiny, 0, copies)]));
        // Two bytes far apart, in each of the modules.
        let (mut memories, mut data) = (MemorySection::new(), DataSection::new());
        memories.memory(memory(256));
        data.active(0, &ConstExpr::i32_const(0), [1]);
        data.active(0, &ConstExpr::i32_const((16 << 20) - 2), [1]);
        let mut sparse = Module::new();
        sparse.section(&memories).section(&data);
        compile("sparse data", &holding(&vec![sparse; 8]));
    });
}

/// Makes a module that declares so many of one thing.
type Declare = fn(u32) -> Module;

fn many_types(count: u32) -> Module {
    let kinds = [ValType::I32, ValType::I64, ValType::F32, ValType::F64];
    let (mut module, mut types) = (Module::new(), TypeSection::new());
    for number in 0..count as usize {
        types
            .ty()
            .function((0..10).map(|place| kinds[(number >> (2 * place)) & 3]), []);
    }
    module.section(&types);
    module
}

fn many_data_segments(count: u32) -> Module {
    let (mut module, mut imports, mut data) = (Module::new(), ImportSection::new(), DataSection::new());
    imports.import("host", "memory", memory(1));
    for _ in 0..count {
        data.active(0, &ConstExpr::i32_const(0), [1]);
    }
    module.section(&imports).section(&data);
    module
}

fn many_elements(count: u32) -> Module {
    let (mut module, mut elements) = (Module::new(), ElementSection::new());
    let nulls = vec![ConstExpr::ref_null(HeapType::FUNC); count as usize];
    elements.passive(Elements::Expressions(RefType::FUNCREF, nulls.into()));
    module.section(&elements);
    module
}

fn long_constant(count: u32) -> Module {
    let ty = GlobalType {
        val_type: ValType::I32,
        mutable: false,
        shared: false,
    };
    let (mut module, mut imports, mut globals) = (Module::new(), ImportSection::new(), GlobalSection::new());
    imports.import("host", "global", ty);
    let product = (0..count).fold(ConstExpr::global_get(0), |so_far, _| {
        so_far.with_global_get(0).with_i32_mul()
    });
    globals.global(ty, &product);
    module.section(&imports).section(&globals);
    module
}

#[test]
fn what_modules_declare_besides_functions_is_bounded_too() {
    let kinds: [(&str, Declare); 4] = [
        ("types", many_types),
        ("data segments", many_data_segments),
        ("elements", many_elements),
        ("a constant expression", long_constant),
    ];
    deep(move || {
        for (name, declare) in kinds {
            assert!(check(&holding(&[declare(30_000)])).is_err(), "{name}");
            compile(name, &holding(&[declare(largest(declare))]));
        }
    });
}

#[test]
fn types_that_would_overflow_the_stack_or_multiply_are_not_read() {
    let nested = |depth| [&[1][..], &[0x42, 1, 1].repeat(depth), &[0x42, 0]].concat();
    let exports_a_resource = vec![1, 0x42, 1, 4, 0, 1, b'r', 3, 1];
    // Each is a pair of the one before.
    let pairs = [17, 0x7d]
        .into_iter()
        .chain((0..16).flat_map(|before| [0x6f, 2, before, before]));
    for data in [
        pairs.collect(),
        nested(1),
        nested(5000),
        nested(1_000_000),
        exports_a_resource,
    ] {
        let mut component = wasm_encoder::Component::new();
        component.section(&wasm_encoder::RawSection { id: 7, data: &data });
        let refused = check(&component.finish()).unwrap_err();
        assert!(
            matches!(refused, AdmissionError::Limit { what, .. } if what.contains("types")),
            "{refused}"
        );
    }
}

#[test]
fn resources_and_instances_of_exports_are_refused() {
    let name = b"event2ledger:ledger/state@1.0.0";
    let imports_a_resource = [&[1, 0, name.len() as u8][..], name, &[3, 1]].concat();
    // An instance with no exports: the first of a tree.
    let bundles_exports = vec![1, 1, 0];
    let exports_an_instance = vec![1, 0, 1, b'x', 5, 0, 0];
    for (id, data) in [
        (10, imports_a_resource),
        (5, bundles_exports),
        (11, exports_an_instance),
    ] {
        let mut component = wasm_encoder::Component::new();
        component.section(&wasm_encoder::RawSection { id, data: &data });
        let refused = check(&component.finish()).unwrap_err();
        assert!(matches!(refused, AdmissionError::Limit { .. }), "{id}: {refused}");
    }
}

#[test]
fn the_ledger_records_no_text_of_a_library() {
    for error in [
        AdmissionError::NotAComponent,
        AdmissionError::Invalid,
        AdmissionError::Compile,
    ] {
        let reasons = ["id 1", "id 2"].map(|text| error(text.to_owned()).for_the_ledger());
        assert_eq!(reasons[0], reasons[1]);
    }
}

#[test]
fn long_names_and_many_uses_of_a_type_are_refused() {
    // An enum with one case of 127 letters, and a tuple that has it 40 times.
    let long_names = [&[2, 0x6d, 1, 127][..], &[b'n'; 127], &[0x6f, 40], &[0; 40]].concat();
    let exports = (0..100).flat_map(|number| [0, 2, b'a' + number / 10, b'0' + number % 10, 3, 0, 0]);
    let many_uses: Vec<u8> = [100].into_iter().chain(exports).collect();
    for (sections, words) in [
        (vec![(7, long_names)], "names"),
        (vec![(7, vec![1, 0x7d]), (11, many_uses)], "exports"),
    ] {
        let mut component = wasm_encoder::Component::new();
        for (id, data) in &sections {
            component.section(&wasm_encoder::RawSection { id: *id, data });
        }
        let refused = check(&component.finish()).unwrap_err();
        assert!(
            matches!(refused, AdmissionError::Limit { what, .. } if what.contains(words)),
            "{refused}"
        );
    }
}

#[test]
fn calls_with_many_arguments_are_bounded_also_where_nothing_reaches_them() {
    use Instruction::{Call, CallIndirect, End, Loop};
    let indirect = CallIndirect {
        type_index: 0,
        table_index: 0,
    };
    for (instructions, limit) in [
        (vec![Call(0); 100], "arguments in the calls"),
        (vec![indirect; 100], "arguments in the calls"),
        (
            vec![Loop(BlockType::FunctionType(0)), Instruction::Br(0), End],
            "parameters of a block",
        ),
    ] {
        let (mut types, mut functions, mut code) =
            (TypeSection::new(), FunctionSection::new(), CodeSection::new());
        types.ty().function([ValType::I32; 64], []);
        let mut body = Function::new([]);
        body.instruction(&Instruction::Unreachable);
        repeat(&mut body, 1, &instructions);
        body.instruction(&End);
        functions.function(0);
        code.function(&body);
        let mut module = Module::new();
        module
            .section(&types)
            .section(&functions)
            .section(&table(10))
            .section(&code);
        let refused = check(&holding(&[module])).unwrap_err();
        assert!(refused.to_string().contains(limit), "{refused}");
    }
}
