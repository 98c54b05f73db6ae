//! What the modules of a new component may import.

use crate::common::crafted::holding;
use e2l_runtime::{StaticLimits, check_component};
use wasm_encoder::{
    CodeSection, ComponentBuilder, ComponentValType, EntityType, ExportKind, ExportSection, Function,
    FunctionSection, ImportSection, Module, TypeSection,
};

/// A module that imports so many functions, and exports an empty one as `f`.
fn module(imported: u32) -> Module {
    let (mut types, mut imports, mut body) = (TypeSection::new(), ImportSection::new(), Function::new([]));
    types.ty().function([], []);
    for number in 0..imported {
        imports.import("host", &number.to_string(), EntityType::Function(0));
    }
    body.instructions().end();
    let mut module = Module::new();
    module
        .section(&types)
        .section(&imports)
        .section(FunctionSection::new().function(0))
        .section(ExportSection::new().export("f", ExportKind::Func, imported))
        .section(CodeSection::new().function(&body));
    module
}

/// A component that is on the ledger must still load after a change of the engine has tightened a limit.
fn is_refused_only_if_new(component: &[u8], why: &str) {
    let refused = check_component(component, &StaticLimits::default()).unwrap_err();
    assert!(refused.to_string().contains(why), "{refused}");
    check_component(component, &StaticLimits::of_accepted()).unwrap();
}

#[test]
fn all_modules_together_import_few_functions() {
    check_component(&holding(&[module(128), module(128)]), &StaticLimits::default()).unwrap();
    is_refused_only_if_new(&holding(&[module(128), module(129)]), "257 imported functions");
}

#[test]
fn a_lifted_function_cannot_be_lowered_again() {
    let mut component = ComponentBuilder::default();
    let module = component.core_module(None, &module(0));
    let instance = component.core_instantiate(None, module, []);
    let function = component.core_alias_export(None, instance, "f", ExportKind::Func);
    let (ty, mut signature) = component.type_function(None);
    signature.params([] as [(&str, ComponentValType); 0]).result(None);
    let lifted = component.lift_func(None, function, ty, []);
    component.lower_func(None, lifted, []);
    is_refused_only_if_new(&component.finish(), "lowered after one is lifted");
}
