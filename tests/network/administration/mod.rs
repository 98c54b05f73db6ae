//! Founding a network, and changing its members, keys and contracts.

mod developer;
mod founding;
mod governance;
pub mod membership;
mod rotation;
