//! Ordering, signing and finality, with crashes and slow links.

mod cluster;
mod durability;
mod evidence;
mod signing;
