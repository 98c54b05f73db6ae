//! Validation codes, which say whether a transaction succeeded and why not.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use std::fmt;

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $number:literal, $text:literal, $remedy:literal;)*) => {
        /// Validation code of a transaction. Numbers below 100 and 255 keep Hyperledger Fabric's meaning
        /// (`TxValidationCode` in fabric-protos `peer/transaction.proto`); our own start at 100.
        /// Causes and remedies: `docs/spec/validation-codes.md`.
        #[derive(
            Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
        )]
        #[borsh(use_discriminant = true)]
        #[serde(rename_all = "SCREAMING_SNAKE_CASE")]
        #[repr(u8)]
        pub enum ValidationCode { $($(#[$doc])* $name = $number,)* }

        impl ValidationCode {
            /// All validation codes.
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// Returns the code's name as it is displayed, such as `OUT_OF_FUEL`.
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$name => $text,)* }
            }

            /// Whether the code is a failure: neither `VALID` nor `WITNESS`, which marks a duplicate report.
            pub fn is_failure(self) -> bool {
                !matches!(self, Self::Valid | Self::Witness)
            }

            /// Returns advice for the sender, in one sentence.
            pub fn remedy(self) -> &'static str {
                match self { $(Self::$name => $remedy,)* }
            }
        }
    };
}

codes! {
    /// The call was executed, and its writes are in the state.
    Valid = 0, "VALID", "nothing to do";
    /// The payload is not the canonical encoding or breaks a limit.
    BadPayload = 2, "BAD_PAYLOAD", "send the canonical encoding within the network's limits";
    /// The signature or the certificate of the sender is not valid.
    BadCreatorSignature = 4, "BAD_CREATOR_SIGNATURE", "sign with the key of a certificate that the actor's authority issued and that is valid now";
    /// The transaction is already on the ledger.
    DuplicateTxid = 9, "DUPLICATE_TXID", "nothing to do: the first one counts";
    /// No contract of that name is active.
    ExpiredChaincode = 17, "EXPIRED_CHAINCODE", "call a chaincode that `e2l chaincode list` shows";
    /// The request has expired: its last allowed height has passed, or it is of another epoch.
    Expired = 100, "EXPIRED", "sign the request again with a later last height";
    /// The contract refused the call.
    ContractRejected = 101, "CONTRACT_REJECTED", "the output says why: correct the call";
    /// The contract trapped (panicked).
    Trapped = 102, "TRAPPED", "a defect of the contract: report it to its authors";
    /// The call used up its fuel.
    OutOfFuel = 103, "OUT_OF_FUEL", "do less in one call, or raise `fuel_per_call` by governance";
    /// The contract asked for more memory than a call may have.
    OutOfMemory = 104, "OUT_OF_MEMORY", "do less in one call";
    /// The contract nested its calls too deeply.
    StackOverflow = 105, "STACK_OVERFLOW", "a defect of the contract: report it to its authors";
    /// The contract returned more than a call may return.
    OutputTooLarge = 106, "OUTPUT_TOO_LARGE", "ask for less";
    /// The contract wrote more than a call may write.
    WriteLimit = 107, "WRITE_LIMIT", "write less in one call; for a migration, raise `migration_writes` by governance";
    /// The contract misused a host function, for example by writing in a query or reading outside its
    /// argument.
    IllegalAccess = 108, "ILLEGAL_ACCESS", "a defect of the contract: report it to its authors";
    /// Another collector has already reported the same event. The call is kept as a confirmation of that
    /// report, and is not a failure.
    Witness = 109, "WITNESS", "nothing to do: it stands beside the first report, which the output names";
    /// The sender's key is revoked.
    CreatorRevoked = 110, "CREATOR_REVOKED", "get a certificate with a new key from the actor's authority";
    /// The sender's role may not do this.
    RoleNotAllowed = 111, "ROLE_NOT_ALLOWED", "use an identity whose role may do it";
    /// The batch's sequence number or link does not follow the sender's last batch.
    SequenceGap = 112, "SEQUENCE_GAP", "send the batch that follows the last one on the ledger";
    /// The envelope is signed for another network.
    WrongNetwork = 113, "WRONG_NETWORK", "use the configuration of this network";
    /// The batch was recorded by a collector component that is not active, and any grace period is over.
    OtherComponent = 114, "OTHER_COMPONENT", "nothing to do: the collector records its events anew by the component in force";
    /// The executable of the batch's collector is not on the configuration's allow list.
    OtherExecutable = 115, "OTHER_EXECUTABLE", "install a collector that the actors allow, or have them allow this one: `e2l proposal create executables`";
    /// The sender's actor has used up its quota for the sender's role.
    OverQuota = 116, "OVER_QUOTA", "nothing to do: it is taken later, when the day's quota has come back; the actors can raise `actor_daily_bytes` by governance";
    /// The bytes to deploy are not a valid WebAssembly component.
    NotAComponent = 120, "NOT_A_COMPONENT", "build the contract with `e2l chaincode build` and propose what that writes";
    /// The component imports what the host does not offer.
    ForeignImport = 121, "FOREIGN_IMPORT", "a contract may import event2ledger:ledger/state, /logs and /network and nothing else: remove what needs the import";
    /// The component exceeds a limit on its size or structure.
    ComponentLimit = 122, "COMPONENT_LIMIT", "make the component smaller";
    /// The component lacks the exports that a contract needs.
    NotAContract = 123, "NOT_A_CONTRACT", "implement the world event2ledger:ledger/contract of wit/ledger.wit";
    /// There is no such governance proposal.
    UnknownProposal = 124, "UNKNOWN_PROPOSAL", "name a proposal that `e2l proposal list` shows";
    /// The actor has already approved the governance proposal.
    AlreadyDecided = 125, "ALREADY_DECIDED", "nothing to do: its decision counts already";
    /// The governance proposal's last allowed height has passed.
    ProposalExpired = 126, "PROPOSAL_EXPIRED", "propose it anew, with a later last height";
    /// The part of the configuration that the governance proposal replaces has changed in the meantime.
    ProposalSuperseded = 127, "PROPOSAL_SUPERSEDED", "look at what is in force now, and propose it anew";
    /// The governance proposal is already decided.
    ProposalClosed = 128, "PROPOSAL_CLOSED", "nothing to do: `e2l proposal show` says what became of it";
    /// The proposed configuration would be invalid, or unchanged.
    BadConfiguration = 129, "BAD_CONFIGURATION", "the output says why: correct the proposal";
    /// Too many governance proposals are open.
    TooManyProposals = 130, "TOO_MANY_PROPOSALS", "decide the open ones first: `e2l proposal list`";
    /// A failure that no other code describes.
    InvalidOtherReason = 255, "INVALID_OTHER_REASON", "see the peer's log";
}

impl fmt::Display for ValidationCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The refusal of a whole envelope or a governance call.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct Refused {
    /// The validation code.
    pub code: ValidationCode,
    /// The reason, in one sentence. It is recorded in the result, so it must be identical on every peer.
    pub reason: String,
}

impl Refused {
    pub(super) fn new(code: ValidationCode, reason: impl Into<String>) -> Self {
        Self {
            code,
            reason: reason.into(),
        }
    }
}
