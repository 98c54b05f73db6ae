//! `e2l-intruder`: falsifies a stopped peer's database, for demonstrations and tests. It needs no key, so
//! anybody who can write the peer's files could do the same.

use anyhow::{Context, Result, bail};
use clap::Parser;
use e2l_store::Intruder;
use std::path::PathBuf;

/// Changes bytes of a stored transaction, and makes its checksum anew so that it looks untouched.
#[derive(Parser)]
#[command(name = "e2l-intruder", version)]
struct Arguments {
    /// The stopped peer's `data_dir`
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Height of the block
    #[arg(long)]
    height: u64,
    /// Index of the transaction in the block
    #[arg(long)]
    index: u32,
    /// Bytes to look for, hexadecimal
    #[arg(long, value_name = "HEX")]
    from: String,
    /// Bytes to put there, as many
    #[arg(long, value_name = "HEX")]
    to: String,
}

fn main() -> Result<()> {
    let arguments = Arguments::parse();
    let (from, to) = (bytes(&arguments.from)?, bytes(&arguments.to)?);
    if from.len() != to.len() || from.is_empty() {
        bail!(
            "--from has {} bytes and --to {}: give as many, and some",
            from.len(),
            to.len()
        );
    }
    let intruder = Intruder::open(&arguments.data_dir.join("ledger"))?;
    Ok(intruder.falsify((arguments.height, arguments.index), &from, &to)?)
}

fn bytes(text: &str) -> Result<Vec<u8>> {
    hex::decode(text).with_context(|| format!("`{text}` is not hexadecimal"))
}
