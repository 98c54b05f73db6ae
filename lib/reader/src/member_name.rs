//! Names of the form `ACTOR` or `ACTOR/NAME`, as users give them for collectors.

/// The actor in `ACTOR` or `ACTOR/NAME`.
pub fn actor_of(member: &str) -> &str {
    member.split_once('/').map_or(member, |(actor, _)| actor)
}

/// Whether a recorder is the wanted collector, or belongs to the wanted actor. Both are `ACTOR` or `ACTOR/NAME`: a service is recorded
/// by an actor, whose collectors all speak for it.
pub fn is_by(wanted: &str, recorder: &str) -> bool {
    wanted == recorder || actor_of(wanted) == recorder || wanted == actor_of(recorder)
}
