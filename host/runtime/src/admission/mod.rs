//! Admission: the static checks that a component must pass before it is compiled.
//!
//! A small component can make the validator or the compiler take hours or gigabytes. So [`check`] reads the
//! component once, and limits its [`component_types`], its modules' [`declarations`] and each function's
//! [`compile_cost`]. [`check_contract`] also compares the component with the interface of contracts, their
//! WIT [`world`]. Every peer gets the same result.

pub(crate) mod anatomy;
pub(crate) mod compile_cost;
pub(crate) mod component_types;
pub(crate) mod declarations;
pub(crate) mod error;
pub(crate) mod merges;
pub(crate) mod world;

use crate::admission::compile_cost::CompileCost;
use crate::admission::component_types::ComponentTypes;
use crate::admission::declarations::Declarations;
use crate::admission::error::{AdmissionError, invalid, length, limit};
use crate::limits::StaticLimits;
use crate::profile::features;
use wasmparser::{
    CanonicalFunction, ComponentCanonicalSectionReader, ComponentTypeRef, Encoding, Instance, Parser,
    Payload, TypeBounds, TypeRef, ValidPayload, Validator,
};

/// Interfaces a contract may import. The last one holds types only.
const ALLOWED: [&str; 4] = [
    "event2ledger:ledger/state@1.0.0",
    "event2ledger:ledger/logs@1.0.0",
    "event2ledger:ledger/network@1.0.0",
    "event2ledger:ledger/types@1.0.0",
];

/// Running totals over the sections read so far.
#[derive(Default)]
struct Counts {
    modules: u64,
    instances: u64,
    functions: u64,
    imported_functions: u64,
    has_lifted: bool,
    late_lowerings: u64,
    tables: u64,
    globals: u64,
    code_bytes: u64,
    work: u64,
    weight: u64,
}

/// Checks, without compiling, that a component is a contract within the limits.
///
/// This takes some milliseconds, whereas compiling takes tens to hundreds. A component that passes will
/// compile, unless it hits one of the compiler's own limits.
///
/// # Errors
/// The first violation that is found.
pub fn check_contract(bytes: &[u8], limits: &StaticLimits) -> Result<(), AdmissionError> {
    check(bytes, limits)?;
    world::check(bytes)
}

/// Checks a component against the limits without compiling it. Its exports are not checked.
///
/// # Errors
/// The first violation that is found.
pub fn check(bytes: &[u8], limits: &StaticLimits) -> Result<(), AdmissionError> {
    let found = bytes.len() as u64;
    if found > limits.component_bytes {
        return Err(AdmissionError::Size {
            found,
            limit: limits.component_bytes,
        });
    }
    let mut validator = Validator::new_with_features(features());
    let mut counts = Counts::default();
    let mut component_types = ComponentTypes::default();
    let mut declarations = Declarations::default();
    // Nesting depth: 0 in the component's own sections, 1 inside a core module.
    let mut depth = 0u32;
    for payload in Parser::new(0).parse_all(bytes) {
        let payload = payload.map_err(|error| AdmissionError::NotAComponent(error.message().to_owned()))?;
        if depth == 0 {
            component_types.check(&payload, bytes)?;
        }
        declarations.check(&payload)?;
        match &payload {
            Payload::Version { encoding, .. } if depth == 0 && *encoding != Encoding::Component => {
                return Err(AdmissionError::NotAComponent("it is a core module".to_owned()));
            }
            // Nested components can multiply their instances at every level during compilation.
            Payload::ComponentSection { .. } => limit("nested components", 1, 0)?,
            Payload::ModuleSection { .. } => {
                depth += 1;
                counts.modules += 1;
                limit("modules", counts.modules, u64::from(limits.modules))?;
            }
            Payload::End(_) => depth = depth.saturating_sub(1),
            Payload::ComponentImportSection(section) if depth == 0 => {
                for import in section.clone() {
                    let import = import.map_err(invalid)?;
                    // A WIT `use` in the contract's world imports only a type, which cannot be called.
                    let is_type = matches!(import.ty, ComponentTypeRef::Type(TypeBounds::Eq(_)));
                    if !is_type && !ALLOWED.contains(&import.name.name) {
                        return Err(AdmissionError::ForeignImport(import.name.name.to_owned()));
                    }
                }
            }
            Payload::ComponentCanonicalSection(section) => count_lowerings(section, &mut counts, limits)?,
            other => count(other, &mut counts, limits)?,
        }
        if let ValidPayload::Func(function, body) = validator.payload(&payload).map_err(invalid)? {
            let mut function = function.into_validator(Default::default());
            let work = CompileCost::of(&mut function, &body)?;
            count_work(&work, &mut counts, limits)?;
        }
        if let (Payload::ComponentTypeSection(_), Some(types)) = (&payload, validator.types(0)) {
            component_types.check_sizes(types)?;
        }
    }
    Ok(())
}

/// Checks one function's estimated compilation cost, alone and added to that of the earlier functions.
fn count_work(work: &CompileCost, counts: &mut Counts, limits: &StaticLimits) -> Result<(), AdmissionError> {
    limit(
        "operands on the stack of one function",
        work.operands,
        u64::from(limits.operands),
    )?;
    let total = work.total(limits.argument_work);
    limit(
        "units of work for the compiler in one function",
        total,
        limits.function_work,
    )?;
    limit(
        "globals that one function sets",
        work.set_globals.len() as u64,
        u64::from(limits.set_globals),
    )?;
    counts.work += total;
    limit("units of work for the compiler", counts.work, limits.work)?;
    counts.weight += work.weight;
    limit("weighted instructions", counts.weight, limits.weight)
}

/// Counts the functions that are lowered (made callable by core code) after the first function was lifted
/// (made callable from outside). A normal contract lowers all its imports before it lifts its exports.
/// Malformed entries are left to the validator.
fn count_lowerings(
    section: &ComponentCanonicalSectionReader<'_>,
    counts: &mut Counts,
    limits: &StaticLimits,
) -> Result<(), AdmissionError> {
    for function in section.clone().into_iter().map_while(Result::ok) {
        match function {
            CanonicalFunction::Lift { .. } => counts.has_lifted = true,
            CanonicalFunction::Lower { .. } if counts.has_lifted => counts.late_lowerings += 1,
            _ => {}
        }
    }
    limit(
        "functions that are lowered after one is lifted",
        counts.late_lowerings,
        u64::from(limits.late_lowerings),
    )
}

fn count(payload: &Payload<'_>, counts: &mut Counts, limits: &StaticLimits) -> Result<(), AdmissionError> {
    match payload {
        Payload::InstanceSection(section) => {
            for instance in section.clone() {
                if matches!(instance.map_err(invalid)?, Instance::Instantiate { .. }) {
                    counts.instances += 1;
                }
            }
        }
        Payload::TypeSection(section) => {
            for group in section.clone().into_iter_err_on_gc_types() {
                let ty = group.map_err(invalid)?;
                let (parameters, results) = (ty.params().len() as u64, ty.results().len() as u64);
                limit(
                    "parameters of a function",
                    parameters,
                    u64::from(limits.parameters),
                )?;
                limit("results of a function", results, u64::from(limits.results))?;
            }
        }
        Payload::ImportSection(section) => {
            for import in section.clone().into_imports() {
                match import.map_err(invalid)?.ty {
                    TypeRef::Func(_) => counts.imported_functions += 1,
                    TypeRef::Table(_) => counts.tables += 1,
                    TypeRef::Global(_) => counts.globals += 1,
                    _ => {}
                }
            }
        }
        Payload::FunctionSection(section) => counts.functions += u64::from(section.count()),
        Payload::GlobalSection(section) => counts.globals += u64::from(section.count()),
        Payload::TableSection(section) => {
            counts.tables += u64::from(section.count());
            for table in section.clone() {
                let elements = table.map_err(invalid)?.ty.initial;
                limit("elements of a table", elements, limits.table_elements)?;
            }
        }
        Payload::CodeSectionEntry(body) => {
            let bytes = length(body.range());
            limit("bytes of one function", bytes, u64::from(limits.function_bytes))?;
            counts.code_bytes += bytes;
            limit("bytes of functions", counts.code_bytes, limits.code_bytes)?;
            let mut locals = 0u64;
            for group in body.get_locals_reader().map_err(invalid)? {
                locals += u64::from(group.map_err(invalid)?.0);
            }
            limit("locals of one function", locals, u64::from(limits.locals))?;
        }
        _ => {}
    }
    limit("instances", counts.instances, u64::from(limits.instances))?;
    limit(
        "functions",
        counts.functions + counts.imported_functions,
        u64::from(limits.functions),
    )?;
    limit(
        "imported functions",
        counts.imported_functions,
        u64::from(limits.imported_functions),
    )?;
    limit("tables", counts.tables, u64::from(limits.tables))?;
    limit("globals", counts.globals, u64::from(limits.globals))
}
