//! Names of the form `ACTOR` or `ACTOR/NAME`, as users give them for collectors.

/// Returns the actor in `ACTOR` or `ACTOR/NAME`.
pub fn actor_of(member: &str) -> &str {
    member.split_once('/').map_or(member, |(actor, _)| actor)
}

/// Returns whether `recorder` matches `wanted`. Each is `ACTOR` or `ACTOR/NAME`. A plain `ACTOR` on either
/// side matches all of that actor's collectors. `recorder` can be a plain actor because a service's history
/// belongs to a whole actor.
pub fn is_by(wanted: &str, recorder: &str) -> bool {
    wanted == recorder || actor_of(wanted) == recorder || wanted == actor_of(recorder)
}

/// Returns whether `wanted`, which is `ACTOR` or `ACTOR/NAME`, matches the member with this actor and name.
pub fn is_sender(wanted: &str, actor: &str, name: &str) -> bool {
    wanted == actor || wanted.split_once('/') == Some((actor, name))
}
