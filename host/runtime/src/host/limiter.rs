//! Limits a contract's memories and tables. Growth beyond the limit ends the call, and whether growth
//! succeeds never depends on the machine.

use crate::host::functions::{HostData, HostFault, stop};
use crate::host::outcome::Failure;
use crate::host::state::{HostError, HostState};
use wasmtime::{Error, ResourceLimiter, Result};

/// Most elements of all tables of an instance.
const MAX_TABLE_ELEMENTS: usize = 100_000;
/// wasmtime's error text when a memory would grow beyond what its type can address. Only in this case does
/// wasmtime refuse growth without asking the limiter first.
const BEYOND_TYPE: &str = "memory growth exceeds memory type's limits";

impl<S: HostState> HostData<S> {
    fn out_of_memory<T>(&self) -> Result<T> {
        let detail = format!("more than {} bytes of memory", self.limits.memory_bytes);
        stop(Failure::OutOfMemory, detail)
    }
}

impl<S: HostState> ResourceLimiter for HostData<S> {
    fn memory_growing(&mut self, current: usize, desired: usize, maximum: Option<usize>) -> Result<bool> {
        let memory = self.memory.saturating_add(desired.saturating_sub(current));
        if memory > self.limits.memory_bytes {
            return self.out_of_memory();
        }
        if maximum.is_some_and(|maximum| desired > maximum) {
            return Ok(false);
        }
        self.memory = memory;
        Ok(true)
    }

    /// If growth within the limit fails, this machine is short of memory, and the call ends with a host
    /// error. The contract must not see the failure, because the same growth succeeds on other peers.
    fn memory_grow_failed(&mut self, error: Error) -> Result<()> {
        if error.to_string() == BEYOND_TYPE {
            return self.out_of_memory();
        }
        let error = format!("this machine has no memory for the contract: {error:#}");
        Err(Error::new(HostFault(HostError(error.into()))))
    }

    fn table_growing(&mut self, current: usize, desired: usize, maximum: Option<usize>) -> Result<bool> {
        let elements = self
            .table_elements
            .saturating_add(desired.saturating_sub(current));
        if elements > MAX_TABLE_ELEMENTS {
            let detail = format!("more than {MAX_TABLE_ELEMENTS} elements in tables");
            return stop(Failure::OutOfMemory, detail);
        }
        if maximum.is_some_and(|maximum| desired > maximum) {
            return Ok(false);
        }
        self.table_elements = elements;
        Ok(true)
    }
}
