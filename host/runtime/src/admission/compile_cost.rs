//! Estimates the cost of compiling a function, deterministically and without compiling it.
//!
//! Wherever control flow merges, the compiler decides for every value which definition reaches there. So the
//! compiler's time and memory grow with a function's branches times its values, and with the square of its
//! branches. A few kilobytes of code can take hours. Locals that change between branches cost more still: see
//! [`super::merges`]. Instructions other than branches get a relative cost, their [`weight`], because some
//! cost far more than others.

use crate::admission::error::{AdmissionError, invalid, length, limit};
use crate::admission::merges::Merges;
use crate::profile::features;
use std::collections::BTreeSet;
use wasmparser::{FuncValidator, FunctionBody, ModuleArity, Operator, OperatorsReader, WasmModuleResources};

// Measured with wasmtime 48, in units of about 100 ns (docs/decisions/0012-compilation-limits.md).
/// Compilation cost of each branch by itself.
const BRANCH: u64 = 256;
/// Compilation cost of each value at each branch.
const VALUE: u64 = 16;
/// The optimiser keeps the results of instructions alive, to reuse them or to move them out of loops. So
/// instructions with this much [`weight`] in total count as one more value.
const WEIGHT_PER_VALUE: u64 = 16;
/// The compiler searches for constant block parameters (phis) in repeated passes. A pass visits this many
/// values per unit of cost.
const VALUES_PER_UNIT: u64 = 4;
/// Jump arguments that the register allocator scans per unit of cost. In the worst case it scans all jump
/// arguments once for each value.
const ARGUMENTS_PER_UNIT: u64 = 64;
/// Branches that the compiler generates for a table instruction, because table elements are initialised
/// lazily.
const OF_TABLE: u64 = 8;
/// Branches that the compiler generates for an instruction that grows, fills or copies memory, to check the
/// fuel first.
const OF_BULK_MEMORY: u64 = 2;

/// Most parameters of a WebAssembly block. The limit is low because the validator checks a loop's parameters
/// again for each one-byte target of a `br_table` that names the loop.
const MAX_BLOCK_PARAMETERS: u64 = 4;

/// The counts from which one function's compilation cost is estimated.
#[derive(Default)]
pub(crate) struct CompileCost {
    /// Places from or to which control can jump. Each loop counts once more for itself and for each loop
    /// around it.
    branches: u64,
    /// Most operands on the stack at a time.
    pub operands: u64,
    /// Total number of arguments in the function's calls.
    arguments: u64,
    /// Sum of the [weights](weight) of the function's instructions.
    pub weight: u64,
    /// Parameters and locals.
    locals: u64,
    merges: Merges,
    /// Indexes of the globals that the function sets.
    pub set_globals: BTreeSet<u32>,
}

impl CompileCost {
    /// Validates a function and counts its instructions.
    ///
    /// # Errors
    /// The function is invalid, or validating it would take too long for its size.
    pub fn of<T: WasmModuleResources>(
        function: &mut FuncValidator<T>,
        body: &FunctionBody<'_>,
    ) -> Result<Self, AdmissionError> {
        let mut reader = body.get_binary_reader();
        reader.set_features(features());
        function.read_locals(&mut reader).map_err(invalid)?;
        let mut operators = OperatorsReader::new(reader);
        let mut work = Self {
            locals: function.len_locals().into(),
            ..Self::default()
        };
        while !operators.eof() {
            work.weight += weight(operators.get_binary_reader().read_u8().map_err(invalid)?);
            let (operator, at) = operators.read_with_offset().map_err(invalid)?;
            function.op(at, &operator).map_err(invalid)?;
            let (takes, gives) = arity(&operator, function);
            work.bound_validation(&operator, takes, length(body.range()))?;
            work.merges.note(&operator, (takes, gives)).map_err(invalid)?;
            work.note(&operator);
            work.operands = work.operands.max(function.operand_stack_height().into());
        }
        operators.finish().map_err(invalid)?;
        Ok(work)
    }

    /// Keeps the validator's time proportional to the function's size in `bytes`, because a proposer's quota
    /// is charged only for bytes. In unreachable code, one byte could otherwise make the validator check 64
    /// operands.
    fn bound_validation(
        &mut self,
        operator: &Operator<'_>,
        takes: u64,
        bytes: u64,
    ) -> Result<(), AdmissionError> {
        match operator {
            Operator::Block { .. } | Operator::If { .. } | Operator::Loop { .. } => {
                limit("parameters of a block", takes, MAX_BLOCK_PARAMETERS)
            }
            Operator::Call { .. } | Operator::CallIndirect { .. } => {
                self.arguments += takes;
                limit("arguments in the calls of one function", self.arguments, bytes)
            }
            _ => Ok(()),
        }
    }

    /// Returns the estimated compilation cost, in units of about 100 ns, where each jump argument by itself
    /// costs `argument_work`.
    pub fn total(&self, argument_work: u64) -> u64 {
        let values = self.locals + self.operands + self.weight / WEIGHT_PER_VALUE;
        let of_branches = self
            .branches
            .saturating_mul(BRANCH + self.branches + VALUE * values);
        // The register allocator compares each value with the instructions that run while the value is
        // needed.
        let of_instructions = self.weight * values;
        let merges = &self.merges;
        let of_rounds = merges
            .rounds
            .saturating_mul(self.branches.saturating_mul(self.locals + self.operands));
        let of_jumps = merges.arguments.saturating_mul(merges.parameters + self.weight);
        of_branches
            .saturating_add(of_instructions)
            .saturating_add(of_rounds / VALUES_PER_UNIT)
            .saturating_add(of_jumps / ARGUMENTS_PER_UNIT)
            .saturating_add(merges.arguments.saturating_mul(argument_work))
    }

    /// Counts an instruction's branches, and records the global that it sets. `self.merges` must have seen
    /// the instruction already.
    fn note(&mut self, operator: &Operator<'_>) {
        if let Operator::GlobalSet { global_index } = operator {
            self.set_globals.insert(*global_index);
        }
        self.branches += match operator {
            Operator::Loop { .. } => 1 + self.merges.open_loops,
            Operator::Block { .. } | Operator::If { .. } => 1,
            Operator::BrTable { targets } => u64::from(targets.len()) + 1,
            Operator::Else | Operator::Br { .. } | Operator::BrIf { .. } | Operator::Return => 1,
            Operator::CallIndirect { .. }
            | Operator::TableGet { .. }
            | Operator::TableSet { .. }
            | Operator::TableGrow { .. }
            | Operator::TableFill { .. }
            | Operator::TableCopy { .. }
            | Operator::TableInit { .. } => OF_TABLE,
            Operator::MemoryGrow { .. }
            | Operator::MemoryFill { .. }
            | Operator::MemoryCopy { .. }
            | Operator::MemoryInit { .. } => OF_BULK_MEMORY,
            _ => 0,
        };
    }
}

/// Returns how many operands an instruction pops and pushes. For an instruction that opens a block, returns
/// the numbers of the block's parameters and results.
fn arity(operator: &Operator<'_>, module: &impl ModuleArity) -> (u64, u64) {
    let arity = match operator {
        Operator::Block { blockty } | Operator::If { blockty } | Operator::Loop { blockty } => {
            module.block_type_arity(*blockty)
        }
        // The validator has already closed this block. If it was the function's body, asking the validator
        // about it would panic.
        Operator::End => None,
        other => other.operator_arity(module),
    };
    arity.map_or((0, 0), |(takes, gives)| (takes.into(), gives.into()))
}

/// Returns an instruction's relative compilation cost, by the first byte of its encoding. The reasons are in
/// docs/decisions/0012-compilation-limits.md. Instructions that are not listed get the highest weight.
fn weight(opcode: u8) -> u64 {
    match opcode {
        // Control instructions count as branches. `drop`, locals and scalar constants make no code by
        // themselves.
        0x00..=0x0f | 0x1a | 0x20..=0x22 | 0x41..=0x44 => 0,
        // Calls, `select`, globals, scalar loads and stores, `memory.size`.
        0x10 | 0x11 | 0x1b | 0x1c | 0x23 | 0x24 | 0x28..=0x3f => 1,
        // Integer comparisons, arithmetic, shifts and conversions, but not bit counts or rotations.
        0x45..=0x5a | 0x6a..=0x76 | 0x7c..=0x88 | 0xa7 | 0xac | 0xad | 0xc0..=0xc4 => 1,
        _ => 4,
    }
}
