//! Limits on what core modules declare besides their functions. The compiler generates code for declarations
//! too: a trampoline for each type and each exported function, and one start function for all segments and
//! constant expressions.

use crate::admission::error::{AdmissionError, invalid, length, limit};
use wasmparser::{DataKind, Payload};

/// Limit on each of these totals over all modules: types, exports, data segments, custom sections. Each item
/// costs the compiler up to 30 KB of memory.
const MAX_COUNT: u64 = 2_000;
/// Most bytes of all element sections together, and likewise of all global sections. Each byte costs the
/// compiler up to 3 KB of memory.
const MAX_SECTION_BYTES: u64 = 16 << 10;
/// Most bytes of the constant expression that places a data segment.
const MAX_OFFSET_BYTES: u64 = 16;

/// What the modules of a component have declared so far.
#[derive(Default)]
pub(crate) struct Declarations {
    types: u64,
    exports: u64,
    data_segments: u64,
    element_bytes: u64,
    global_bytes: u64,
    custom_sections: u64,
}

impl Declarations {
    /// Counts one section.
    ///
    /// # Errors
    /// A bound is exceeded, or the section cannot be read.
    pub(crate) fn check(&mut self, payload: &Payload<'_>) -> Result<(), AdmissionError> {
        match payload {
            Payload::TypeSection(section) => self.types += u64::from(section.count()),
            Payload::ExportSection(section) => self.exports += u64::from(section.count()),
            Payload::ElementSection(section) => self.element_bytes += length(section.range()),
            Payload::GlobalSection(section) => self.global_bytes += length(section.range()),
            // Refuse start functions. Their work is charged to no call, and some of their errors look like
            // faults of this machine.
            Payload::StartSection { .. } => limit("start functions", 1, 0)?,
            Payload::CustomSection(_) => self.custom_sections += 1,
            Payload::DataSection(section) => {
                self.data_segments += u64::from(section.count());
                for segment in section.clone() {
                    if let DataKind::Active { offset_expr, .. } = segment.map_err(invalid)?.kind {
                        let bytes = offset_expr.get_binary_reader().bytes_remaining() as u64;
                        limit("bytes in the offset of a data segment", bytes, MAX_OFFSET_BYTES)?;
                    }
                }
            }
            _ => return Ok(()),
        }
        limit("function types", self.types, MAX_COUNT)?;
        limit("exports of modules", self.exports, MAX_COUNT)?;
        limit("custom sections", self.custom_sections, MAX_COUNT)?;
        limit("data segments", self.data_segments, MAX_COUNT)?;
        limit("bytes of element segments", self.element_bytes, MAX_SECTION_BYTES)?;
        limit("bytes of globals", self.global_bytes, MAX_SECTION_BYTES)
    }
}
