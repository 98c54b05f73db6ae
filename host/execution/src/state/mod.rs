//! The state of a block during its execution.
//!
//! ```text
//! contract ──► CallHost ──► Overlay: the current call's writes
//!                                    the block's writes
//!                                    the stored state (View)
//! ```
//!
//! A read takes the topmost value. An accepted call's writes become the block's; those of any other call are
//! dropped.

pub(crate) mod call_host;
pub(crate) mod key_space;
pub(crate) mod overlay;
pub(crate) mod scan_index;
