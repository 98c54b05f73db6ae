//! Compiles the console's verifier to WebAssembly. The server embeds the result, so the verifier that a
//! browser runs always matches the current source.

use std::collections::BTreeSet;
use std::env;
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const TARGET: &str = "wasm32-unknown-unknown";

fn main() -> Result<(), Box<dyn Error>> {
    let root = Path::new(&env::var("CARGO_MANIFEST_DIR")?)
        .join("../../..")
        .canonicalize()?;
    let source = root.join("cli/console/verifier");
    let out = PathBuf::from(env::var("OUT_DIR")?);
    // `OUT_DIR` is `target/PROFILE/build/PACKAGE/HASH/out`, and differs between builds, tests and Clippy. All
    // three share `target/browser`, so that the verifier is compiled only once.
    let directory = out.ancestors().nth(5).unwrap_or(&out).join("browser");
    let cargo_home = env::var("CARGO_HOME").or_else(|_| env::var("HOME").map(|home| home + "/.cargo"))?;
    // Keep this machine's paths out of the compiled module.
    let flags = [
        "-Ctarget-feature=+simd128".to_owned(),
        format!("--remap-path-prefix={}=/event2ledger", root.display()),
        format!("--remap-path-prefix={cargo_home}=/cargo"),
    ];
    let status = Command::new(env::var("CARGO")?)
        .current_dir(&source)
        .args([
            "build",
            "--release",
            "--locked",
            "--target",
            TARGET,
            "--target-dir",
        ])
        .arg(&directory)
        .env("CARGO_ENCODED_RUSTFLAGS", flags.join("\u{1f}"))
        .env_remove("RUSTC_WORKSPACE_WRAPPER")
        .status()?;
    if !status.success() {
        return Err(format!(
            "the console's verifier does not compile. If the target {TARGET} is missing, run `make setup`"
        )
        .into());
    }
    let module = directory.join(TARGET).join("release/console_verifier.wasm");
    fs::copy(&module, out.join("verifier.wasm"))?;

    // cargo lists the module's sources as `MODULE: SOURCE SOURCE ...`, and escapes spaces in paths.
    let listed = fs::read_to_string(module.with_extension("d"))?.replace("\\ ", "\0");
    let sources = listed.split_whitespace().skip(1);
    let sources = Vec::from_iter(sources.map(|path| PathBuf::from(path.replace('\0', " "))));
    // Cargo's list omits the `Cargo.toml` files, so look for them above each source file.
    let directories = sources.iter().flat_map(|path| path.ancestors());
    let manifests = directories.map(|directory| directory.join("Cargo.toml"));
    let mut watched = BTreeSet::from_iter(manifests.filter(|path| path.is_file()));
    watched.insert(source.join("Cargo.lock"));
    for path in watched.iter().chain(&sources) {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    Ok(())
}
