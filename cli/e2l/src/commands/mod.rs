//! One module per noun.

pub mod argument;
pub mod audit;
mod audit_export;
mod audit_offline;
pub mod bench;
pub mod billing;
pub mod cert;
pub mod chaincode;
pub mod collectors;
pub mod console;
pub mod doctor;
pub mod events;
pub mod evidence;
pub mod export;
pub mod history;
pub mod incidents;
pub mod network;
pub mod peer;
pub mod proposal;
pub mod receipt;
pub mod shell;
pub mod statement;
pub mod storage;
pub mod tariff;
pub mod token;
pub mod usage;
pub mod verify;
