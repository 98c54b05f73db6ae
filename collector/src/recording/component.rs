//! Runs the collector component in the execution engine.

use super::store::CodeError;
use e2l_ledger::limits::ARGUMENT_MAX_BYTES;
use e2l_ledger::{Digest, Limits, Member, RECORD};
use e2l_runtime::{Admitted, CallContext, CallLimits, NoState, Outcome, Runtime, Session};

/// Why a call of the collector component gave no result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoAnswer {
    /// A short reason that reveals nothing of the event. It is recorded on the ledger.
    pub kind: &'static str,
    /// The details, which are only logged.
    pub detail: String,
}

/// A compiled collector component, ready to be called.
pub struct Component {
    digest: Digest,
    runtime: Runtime,
    admitted: Admitted,
    limits: CallLimits,
    session: Session<NoState>,
    context: CallContext,
}

impl Component {
    /// Instantiates an admitted component under the network's limits.
    ///
    /// # Errors
    /// The execution engine fails.
    pub fn new(
        digest: Digest,
        (runtime, admitted): (Runtime, Admitted),
        limits: &Limits,
        collector: &Member,
    ) -> Result<Self, CodeError> {
        let limits = call_limits(limits);
        let session = runtime.session(&admitted, limits)?;
        Ok(Self {
            digest,
            runtime,
            admitted,
            limits,
            session,
            context: CallContext {
                transaction_id: vec![0; 32],
                sender: collector.name.clone(),
                actor: collector.actor.clone(),
                role: collector.role.as_str().to_owned(),
                height: 0,
                block_time_nano: 0,
            },
        })
    }

    /// Returns the component's digest.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// Resets the component's memory, so that the next call sees nothing of earlier calls.
    pub fn begin_anew(&mut self) {
        self.session.begin_anew();
    }

    /// Calls the component's `record` function, and returns its result.
    ///
    /// # Errors
    /// The component rejects the call or traps, or the execution engine fails.
    pub fn ask(&mut self, argument: &[u8]) -> Result<Vec<u8>, NoAnswer> {
        match self.session.query(NoState, &self.context, RECORD, argument) {
            Ok((Outcome::Accepted { output, .. }, _)) => Ok(output),
            Ok((Outcome::Rejected { message, .. }, _)) => Err(NoAnswer {
                kind: "rejected",
                detail: message,
            }),
            Ok((Outcome::Failed { kind, detail, .. }, _)) => Err(NoAnswer {
                kind: kind.as_str(),
                detail,
            }),
            Err(error) => {
                // The session must not be used again.
                if let Ok(session) = self.runtime.session(&self.admitted, self.limits) {
                    self.session = session;
                }
                Err(NoAnswer {
                    kind: "engine failed",
                    detail: error.to_string(),
                })
            }
        }
    }
}

/// Returns the limits of one call: those of a transaction, but without writes.
fn call_limits(limits: &Limits) -> CallLimits {
    CallLimits {
        output_bytes: ARGUMENT_MAX_BYTES as usize,
        writes: 0,
        write_bytes: 0,
        ..CallLimits::of_transaction(limits.fuel_per_call)
    }
}
