//! Malicious peers and hostile callers.

mod adversary;
mod hostile_input;
