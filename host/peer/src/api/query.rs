//! Contract queries. A result is returned only if every value that the query read matches the state root.

use super::errors::read_error_status;
use crate::chain::Executed;
use crate::reading::{Reader, check_reads, damaged_read, query_status};
use e2l_execution::{ExecutionError, QueryCall, QueryError};
use e2l_ledger::Member;
use std::sync::Arc;
use tonic::Status;

/// Runs a query on the snapshot `at`, and verifies the values that it read.
///
/// # Errors
/// The contract refuses the query, or a value that it read is damaged.
pub async fn checked_query(
    reader: &Arc<Reader>,
    at: &Arc<Executed>,
    caller: Member,
    call: QueryCall,
) -> Result<Vec<u8>, Status> {
    let (answer, reads) = reader.queries.run(at.clone(), caller, call).await?;
    if let Err(QueryError::Execution(ExecutionError::Store(error))) = &answer
        && error.is_damage()
    {
        let damaged = damaged_read(error.clone(), reads.failed_log);
        return Err(read_error_status(&reader.integrity, damaged));
    }
    // The reads are verified even if the contract refused, because damage may have caused the refusal.
    check_reads(reader, at, reads)
        .await
        .map_err(|error| read_error_status(&reader.integrity, error))?;
    answer.map_err(query_status)
}
