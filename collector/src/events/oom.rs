//! Tells whether an out-of-memory kill ended a container, or only one of its child processes.

use e2l_ledger::attributes::OOM;
use e2l_ledger::event::Event;

/// Exit code of a container whose main process was killed by SIGKILL, or exited with the status of a child
/// that was.
const KILLED: i64 = 137;

/// Corrects an event's `oom_killed` fact. Container engines set that flag when the kernel kills any process
/// of the container, not just the main one. So the flag stays set only if the exit code shows a kill.
/// Otherwise the kill is reported in an attribute.
pub fn judge(event: &mut Event) {
    let Some(facts) = &mut event.facts else { return };
    if facts.oom_killed != Some(true) || facts.exit_code == Some(KILLED) {
        return;
    }
    // Without an exit code, the cause of the container's end is unknown.
    facts.oom_killed = facts.exit_code.map(|_| false);
    let what = match facts.exit_code {
        Some(_) => "another process of the container was killed for lack of memory",
        None => "a process of the container was killed for lack of memory",
    };
    event.attributes.insert(OOM.to_owned(), what.to_owned());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::own_event;
    use e2l_ledger::event::Facts;

    #[test]
    fn a_container_that_ended_by_itself_was_not_killed() {
        let judged = |exit_code, oom_killed| {
            let mut event = own_event("c1", "die", crate::events::labels::Labels::new(), 7);
            event.facts = Some(Facts {
                exit_code,
                oom_killed,
                ..Facts::default()
            });
            judge(&mut event);
            (
                event.facts.unwrap().oom_killed,
                event.attributes.contains_key(OOM),
            )
        };
        assert_eq!(judged(Some(137), Some(true)), (Some(true), false));
        assert_eq!(judged(Some(0), Some(true)), (Some(false), true));
        assert_eq!(judged(Some(143), Some(true)), (Some(false), true));
        assert_eq!(judged(None, Some(true)), (None, true));
        assert_eq!(judged(Some(137), Some(false)), (Some(false), false));
        assert_eq!(judged(Some(0), None), (None, false));
    }
}
