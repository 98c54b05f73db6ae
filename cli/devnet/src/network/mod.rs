//! A running network: `local` owns its daemons, `status` polls its peers, and `supervisor` restarts daemons that exit.

pub(crate) mod local;
pub(crate) mod status;
pub(crate) mod supervisor;
