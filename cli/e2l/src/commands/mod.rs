//! One module for each command, and what several of them share.
//!
//! A command's module has its clap arguments, whose doc comments are the `--help` text, and a `run` function.
//! That function reads through a `Session`, lets the libraries verify and compute, and prints. Data goes to
//! standard output; notes and errors go to standard error.
//!
//! Imports between commands point one way: `statement`, `customer` and `reading` use `tariff`, and all use `billing` and `usage`;
//! `chaincode`, `network` and `peer` use `proposal`.

pub mod argument;
mod bad_rows;
pub mod bench;
pub mod billing;
pub mod chaincode;
pub mod console;
pub mod customer;
pub mod demo;
pub mod doctor;
pub mod events;
pub mod export;
pub mod history;
pub mod network;
pub mod peer;
pub mod portal;
pub mod proposal;
pub mod reading;
pub mod shell;
pub mod statement;
pub mod status;
pub mod tariff;
pub mod usage;
pub mod verify;
