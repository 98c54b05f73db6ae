//! A real Kubernetes with one node, in namespaces of its own (`tests/harness/kubernetes/node.sh`).

use crate::{repository, said, succeed};
use std::io::Write;
use std::process::Command;
use tempfile::TempDir;

/// Dropping it ends all its processes, also those of [`shell`](Self::shell).
pub struct KubernetesNode {
    directory: TempDir,
}

impl KubernetesNode {
    /// The node's address. Only its own processes and pods can reach that.
    pub const ADDRESS: &str = "10.77.0.1";

    /// Starts it, with the image `localhost/busybox:1`. `None` after printing why Kubernetes cannot be installed here.
    pub fn start(test: &str) -> Option<Self> {
        let node = Self {
            directory: tempfile::tempdir_in("/var/tmp").expect("a temporary directory"),
        };
        let tools = node.script("tools").output().expect("bash runs");
        if !tools.status.success() {
            // Not `skip`, which fails where Docker is required, and not `eprintln`, which the test runner hides.
            let _ = writeln!(
                std::io::stderr(),
                "SKIPPED: {test}: Kubernetes cannot be installed: {}",
                said(&tools).trim()
            );
            return None;
        }
        succeed(&mut node.script("up"));
        Some(node)
    }

    /// A script that runs on the node, with `kubectl`, `helm` and `ctr`. It stops at the first error.
    pub fn shell(&self, script: &str) -> Command {
        let mut command = self.script("exec");
        command.args(["bash", "-eo", "pipefail", "-c", script]);
        command
    }

    fn script(&self, verb: &str) -> Command {
        let mut command = Command::new(repository().join("tests/harness/kubernetes/node.sh"));
        let name = format!("e2l-node-{}", std::process::id());
        command.arg(verb).env("K8S_DIR", self.directory.path().join(name));
        command
    }
}

impl Drop for KubernetesNode {
    fn drop(&mut self) {
        // A failure here must not hide the test's own.
        let _ = self.script("down").output();
    }
}
