//! Links a component with the host functions.

use crate::host::bindings::migrating::MigratingContractPre;
use crate::host::bindings::preparing::PreparingContractPre;
use crate::host::bindings::{Contract, ContractPre};
use crate::host::functions::HostData;
use crate::host::state::HostState;
use wasmtime::Engine;
use wasmtime::component::{Component, HasSelf, Linker};

/// A linked component, ready to be instantiated as a plain, a migrating or a preparing contract.
pub(crate) struct Linked<S: HostState> {
    pub contract: ContractPre<HostData<S>>,
    /// Present if the component exports `migrate`.
    pub migrating: Option<MigratingContractPre<HostData<S>>>,
    /// Present if the component exports `prepare`.
    pub preparing: Option<PreparingContractPre<HostData<S>>>,
}

impl<S: HostState> Linked<S> {
    /// Links a component. Fails with wasmtime's message if an export of a contract is missing, or if
    /// `migrate` or `prepare` has the wrong type.
    pub fn new(engine: &Engine, component: &Component) -> Result<Self, String> {
        let text = |error: wasmtime::Error| format!("{error:#}");
        let mut linker = Linker::new(engine);
        Contract::add_to_linker::<_, HasSelf<HostData<S>>>(&mut linker, |data| data).map_err(text)?;
        let linked = linker.instantiate_pre(component).map_err(text)?;
        let contract = ContractPre::new(linked.clone()).map_err(text)?;
        let exports = |name| component.get_export_index(None, name).is_some();
        let migrating = exports("migrate").then(|| MigratingContractPre::new(linked.clone()));
        let preparing = exports("prepare").then(|| PreparingContractPre::new(linked));
        Ok(Self {
            contract,
            migrating: migrating.transpose().map_err(text)?,
            preparing: preparing.transpose().map_err(text)?,
        })
    }
}
