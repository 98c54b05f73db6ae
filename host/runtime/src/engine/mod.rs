//! Compiles and runs contracts.
//!
//! A [`Runtime`](runtime::Runtime) compiles a component into an [`Admitted`](admitted::Admitted) contract,
//! whose calls run in a [`Session`](session::Session). An unapproved component is first test-compiled in a
//! child process: see [`trial`].

pub(crate) mod admitted;
pub(crate) mod cached;
pub(crate) mod description;
pub(crate) mod runtime;
pub(crate) mod session;
pub(crate) mod trial;
