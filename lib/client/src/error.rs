//! The error of a verified read.

use e2l_reader::Unproven;
use e2l_transport::ClientError;

/// Why a verified read failed.
#[derive(Debug, thiserror::Error)]
pub enum VerifyError {
    /// The call failed, so there is no answer to verify.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The answer's proof is invalid or insufficient.
    #[error(transparent)]
    Unproven(#[from] Unproven),
}
