//! A Swarm of one manager and two workers, real engines all: a service is created, scaled, updated and removed,
//! and what each engine emitted is on all three ledgers once, in that engine's order, as independent recordings
//! have it; what no collector read is inferred. Needs root; see `Swarm`.

mod check;
mod claims;
mod fixture;
mod life;
mod managers;
mod missed;
