//! Names of the form `ACTOR` or `ACTOR/NAME`, as users give them for collectors.

/// The actor in `ACTOR` or `ACTOR/NAME`.
pub fn actor_of(member: &str) -> &str {
    member.split_once('/').map_or(member, |(actor, _)| actor)
}
