//! The database records of a block's transactions. Consecutive transactions share a record, because a
//! record's overhead exceeds the size of a small transaction. Calls arrive compressed in groups
//! ([`PackedCalls`]), and are stored without recompressing where possible.
//!
//! Record boundaries are deterministic, so a block that is rewritten gets the same records.

use crate::disk::checksum::write_checksummed;
use crate::disk::columns::{TRANSACTIONS, transaction_key};
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::{Call, Digest, GROUP_BYTES, PackedCalls, TransactionResult, ValidationCode};
use std::borrow::Cow;

/// Calls that were compressed together ([`PackedCalls`]) share a record with other calls only if they have
/// fewer uncompressed bytes than this.
const SMALL_GROUP: usize = GROUP_BYTES / 4;

/// If calls that were compressed together have at least this many bytes, the last call is large. They are
/// then split up, so that the large call gets a record of its own.
const OVERSIZED: usize = 2 * GROUP_BYTES;

/// A stored result with its calls. Its id is not stored, because it follows from the envelope.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StoredTransaction {
    pub calls: Vec<Call>,
    pub code: ValidationCode,
    pub fuel: u64,
    pub output: Vec<u8>,
}

impl StoredTransaction {
    pub(crate) fn result(self, id: Digest) -> (Vec<Call>, TransactionResult) {
        let Self {
            calls,
            code,
            fuel,
            output,
        } = self;
        (
            calls,
            TransactionResult {
                id,
                code,
                fuel,
                output,
            },
        )
    }
}

/// Transactions that share a record.
pub(crate) struct TransactionChunk {
    height: u64,
    first: u32,
    transactions: Vec<StoredTransaction>,
}

impl TransactionChunk {
    /// Wraps the transactions of one record. `first` is the first one's index in the block.
    pub(crate) fn new(height: u64, first: u32, transactions: Vec<StoredTransaction>) -> Self {
        Self {
            height,
            first,
            transactions,
        }
    }

    /// Returns the total bytes of the calls and outputs.
    pub(crate) fn bytes(&self) -> usize {
        let size =
            |one: &StoredTransaction| one.output.len() + one.calls.iter().map(Call::size).sum::<usize>();
        self.transactions.iter().map(size).sum()
    }

    /// Returns the transaction with this height and index, if it is in this record.
    pub(crate) fn get(&self, height: u64, index: u32) -> Option<&StoredTransaction> {
        let number = index.checked_sub(self.first).filter(|_| height == self.height)?;
        self.transactions.get(number as usize)
    }
}

/// The stored form of one transaction's result.
#[derive(BorshSerialize, BorshDeserialize)]
struct Outcome {
    /// Number of calls that the result covers: one, or all of a refused envelope.
    calls: u32,
    code: ValidationCode,
    fuel: u64,
    output: Vec<u8>,
}

/// Decodes a record's content into its transactions, or describes what is malformed.
pub(crate) fn read_transactions(content: &[u8]) -> Result<Vec<StoredTransaction>, String> {
    let (outcomes, packed): (Vec<Outcome>, PackedCalls) =
        borsh::from_slice(content).map_err(|error| error.to_string())?;
    if outcomes.is_empty() {
        return Err("there is nothing in it".to_owned());
    }
    let mut calls = packed.unpack()?.into_iter();
    let mut transactions = Vec::with_capacity(outcomes.len());
    for outcome in outcomes {
        let own: Vec<Call> = calls.by_ref().take(outcome.calls as usize).collect();
        if own.len() != outcome.calls as usize {
            return Err("it has more results than calls".to_owned());
        }
        transactions.push(StoredTransaction {
            calls: own,
            code: outcome.code,
            fuel: outcome.fuel,
            output: outcome.output,
        });
    }
    match calls.next() {
        None => Ok(transactions),
        Some(_) => Err("it has more calls than results".to_owned()),
    }
}

/// Returns a record's content with `from` replaced by `to` in the argument of its `number`th transaction.
/// Only [`Intruder`](crate::Intruder) uses it.
pub(crate) fn falsify(content: &[u8], number: usize, from: &[u8], to: &[u8]) -> Result<Vec<u8>, String> {
    let (outcomes, packed): (Vec<Outcome>, PackedCalls) =
        borsh::from_slice(content).map_err(|error| error.to_string())?;
    let mut calls = packed.unpack()?;
    let place = outcomes
        .iter()
        .take(number)
        .map(|outcome| outcome.calls as usize)
        .sum::<usize>();
    let argument = calls.get_mut(place).map(|call| &mut call.argument);
    let argument = argument.ok_or_else(|| format!("the record has no transaction {number}"))?;
    let at = argument
        .windows(from.len().max(1))
        .position(|window| window == from);
    let at = at.ok_or("the transaction does not hold these bytes")?;
    argument.splice(at..at + from.len(), to.iter().copied());
    borsh::to_vec(&(outcomes, PackedCalls::pack(&calls))).map_err(|error| error.to_string())
}

/// Writes the records of one block.
pub(crate) struct TransactionWriter<'a, F: FnMut(&[u8], &[u8])> {
    height: u64,
    put: F,
    /// Index in the block of the first transaction in the record that is being built.
    first: u32,
    outcomes: Vec<u8>,
    count: u32,
    calls: Vec<&'a [Call]>,
    bytes: usize,
    /// The current record's calls, compressed as they arrived. `None` unless the record holds exactly one
    /// [`PackedCalls`].
    packed: Option<&'a PackedCalls>,
    record: Vec<u8>,
}

impl<'a, F: FnMut(&[u8], &[u8])> TransactionWriter<'a, F> {
    /// Creates the writer for the block at `height`. `put` receives each key and checksummed record.
    pub(crate) fn new(height: u64, put: F) -> Self {
        Self {
            height,
            put,
            first: 0,
            outcomes: Vec::new(),
            count: 0,
            calls: Vec::new(),
            bytes: 0,
            packed: None,
            record: Vec::new(),
        }
    }

    /// Adds calls of an executed envelope that were compressed together as `packed`, with one result for each
    /// call.
    pub(crate) fn group(
        &mut self,
        calls: &'a [Call],
        packed: &'a PackedCalls,
        results: &[TransactionResult],
    ) {
        let length = packed.length as usize;
        let outputs: usize = results.iter().map(|result| result.output.len()).sum();
        if outputs >= GROUP_BYTES && results.len() > 1 {
            return self.split(calls, results);
        }
        if length >= SMALL_GROUP || outputs >= GROUP_BYTES {
            self.close();
        }
        if length >= OVERSIZED && results.len() > 1 {
            return self.split(calls, results);
        }
        self.packed = (self.count == 0).then_some(packed);
        results.iter().for_each(|result| self.outcome(1, result));
        self.hold(calls, length);
    }

    /// Adds calls one by one instead of as a compressed group, so that large transactions get records of
    /// their own. Reading one transaction decompresses its whole record.
    fn split(&mut self, calls: &'a [Call], results: &[TransactionResult]) {
        for (call, result) in calls.iter().zip(results) {
            self.single(std::slice::from_ref(call), 1, result);
        }
    }

    /// Adds a refused envelope, which has one result for all its calls.
    pub(crate) fn refused(&mut self, calls: &'a [Call], result: &TransactionResult) {
        // The cast is safe: the limits on envelopes keep the number of calls far below 4 billion.
        self.single(calls, calls.len() as u32, result);
    }

    /// Adds calls that share one result. They are compressed when the record is closed.
    fn single(&mut self, calls: &'a [Call], count: u32, result: &TransactionResult) {
        let length = calls.iter().map(Call::size).sum();
        // Start a new record for a large transaction. Otherwise a leader could make a small event costly to
        // read, by ordering a large forged envelope right after it.
        if length >= SMALL_GROUP || result.output.len() >= GROUP_BYTES {
            self.close();
        }
        self.packed = None;
        self.outcome(count, result);
        self.hold(calls, length);
    }

    fn hold(&mut self, calls: &'a [Call], length: usize) {
        self.calls.push(calls);
        self.bytes += length;
        if self.bytes + self.outcomes.len() >= GROUP_BYTES || length >= SMALL_GROUP {
            self.close();
        }
    }

    fn outcome(&mut self, calls: u32, result: &TransactionResult) {
        self.count += 1;
        let written = (calls, &result.code, result.fuel, &result.output).serialize(&mut self.outcomes);
        debug_assert!(written.is_ok(), "memory accepts every byte");
    }

    /// Writes the record that is being built, unless it is empty.
    pub(crate) fn close(&mut self) {
        if self.count == 0 {
            return;
        }
        let packed = match self.packed.take() {
            Some(packed) => Cow::Borrowed(packed),
            None => Cow::Owned(PackedCalls::pack(&self.calls.concat())),
        };
        let key = transaction_key(self.height, self.first);
        let (count, outcomes) = (self.count, &self.outcomes);
        write_checksummed(TRANSACTIONS, &key, &mut self.record, |record| {
            record.extend_from_slice(&count.to_le_bytes());
            record.extend_from_slice(outcomes);
            let written = packed.serialize(record);
            debug_assert!(written.is_ok(), "memory accepts every byte");
        });
        (self.put)(&key, &self.record);
        self.first += self.count;
        self.count = 0;
        self.outcomes.clear();
        self.calls.clear();
        self.bytes = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::checksum::verify_checksum;
    use crate::disk::columns::parse_transaction_key;
    use e2l_ledger::pack_calls;

    fn calls(number: usize, bytes: usize) -> Vec<Call> {
        let call = |n: usize| Call {
            chaincode: "eventdb".to_owned(),
            function: "createEvent".to_owned(),
            argument: vec![n as u8; bytes],
        };
        (0..number).map(call).collect()
    }

    fn results(number: usize, output: usize) -> Vec<TransactionResult> {
        let result = |n: usize| TransactionResult {
            id: Digest([n as u8; 32]),
            code: ValidationCode::Valid,
            fuel: n as u64,
            output: vec![7; output],
        };
        (0..number).map(result).collect()
    }

    /// First index and transactions of each record that these envelopes become; refused ones have one result.
    fn records(
        envelopes: &[(Vec<Call>, Vec<TransactionResult>, bool)],
    ) -> Vec<(u32, Vec<StoredTransaction>)> {
        let packed: Vec<_> = envelopes.iter().map(|(calls, ..)| pack_calls(calls)).collect();
        let mut found = Vec::new();
        let mut writer = TransactionWriter::new(5, |key, record| {
            let (height, first) = parse_transaction_key(key).unwrap();
            assert_eq!(height, 5);
            let content = verify_checksum(TRANSACTIONS, key, record).unwrap();
            found.push((first, read_transactions(content).unwrap()));
        });
        for ((calls, results, refused), groups) in envelopes.iter().zip(&packed) {
            if *refused {
                writer.refused(calls, &results[0]);
                continue;
            }
            let mut start = 0;
            for group in groups {
                let end = start + group.count as usize;
                writer.group(&calls[start..end], group, &results[start..end]);
                start = end;
            }
        }
        writer.close();
        drop(writer);
        found
    }

    /// All of them, in order, each in the record that its index leads to.
    fn check(envelopes: &[(Vec<Call>, Vec<TransactionResult>, bool)]) -> Vec<usize> {
        let records = records(envelopes);
        let mut index = 0;
        for (first, transactions) in &records {
            assert_eq!(*first as usize, index);
            index += transactions.len();
        }
        let stored = records.iter().flat_map(|(_, transactions)| transactions);
        let expected = envelopes.iter().flat_map(|(calls, results, refused)| {
            let each = if *refused { calls.len().max(1) } else { 1 };
            let chunks: Vec<Vec<Call>> = match calls.is_empty() {
                true => vec![Vec::new()],
                false => calls.chunks(each).map(<[Call]>::to_vec).collect(),
            };
            chunks.into_iter().zip(results)
        });
        let mut count = 0;
        for (stored, (calls, result)) in stored.zip(expected) {
            assert_eq!(stored.calls, calls);
            assert_eq!((stored.fuel, &stored.output), (result.fuel, &result.output));
            count += 1;
        }
        assert_eq!(count, index);
        records
            .iter()
            .map(|(_, transactions)| transactions.len())
            .collect()
    }

    #[test]
    fn a_group_is_a_record() {
        let sizes = check(&[(calls(50, 600), results(50, 0), false)]);
        let groups: Vec<usize> = pack_calls(&calls(50, 600))
            .iter()
            .map(|group| group.count as usize)
            .collect();
        assert_eq!(sizes, groups);
    }

    #[test]
    fn small_envelopes_share_records() {
        let one = (calls(1, 600), results(1, 3), false);
        let sizes = check(&vec![one; 100]);
        assert!(sizes.len() < 8, "{sizes:?}");
    }

    #[test]
    fn a_small_event_shares_no_record_with_a_large_forgery() {
        let event = (calls(1, 600), results(1, 0), false);
        let forgery = (calls(1, 1 << 20), results(1, 40), true);
        assert_eq!(check(&[event, forgery]), [1, 1]);
    }

    #[test]
    fn a_small_call_shares_no_record_with_a_large_call_of_its_group() {
        let group = [calls(2, 600), calls(1, 1 << 20)].concat();
        assert_eq!(check(&[(group, results(3, 0), false)]), [2, 1]);
    }

    #[test]
    fn a_small_call_shares_no_record_with_a_large_output() {
        let returning = |bytes| (calls(1, 600), results(1, bytes), false);
        assert_eq!(check(&[returning(0), returning(1 << 20)]), [1, 1]);
    }

    #[test]
    fn refused_envelopes_have_one_result() {
        let refused = |number| (calls(number, 500), results(1, 40), true);
        let good = (calls(3, 500), results(3, 0), false);
        check(&[
            refused(2),
            good.clone(),
            refused(100),
            refused(0),
            good,
            refused(0),
        ]);
        assert!(check(&vec![refused(0); 1000]).len() > 2, "results count as well");
    }

    #[test]
    fn large_outputs_are_records_of_their_own() {
        let sizes = check(&[(calls(10, 600), results(10, 9000), false)]);
        assert_eq!(sizes, [2; 5]);
    }

    #[test]
    fn what_does_not_fit_together_is_not_read() {
        let [one, two] = [1, 2].map(|number| PackedCalls::pack(&calls(number, 10)));
        let outcome = |calls| Outcome {
            calls,
            code: ValidationCode::Valid,
            fuel: 1,
            output: Vec::new(),
        };
        let read = |outcomes: Vec<Outcome>, packed: &PackedCalls| {
            read_transactions(&borsh::to_vec(&(outcomes, packed)).unwrap())
        };
        assert!(read(vec![outcome(1)], &one).is_ok());
        assert!(read(vec![outcome(1)], &two).is_err());
        assert!(read(vec![outcome(u32::MAX)], &two).is_err());
        assert!(read(Vec::new(), &one).is_err());
    }
}
