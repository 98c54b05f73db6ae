//! Issuing certificates, and founding a network.
//!
//! An actor's [`Authority`] issues its members' certificates. [`prepare_actor`] generates a founder's keys,
//! and [`Terms`] combines the founders into a genesis. A collector that joins later enrols with a [`Token`].

mod addresses;
mod authority;
mod founding;
mod token;

pub use addresses::addresses_in;
pub use authority::{Authority, Issued, Validity, certificate_pem};
pub use founding::{
    ActorPlan, ChaincodePlan, ENROLMENT_KEY_FILE, Terms, create_network, install_genesis, prepare_actor,
    read_genesis,
};
pub use token::{InvalidToken, Token};
