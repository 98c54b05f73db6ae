//! Counts the values that a function passes from one basic block to the next.
//!
//! Control flow merges at the start of a `loop` and at the end of a `block` or an `if`. There the compiler
//! makes a block parameter (a phi) for each local that was assigned inside. Two compiler passes take more
//! than linear time in the number of these parameters.

use wasmparser::Operator;

/// Upper bounds on the block parameters (phis) that the compiler creates for one function.
#[derive(Default)]
pub(crate) struct Merges {
    /// Block parameters of all merge points.
    pub parameters: u64,
    /// Values that all jumps pass to those parameters.
    pub arguments: u64,
    /// How many passes the compiler's search for constant parameters can need. Each local that is copied
    /// inside a loop can add one pass.
    pub rounds: u64,
    /// How many of the open blocks are loops.
    pub open_loops: u64,
    /// The open blocks, the innermost last. The function's body is not among them, because no local is needed
    /// after its end.
    open: Vec<Block>,
    /// Whether the operand on top of the stack was just computed by an instruction. If not, the operand may
    /// be a copy of a block parameter.
    top_is_computed: bool,
}

/// An open `block`, `if` or `loop`.
#[derive(Default)]
struct Block {
    is_loop: bool,
    /// Number of jumps to the block's merge point, not counting the fall-through.
    jumps: u64,
    /// Operands that each jump carries.
    operands: u64,
    assigned: Locals,
    /// The locals in `assigned` that may receive a copy of another local or of a block's result, instead of a
    /// computed value.
    copied: Locals,
}

impl Merges {
    /// Counts a validated instruction with its numbers of input and output operands. For an instruction that
    /// opens a block, these are the block's parameters and results.
    pub fn note(&mut self, operator: &Operator<'_>, (takes, gives): (u64, u64)) -> wasmparser::Result<()> {
        let mut top_is_computed = false;
        match operator {
            Operator::Block { .. } => self.begin(false, 0, gives),
            Operator::If { .. } => self.begin(false, 1, takes + gives),
            Operator::Loop { .. } => self.begin(true, 0, takes),
            Operator::End => self.end(),
            Operator::Br { relative_depth } | Operator::BrIf { relative_depth } => self.jump(*relative_depth),
            Operator::BrTable { targets } => {
                self.jump(targets.default());
                for depth in targets.targets() {
                    self.jump(depth?);
                }
            }
            Operator::LocalSet { local_index } => self.assign(*local_index),
            Operator::LocalTee { local_index } => {
                self.assign(*local_index);
                top_is_computed = self.top_is_computed;
            }
            Operator::LocalGet { .. } | Operator::Else => {}
            _ => top_is_computed = gives > 0,
        }
        self.top_is_computed = top_is_computed;
        Ok(())
    }

    fn begin(&mut self, is_loop: bool, jumps: u64, operands: u64) {
        self.open_loops += u64::from(is_loop);
        self.open.push(Block {
            is_loop,
            jumps,
            operands,
            ..Block::default()
        });
    }

    fn jump(&mut self, depth: u32) {
        if let Some(target) = self.open.iter_mut().nth_back(depth as usize) {
            target.jumps += 1;
        }
    }

    fn assign(&mut self, local: u32) {
        if let Some(block) = self.open.last_mut() {
            block.assigned.insert(local);
            if !self.top_is_computed {
                block.copied.insert(local);
            }
        }
    }

    fn end(&mut self) {
        let Some(block) = self.open.pop() else { return };
        self.open_loops -= u64::from(block.is_loop);
        if let Some(outer) = self.open.last_mut() {
            outer.assigned.add(&block.assigned);
            outer.copied.add(&block.copied);
        }
        let locals = if block.jumps > 0 { block.assigned.len() } else { 0 };
        let parameters = block.operands + locals;
        self.parameters += parameters;
        self.arguments += parameters * (block.jumps + 1);
        if block.is_loop && block.jumps > 0 {
            self.rounds += block.operands + block.copied.len();
        }
    }
}

/// A set of indices of locals, one bit for each.
#[derive(Default)]
struct Locals(Vec<u64>);

impl Locals {
    fn insert(&mut self, local: u32) {
        let word = local as usize / 64;
        self.0.resize(self.0.len().max(word + 1), 0);
        self.0[word] |= 1 << (local % 64);
    }

    fn add(&mut self, other: &Self) {
        self.0.resize(self.0.len().max(other.0.len()), 0);
        for (word, more) in self.0.iter_mut().zip(&other.0) {
            *word |= more;
        }
    }

    fn len(&self) -> u64 {
        self.0.iter().map(|word| u64::from(word.count_ones())).sum()
    }
}
