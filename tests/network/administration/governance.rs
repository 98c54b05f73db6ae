//! Actors change the network together, with the command line, while events flow.

mod compiler_bomb;
mod deception;
mod deployment;
mod engines;
mod limits;
mod policies;
mod random_decisions;
mod refusals;
mod revocation;
mod steps;
mod thieves;
mod unexecuted;
mod upgrades;
