//! Matches events against an [`EventFilter`].

use e2l_ledger::Member;
use e2l_ledger::attributes::is_doubtful;
use e2l_ledger::event::labels::{Placement, SWARM_NODE_ID, SWARM_SERVICE_ID, answers_to};
use e2l_ledger::event::report::Gap;
use e2l_ledger::event::{Event, EventKind, Observation, Subject};
use e2l_transport::wire::EventFilter;
use e2l_usage::is_image;

/// Returns whether an event matches every field that is set in the filter.
pub(crate) fn passes(filter: &EventFilter, event: &Event, sender: &Member) -> bool {
    let attribute = |name: &str| {
        let value = event.attributes.get(name).map(String::as_str);
        value.filter(|_| !is_doubtful(&event.attributes, name))
    };
    let unset_or = |wanted: &str, matches: &dyn Fn(&str) -> bool| wanted.is_empty() || matches(wanted);
    let (container, service) = wanted_objects(filter);
    unset_or(&filter.r#type, &|wanted| event.kind.as_str() == wanted)
        && unset_or(&filter.action, &|wanted| action_matches(&event.action, wanted))
        && container.is_none_or(|wanted| event.kind == EventKind::Container && wanted.is_about(event))
        && service.is_none_or(|wanted| match event.kind {
            EventKind::Service => wanted.is_about(event),
            _ => {
                Placement::of(attribute).is_service(wanted.text) && wanted.has_name(wanted.text)
                    || attribute(SWARM_SERVICE_ID).is_some_and(|id| wanted.has_id(id))
            }
        })
        && unset_or(&filter.project, &|wanted| {
            Placement::of(attribute).project == Some(wanted)
        })
        && unset_or(&filter.image, &|wanted| {
            attribute("image").is_some_and(|image| is_image(image, wanted))
        })
        && unset_or(&filter.node, &|wanted| {
            attribute(SWARM_NODE_ID).is_some_and(|id| is_node(id, wanted)) || sender.name == wanted
        })
        && unset_or(&filter.collector, &|wanted| {
            sender.name == wanted || wanted.split_once('/') == Some((&sender.actor, &sender.name))
        })
        && (filter.since_nano == 0 || event.time_nano >= filter.since_nano)
        && (filter.until_nano == 0 || event.time_nano <= filter.until_nano)
}

/// Returns whether an event is a gap during which events that match the filter may be missing.
pub fn says_gap(filter: &EventFilter, event: &Event, sender: &Member) -> bool {
    if event.observation != Observation::Gap || filter.r#type == EventKind::Collector.as_str() {
        return false;
    }
    let gap = Gap::from_attributes(&event.attributes);
    // A gap without bounds covers only its own timestamp.
    let (from, to) = (
        gap.from.unwrap_or(event.time_nano),
        gap.to.unwrap_or(event.time_nano),
    );
    // A gap's subject is one container, one service, or the collector. A gap of the collector affects all of
    // its containers.
    let of_all = matches!(Subject::of(&event.actor_id), Some(Subject::Collector { .. }));
    let of = |wanted: Option<Reference<'_>>| of_all || wanted.is_none_or(|wanted| wanted.is_about(event));
    let (container, service) = wanted_objects(filter);
    let by_collector = EventFilter {
        collector: filter.collector.clone(),
        ..EventFilter::default()
    };
    passes(&by_collector, event, sender)
        && of(container)
        && of(service)
        && (filter.since_nano == 0 || to >= filter.since_nano)
        && (filter.until_nano == 0 || from <= filter.until_nano)
}

/// Returns whether `wanted` equals the Swarm node id `id`, or is a prefix of it. If `wanted` is as long as a
/// complete id, it must match exactly, because a forged longer id could begin with it.
fn is_node(id: &str, wanted: &str) -> bool {
    const WHOLE_ID: usize = 25;
    // Text that cannot be an id prefix is a collector's name. A forged node id that begins with that name
    // must not match.
    let may_be_start = wanted.len() < WHOLE_ID && wanted.bytes().all(|byte| byte.is_ascii_alphanumeric());
    id == wanted || (may_be_start && id.starts_with(wanted))
}

/// `exec_create` matches `exec_create: ...`, `health_status` matches `health_status: healthy`.
fn action_matches(action: &str, wanted: &str) -> bool {
    action == wanted
        || action
            .strip_prefix(wanted)
            .is_some_and(|rest| rest.starts_with(':'))
}

/// Returns the container and the service that a filter selects.
fn wanted_objects(filter: &EventFilter) -> (Option<Reference<'_>>, Option<Reference<'_>>) {
    (
        Reference::of(&filter.container, &filter.container_ids),
        Reference::of(&filter.service, &filter.service_ids),
    )
}

/// A user's reference to a container or service: a name or an id prefix. If the caller has resolved it to
/// complete `ids` (sorted), those replace prefix matching.
#[derive(Clone, Copy)]
struct Reference<'a> {
    text: &'a str,
    ids: &'a [String],
}

impl<'a> Reference<'a> {
    /// Returns `None` if the text is empty.
    fn of(text: &'a str, ids: &'a [String]) -> Option<Self> {
        (!text.is_empty()).then_some(Self { text, ids })
    }

    fn is_about(self, event: &Event) -> bool {
        let attribute = |name: &str| event.attributes.get(name).map(String::as_str);
        // A rename event matches both the new and the old name. Container engines put a slash before the old
        // name.
        let old = attribute("oldName").filter(|_| event.action == "rename");
        let mut names = attribute("name")
            .into_iter()
            .chain(old.map(|name| name.trim_start_matches('/')));
        self.has_id(&event.actor_id) || names.any(|name| self.has_name(name))
    }

    fn has_id(self, id: &str) -> bool {
        match self.ids {
            [] => id.starts_with(self.text),
            ids => ids.binary_search_by(|known| known.as_str().cmp(id)).is_ok(),
        }
    }

    /// Returns whether `name` matches this reference. A name that equals one of the resolved ids never
    /// matches, so a container or service cannot impersonate another by taking that id as its name.
    fn has_name(self, name: &str) -> bool {
        answers_to(name, self.text) && (self.ids.is_empty() || !self.has_id(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::event::Facts;

    fn event(kind: EventKind, action: &str, id: &str, attributes: &[(&str, &str)]) -> Event {
        let attributes = attributes.iter();
        Event {
            kind,
            action: action.to_owned(),
            actor_id: id.to_owned(),
            attributes: attributes
                .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
                .collect(),
            scope: "local".to_owned(),
            time: 0,
            time_nano: 50,
            received_nano: 50,
            sequence: 1,
            observation: Observation::Observed,
            facts: None::<Facts>,
        }
    }

    #[test]
    fn a_whole_node_id_is_not_the_start_of_another() {
        let whole = "n".repeat(25);
        assert!(is_node(&whole, &whole) && is_node(&whole, "nnn"));
        assert!(!is_node(&format!("{whole}x"), &whole));
    }

    #[test]
    fn whoever_knows_the_ids_is_shown_no_other_that_begins_so() {
        let sender: Member = "provider/collector/c1".parse().unwrap();
        let [db, api] = ["778b", "db18"].map(|start| format!("{start}{}", "0".repeat(60)));
        let of = |id: &str, name: &str| event(EventKind::Container, "start", id, &[("name", name)]);
        let shows = |ids: &[&String], text: &str, event: &Event| {
            let filter = EventFilter {
                container: text.to_owned(),
                container_ids: ids.iter().map(|id| (*id).clone()).collect(),
                ..EventFilter::default()
            };
            passes(&filter, event, &sender)
        };
        assert!(
            shows(&[], "db", &of(&api, "api")),
            "the start of an id, as far as is known"
        );
        assert!(!shows(&[&db], "db", &of(&api, "api")));
        assert!(shows(&[&db], "db", &of(&db, "db")) && shows(&[&db], "db", &of(&db, "")));
        assert!(
            shows(&[&db], "db", &of(&api, "db")),
            "a new one that got the name"
        );
        assert!(!shows(&[&db], &db, &of(&api, &db)), "a name that is another's id");
        let renamed = [("name", "db-old"), ("oldName", "/db")];
        let renamed = event(EventKind::Container, "rename", &api, &renamed);
        assert!(shows(&[&db], "db", &renamed) && shows(&[&db], "db-old", &renamed));
        // Of other events it is a label, which anybody can write.
        let labelled = event(EventKind::Container, "start", &api, &[("oldName", "/db")]);
        assert!(!shows(&[&db], "db", &labelled));
    }

    #[test]
    fn a_service_has_the_events_of_its_containers() {
        let sender: Member = "provider/collector/c1".parse().unwrap();
        let [id, other] = ["db1", "db2"].map(|start| format!("{start}{}", "x".repeat(22)));
        let filter = EventFilter {
            service: "db".to_owned(),
            service_ids: vec![id.clone()],
            ..EventFilter::default()
        };
        let of = |label: &str, value: &str| {
            let task = event(EventKind::Container, "start", "a1", &[(label, value)]);
            passes(&filter, &task, &sender)
        };
        assert!(of("com.docker.swarm.service.name", "db") && of("com.docker.swarm.service.id", &id));
        assert!(!of("com.docker.swarm.service.id", &other) && !of("com.docker.swarm.service.name", "db2"));
        assert!(passes(
            &filter,
            &event(EventKind::Service, "update", &id, &[]),
            &sender
        ));
        assert!(!passes(
            &filter,
            &event(EventKind::Service, "update", &other, &[]),
            &sender
        ));
    }

    #[test]
    fn a_gap_counts_for_those_whose_events_may_be_missing() {
        let sender: Member = "provider/collector/c1".parse().unwrap();
        let gap = |id: &str, bounds: &[(&str, &str)]| Event {
            observation: Observation::Gap,
            ..event(EventKind::Collector, "gap", id, bounds)
        };
        let host = gap("provider/collector/c1", &[("from", "20"), ("to", "50")]);
        let container = gap("abc", &[]);
        let of_container = |id: &str| EventFilter {
            container: id.to_owned(),
            ..EventFilter::default()
        };
        let all = EventFilter::default();
        assert!(says_gap(&all, &host, &sender) && says_gap(&all, &container, &sender));
        assert!(says_gap(&of_container("ab"), &host, &sender));
        assert!(says_gap(&of_container("ab"), &container, &sender));
        assert!(!says_gap(&of_container("x"), &container, &sender));
        let between = |since_nano, until_nano| EventFilter {
            since_nano,
            until_nano,
            ..EventFilter::default()
        };
        assert!(says_gap(&between(40, 45), &host, &sender));
        assert!(!says_gap(&between(51, 0), &host, &sender));
        assert!(!says_gap(&between(0, 19), &host, &sender));
        let elsewhere = EventFilter {
            collector: "provider/c2".to_owned(),
            ..EventFilter::default()
        };
        assert!(!says_gap(&elsewhere, &host, &sender));
        let heartbeat = Event {
            observation: Observation::Observed,
            ..host
        };
        assert!(!says_gap(&all, &heartbeat, &sender));
    }
}
