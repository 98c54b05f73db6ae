//! Summarises a component's imports, exports and sizes, so that people can compare two versions.

use crate::admission::error::AdmissionError;
use std::collections::BTreeSet;
use wasmparser::{BinaryReaderError, ComponentTypeRef, MemoryType, Parser, Payload, TableType, TypeRef};

/// Default size of a WebAssembly memory page, in bytes.
const PAGE_BYTES: u64 = 64 << 10;

/// A summary of what a component declares. The component need not have passed admission.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Anatomy {
    /// Interfaces that the component imports, including those with only types.
    pub imports: BTreeSet<String>,
    /// Names of all exports, such as `describe`, `invoke` and `query`.
    pub exports: BTreeSet<String>,
    /// Host functions that the core modules import, such as `event2ledger:ledger/state@1.0.0#put`.
    pub host_functions: BTreeSet<String>,
    /// Sizes of the core modules' memories, in bytes.
    pub memories: Vec<Bounds>,
    /// Sizes of the core modules' tables, in elements.
    pub tables: Vec<Bounds>,
    /// Number of functions that the core modules define, excluding imports.
    pub functions: u64,
}

/// The initial and maximum size of a memory, in bytes, or of a table, in elements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The initial size.
    pub initial: u64,
    /// The declared maximum. With `None`, only the network's limits apply.
    pub maximum: Option<u64>,
}

impl Anatomy {
    /// Parses a component and summarises it.
    ///
    /// # Errors
    /// The bytes are not WebAssembly.
    pub fn of(component: &[u8]) -> Result<Self, AdmissionError> {
        let mut anatomy = Self {
            imports: BTreeSet::new(),
            exports: BTreeSet::new(),
            host_functions: BTreeSet::new(),
            memories: Vec::new(),
            tables: Vec::new(),
            functions: 0,
        };
        for payload in Parser::new(0).parse_all(component) {
            payload
                .and_then(|payload| anatomy.note(&payload))
                .map_err(|error| AdmissionError::NotAComponent(error.message().to_owned()))?;
        }
        Ok(anatomy)
    }

    fn note(&mut self, payload: &Payload<'_>) -> Result<(), BinaryReaderError> {
        match payload {
            Payload::ComponentImportSection(section) => {
                for import in section.clone() {
                    let import = import?;
                    // Skip imports of types: a WIT `use` in the contract's world makes them.
                    if !matches!(import.ty, ComponentTypeRef::Type(_)) {
                        self.imports.insert(import.name.name.to_owned());
                    }
                }
            }
            Payload::ComponentExportSection(section) => {
                for export in section.clone() {
                    self.exports.insert(export?.name.name.to_owned());
                }
            }
            Payload::ImportSection(section) => {
                for import in section.clone().into_imports() {
                    let import = import?;
                    // Imports between the modules of one component have no interface name, and so no colon.
                    if matches!(import.ty, TypeRef::Func(_)) && import.module.contains(':') {
                        self.host_functions
                            .insert(format!("{}#{}", import.module, import.name));
                    }
                }
            }
            Payload::FunctionSection(section) => self.functions += u64::from(section.count()),
            Payload::MemorySection(section) => {
                for memory in section.clone() {
                    self.memories.push(Bounds::of_memory(&memory?));
                }
            }
            Payload::TableSection(section) => {
                for table in section.clone() {
                    self.tables.push(Bounds::of_table(&table?.ty));
                }
            }
            _ => {}
        }
        Ok(())
    }
}

impl Bounds {
    fn of_memory(memory: &MemoryType) -> Self {
        let page = memory
            .page_size_log2
            .map_or(PAGE_BYTES, |log2| 1u64.checked_shl(log2).unwrap_or(PAGE_BYTES));
        Self {
            initial: memory.initial.saturating_mul(page),
            maximum: memory.maximum.map(|pages| pages.saturating_mul(page)),
        }
    }

    fn of_table(table: &TableType) -> Self {
        Self {
            initial: table.initial,
            maximum: table.maximum,
        }
    }
}
