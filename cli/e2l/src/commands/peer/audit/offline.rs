//! The `e2l-peer` child processes of an audit: one reads a stopped peer's database, and one executes blocks
//! again.

use super::Finding;
use crate::error::{CliError, CliResult};
use e2l_daemon::pipe::{Frame, FrameError, read_frame, write_frame};
use e2l_devnet::sibling;
use e2l_ledger::proof::{Anchor, ConfigChange};
use e2l_ledger::{Canonical, GenesisFile};
use std::ffi::OsStr;
use std::io::{BufReader, Read, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use tempfile::TempDir;

/// Starts the audit's `e2l-peer` child processes.
pub struct Offline {
    program: PathBuf,
    chaincode_dir: Option<PathBuf>,
    /// A temporary directory with the genesis file for the child processes.
    directory: TempDir,
}

/// An `e2l-peer` child process, which is killed on drop.
struct PeerProcess {
    child: Child,
    output: BufReader<ChildStdout>,
    /// The process's temporary directory, which may hold a whole ledger.
    _scratch: TempDir,
}

/// Reads the blocks of a stopped peer's database, through a child process.
pub struct LedgerFiles(PeerProcess);

/// Canonical bytes of a block, and of the proof that it is final.
pub type EncodedBlock = (Vec<u8>, Vec<u8>);

/// Executes blocks again in a child process, and compares their results.
pub struct Replayer {
    tool: PeerProcess,
    input: ChildStdin,
}

fn temporary(error: std::io::Error) -> CliError {
    CliError::usage(error, "check the temporary directory (TMPDIR)")
}

impl Offline {
    /// Writes the genesis to a temporary directory, and locates `e2l-peer`.
    ///
    /// # Errors
    /// `e2l-peer` is not beside `e2l`, or the genesis cannot be written to a temporary directory.
    pub fn new(genesis: &GenesisFile, chaincode_dir: Option<PathBuf>) -> CliResult<Self> {
        let directory = tempfile::tempdir().map_err(temporary)?;
        let genesis = serde_json::to_vec(genesis).unwrap_or_default();
        std::fs::write(directory.path().join("genesis.json"), genesis).map_err(temporary)?;
        Ok(Self {
            program: sibling("e2l-peer")?,
            chaincode_dir,
            directory,
        })
    }

    /// Starts reading the ledger in a stopped peer's data directory.
    ///
    /// # Errors
    /// The process does not start.
    pub fn ledger(&self, data_dir: &Path) -> CliResult<LedgerFiles> {
        let arguments = ["--data-dir".as_ref(), data_dir.as_os_str()];
        let (tool, _) = self.start("read-ledger", arguments)?;
        Ok(LedgerFiles(tool))
    }

    /// Starts a replay from the genesis.
    ///
    /// # Errors
    /// The directory of the components is unknown, or the process does not start.
    pub fn replayer(&self) -> CliResult<Replayer> {
        let directory = self.chaincode_dir.as_ref().ok_or_else(|| {
            CliError::usage(
                "--replay needs the contracts' components, and their directory is not known",
                "name the directory of `<digest>.wasm` files with --chaincode-dir",
            )
        })?;
        let arguments = ["--chaincode-dir".as_ref(), directory.as_os_str()];
        let (tool, input) = self.start("replay", arguments)?;
        Ok(Replayer { tool, input })
    }

    fn start(&self, tool: &str, arguments: [&OsStr; 2]) -> CliResult<(PeerProcess, ChildStdin)> {
        let scratch = tempfile::tempdir().map_err(temporary)?;
        let mut child = Command::new(&self.program)
            .arg(tool)
            .arg("--genesis")
            .arg(self.directory.path().join("genesis.json"))
            .args(arguments)
            // The child is killed on drop and then cannot clean up, so its temporary files go into a
            // directory that we remove.
            .env("TMPDIR", scratch.path())
            // Use a separate process group, so that Ctrl-C does not reach the child. The child then sees its
            // pipes close, and removes its own files.
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(|error| CliError::file("run", &self.program, &error))?;
        let (Some(input), Some(output)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(CliError::usage(
                "a process has no pipes",
                "report this as a defect",
            ));
        };
        let output = BufReader::new(output);
        Ok((
            PeerProcess {
                child,
                output,
                _scratch: scratch,
            },
            input,
        ))
    }
}

impl PeerProcess {
    fn answer(&mut self) -> Result<Frame, Finding> {
        match read_frame(&mut self.output) {
            Ok(Some(Frame::Finding(why))) => Err(Finding::False(why)),
            Ok(Some(frame)) => Ok(frame),
            Ok(None) => Err(self.died()),
            Err(error @ FrameError::Unknown(..)) => Err(Finding::Unreachable(error.to_string())),
            Err(FrameError::Io(_)) => Err(self.died()),
        }
    }

    /// Returns the standard error of the exited process as a finding.
    fn died(&mut self) -> Finding {
        let mut said = String::new();
        if let Some(errors) = &mut self.child.stderr {
            // If the read fails, show what has been read.
            let _ = errors.read_to_string(&mut said);
        }
        let said = said.trim().trim_start_matches("error: ");
        Finding::Unreachable(if said.is_empty() {
            "e2l-peer exited without an error message".to_owned()
        } else {
            said.to_owned()
        })
    }
}

impl Drop for PeerProcess {
    fn drop(&mut self) {
        // The process may already have exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl LedgerFiles {
    /// Returns the next encoded block with its proof, or `None` at the end. While reading, it also sets
    /// `newest` to the ledger's height, and adds configuration changes to `anchor`.
    ///
    /// # Errors
    /// The ledger fails a check, or the child process fails.
    pub fn next(&mut self, newest: &mut u64, anchor: &Anchor) -> Result<Option<EncodedBlock>, Finding> {
        let out_of_turn = || Finding::Unreachable("e2l-peer and e2l are from different releases".to_owned());
        loop {
            match self.0.answer()? {
                Frame::Height(height) => *newest = height,
                Frame::End => return Ok(None),
                Frame::Block(block) => {
                    let Frame::Proof(proof) = self.0.answer()? else {
                        return Err(out_of_turn());
                    };
                    return Ok(Some((block, proof)));
                }
                Frame::ConfigChange(bytes) => {
                    let change =
                        ConfigChange::decode(&bytes).map_err(|error| Finding::False(error.to_string()))?;
                    let learnt = anchor.learn(&change);
                    learnt.map_err(|error| Finding::False(error.to_string()))?;
                }
                Frame::Proof(_) | Frame::Finding(_) => return Err(out_of_turn()),
            }
        }
    }
}

impl Replayer {
    /// Executes the next block.
    ///
    /// # Errors
    /// The results differ from the block's, or the child process fails.
    pub fn execute(&mut self, block: &[u8]) -> Result<(), Finding> {
        let sent =
            write_frame(&mut self.input, &Frame::Block(block.to_vec())).and_then(|()| self.input.flush());
        // If the write fails, the child has exited, and `answer` reports its error.
        drop(sent);
        self.tool.answer().map(|_| ())
    }
}
