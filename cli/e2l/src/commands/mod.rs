//! One module for each command, and what several of them share.

pub mod argument;
pub mod bench;
pub mod billing;
pub mod chaincode;
pub mod console;
pub mod demo;
pub mod doctor;
pub mod events;
pub mod export;
pub mod history;
pub mod network;
pub mod peer;
pub mod proposal;
pub mod shell;
pub mod statement;
pub mod status;
pub mod tariff;
pub mod usage;
pub mod verify;
