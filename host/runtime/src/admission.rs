//! The static checks that a component must pass before it is compiled.

use crate::declarations::Declarations;
use crate::limits::StaticLimits;
use crate::wiring::Wiring;
use crate::work::Work;
use crate::world;
use wasmparser::{
    CanonicalFunction, ComponentCanonicalSectionReader, ComponentTypeRef, Encoding, Instance, Parser,
    Payload, TypeBounds, TypeRef, ValidPayload, Validator, WasmFeatures,
};

/// Interfaces a contract may import. The last one holds types only.
const ALLOWED: [&str; 4] = [
    "event2ledger:ledger/state@1.0.0",
    "event2ledger:ledger/logs@1.0.0",
    "event2ledger:ledger/network@1.0.0",
    "event2ledger:ledger/types@1.0.0",
];

/// Why a component is refused.
#[derive(Debug, thiserror::Error)]
pub enum AdmissionError {
    /// The component has too many bytes.
    #[error("the component has {found} bytes, at most {limit} are allowed")]
    Size {
        /// Bytes found.
        found: u64,
        /// Bytes allowed.
        limit: u64,
    },
    /// The bytes are not a WebAssembly component.
    #[error("this is not a WebAssembly component: {0}; build it with `e2l chaincode build`")]
    NotAComponent(String),
    /// The component fails validation, or uses a WebAssembly feature that is switched off.
    #[error("the component is not valid under the network's engine profile: {0}")]
    Invalid(String),
    /// The component imports an interface that the host does not offer.
    #[error(
        "the component imports `{0}`: a contract may import event2ledger:ledger/state, /logs and /network and nothing else"
    )]
    ForeignImport(String),
    /// The component exceeds a static limit.
    #[error("the component has {found} {what}, at most {limit} are allowed")]
    Limit {
        /// What was counted, in the plural.
        what: &'static str,
        /// Number found.
        found: u64,
        /// Number allowed.
        limit: u64,
    },
    /// The compiler rejects the component, and would on every peer.
    #[error("the component cannot be compiled: {0}")]
    Compile(String),
    /// This machine failed to compile the component, for example for lack of memory. Other peers may succeed.
    #[error("this machine cannot compile the component now: {0}")]
    Host(String),
    /// The component's imports or exports do not match any contract world.
    #[error(
        "the component is not a contract: {0}; its world must be contract, \
         migrating-contract or preparing-contract of event2ledger:ledger@1.0.0"
    )]
    World(String),
}

impl AdmissionError {
    /// Returns whether the error is deterministic, so that every peer with this engine profile gets it.
    /// Otherwise this machine is at fault.
    pub fn is_verdict(&self) -> bool {
        !matches!(self, Self::Host(_))
    }

    /// Returns the text that the ledger records for an error of [`check_contract`]. A library's text is left
    /// out, because it can differ between processes.
    pub fn for_the_ledger(&self) -> String {
        let what = match self {
            Self::Size { .. } | Self::ForeignImport(_) | Self::Limit { .. } | Self::World(_) => {
                return self.to_string();
            }
            Self::NotAComponent(_) => "this is not a WebAssembly component",
            Self::Invalid(_) => "the component is not valid under the network's engine profile",
            Self::Compile(_) | Self::Host(_) => "the component cannot be compiled",
        };
        format!("{what}: build it with `e2l chaincode build`")
    }
}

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
    let mut wiring = Wiring::default();
    let mut declarations = Declarations::default();
    // Nesting depth: 0 in the component's own sections, 1 inside a core module.
    let mut depth = 0u32;
    for payload in Parser::new(0).parse_all(bytes) {
        let payload = payload.map_err(|error| AdmissionError::NotAComponent(error.message().to_owned()))?;
        if depth == 0 {
            wiring.check(&payload, bytes)?;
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
                    // A world's `use` imports only a type, which cannot be called.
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
            let work = Work::of(&mut function, &body)?;
            count_work(&work, &mut counts, limits)?;
        }
        if let (Payload::ComponentTypeSection(_), Some(types)) = (&payload, validator.types(0)) {
            wiring.check_sizes(types)?;
        }
    }
    Ok(())
}

/// Checks one function's estimated compilation cost, alone and added to that of the earlier functions.
fn count_work(work: &Work, counts: &mut Counts, limits: &StaticLimits) -> Result<(), AdmissionError> {
    limit(
        "operands on the stack of one function",
        work.operands,
        u64::from(limits.operands),
    )?;
    limit(
        "units of work for the compiler in one function",
        work.total(),
        limits.function_work,
    )?;
    limit(
        "globals that one function sets",
        work.set_globals.len() as u64,
        u64::from(limits.set_globals),
    )?;
    counts.work += work.total();
    limit("units of work for the compiler", counts.work, limits.work)?;
    counts.weight += work.weight;
    limit("weighted instructions", counts.weight, limits.weight)
}

/// Counts the functions that are lowered after one was lifted. A normal contract lowers all imports before it
/// lifts its exports. Malformed entries are left to the validator.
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
            let bytes = body.range().len() as u64;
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

pub(crate) fn limit(what: &'static str, found: u64, limit: u64) -> Result<(), AdmissionError> {
    if found <= limit {
        Ok(())
    } else {
        Err(AdmissionError::Limit { what, found, limit })
    }
}

pub(crate) fn invalid(error: wasmparser::BinaryReaderError) -> AdmissionError {
    AdmissionError::Invalid(error.message().to_owned())
}

/// Returns the WebAssembly features of the engine profile. They are listed one by one, because wasmparser's
/// `MVP` set admits types that need a garbage collector.
pub(crate) fn features() -> WasmFeatures {
    WasmFeatures::MUTABLE_GLOBAL
        | WasmFeatures::SATURATING_FLOAT_TO_INT
        | WasmFeatures::SIGN_EXTENSION
        | WasmFeatures::REFERENCE_TYPES
        | WasmFeatures::MULTI_VALUE
        | WasmFeatures::BULK_MEMORY
        | WasmFeatures::SIMD
        | WasmFeatures::RELAXED_SIMD
        | WasmFeatures::EXTENDED_CONST
        | WasmFeatures::FLOATS
        | WasmFeatures::COMPONENT_MODEL
}
