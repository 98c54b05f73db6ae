//! A component that passed admission.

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
        // Link once now, so that a wrong world is reported here and not at the first call.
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

    /// Returns whether the contract exports `migrate`, which [`Session::migrate`](crate::Session::migrate)
    /// calls when it becomes active.
    pub fn migrates(&self) -> bool {
        self.migrates
    }

    /// Returns whether the contract exports `prepare`, which [`Session::prepare`](crate::Session::prepare)
    /// calls repeatedly before it becomes active.
    pub fn prepares(&self) -> bool {
        self.prepares
    }
}
