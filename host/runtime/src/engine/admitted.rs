//! A component that has passed the static checks, and is compiled.

use crate::admission::error::AdmissionError;
use crate::host::linked::Linked;
use crate::host::state::NoState;
use wasmtime::Engine;
use wasmtime::component::Component;

/// A compiled contract. Cheap to clone.
#[derive(Clone)]
pub struct Admitted {
    pub(crate) engine: Engine,
    pub(crate) component: Component,
    migrates: bool,
    prepares: bool,
}

impl Admitted {
    pub(crate) fn new(engine: Engine, component: Component) -> Result<Self, AdmissionError> {
        // Link once now, so that wrong imports or exports are reported here and not at the first call.
        let linked = Linked::<NoState>::new(&engine, &component).map_err(AdmissionError::World)?;
        let (migrates, prepares) = (linked.migrating.is_some(), linked.preparing.is_some());
        Ok(Self {
            engine,
            component,
            migrates,
            prepares,
        })
    }

    /// Returns the bytes of memory that the compiled code and data take.
    pub(crate) fn compiled_bytes(&self) -> usize {
        let image = self.component.image_range();
        image.end.addr() - image.start.addr()
    }

    /// Returns whether the contract exports `migrate`. [`Session::migrate`](crate::Session::migrate) calls
    /// that function when the contract becomes active.
    pub fn migrates(&self) -> bool {
        self.migrates
    }

    /// Returns whether the contract exports `prepare`. [`Session::prepare`](crate::Session::prepare) calls
    /// that function repeatedly before the contract becomes active.
    pub fn prepares(&self) -> bool {
        self.prepares
    }
}
