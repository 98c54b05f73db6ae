//! Bounds on components and calls.

/// Upper bounds on a component, checked before compilation to keep out inputs that exhaust the compiler.
///
/// All peers must use the same values. docs/spec/README.md lists them, and
/// docs/decisions/0012-compilation-limits.md gives the reasons.
#[derive(Debug, Clone)]
pub struct StaticLimits {
    /// Bytes of the component.
    pub component_bytes: u64,
    /// Number of core modules.
    pub modules: u32,
    /// Instances of core modules: each has memories and tables of its own.
    pub instances: u32,
    /// Number of functions in all modules.
    pub functions: u32,
    /// Bytes of one function's body.
    pub function_bytes: u32,
    /// Locals of one function, besides its parameters.
    pub locals: u32,
    /// Operands on the stack of one function at a time.
    pub operands: u32,
    /// Estimated compilation work for one function, in units of about 100 ns. It grows with the function's
    /// branches, locals and operands.
    pub function_work: u64,
    /// Estimated compilation work for all functions together, in the units of `function_work`.
    pub work: u64,
    /// Estimated compilation work for each jump argument. The compiler may compute the value again at each
    /// jump, because it moves no code out of a loop when fuel is counted.
    pub argument_work: u64,
    /// Number of instructions in all functions, where an instruction counts 0, 1 or 4 times, depending on how
    /// costly it is to compile. This bounds the compilation time and the size of the compiled code.
    pub weight: u64,
    /// Bytes of all functions' bodies.
    pub code_bytes: u64,
    /// Parameters of one function type.
    pub parameters: u32,
    /// Results of one function type.
    pub results: u32,
    /// Tables of all modules.
    pub tables: u32,
    /// Elements of one table.
    pub table_elements: u64,
    /// Globals of all modules.
    pub globals: u32,
    /// Globals that one function sets. Compilation time is cubic in their number. Code compiled from Rust
    /// sets only one, the stack pointer.
    pub set_globals: u32,
    /// Functions that all modules import. A loop that calls them takes quadratic time to compile.
    pub imported_functions: u32,
    /// Functions that are lowered (made callable by core code) after the first function is lifted (made
    /// callable from outside). Lowering a lifted function needs an adapter, on which the compiler can panic.
    pub late_lowerings: u32,
}

impl Default for StaticLimits {
    fn default() -> Self {
        Self {
            component_bytes: 4 << 20,
            modules: 8,
            instances: 16,
            functions: 20_000,
            function_bytes: 128 << 10,
            locals: 2_000,
            operands: 1_000,
            function_work: 25_000_000,
            work: 100_000_000,
            argument_work: 256,
            weight: 500_000,
            code_bytes: 2 << 20,
            parameters: 64,
            results: 4,
            tables: 8,
            table_elements: 100_000,
            globals: 1_000,
            set_globals: 16,
            imported_functions: 256,
            late_lowerings: 0,
        }
    }
}

impl StaticLimits {
    /// Returns the limits for a component that is already on the ledger. The limits that a new engine profile
    /// may tighten are switched off. Otherwise an active contract could fail the new limits, and stop the
    /// ledger.
    pub fn of_accepted() -> Self {
        Self {
            argument_work: 0,
            set_globals: u32::MAX,
            imported_functions: u32::MAX,
            late_lowerings: u32::MAX,
            component_bytes: u64::MAX,
            ..Self::default()
        }
    }
}

/// Bounds on one call.
#[derive(Debug, Clone, Copy)]
pub struct CallLimits {
    /// Most fuel: about one unit per instruction, plus the cost of host calls.
    pub fuel: u64,
    /// Linear memory of the contract, all its memories together, bytes.
    pub memory_bytes: usize,
    /// Bytes the call may return.
    pub output_bytes: usize,
    /// Most writes: puts, deletes and appends together.
    pub writes: u32,
    /// Bytes of keys and values written.
    pub write_bytes: usize,
}

impl CallLimits {
    /// Returns the limits of a transaction's call with this fuel. All other limits are fixed by the engine
    /// profile.
    pub const fn of_transaction(fuel: u64) -> Self {
        Self {
            fuel,
            memory_bytes: 32 << 20,
            output_bytes: 64 << 10,
            writes: 256,
            write_bytes: 1 << 20,
        }
    }
}
