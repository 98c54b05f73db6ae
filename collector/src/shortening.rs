//! Labels that are longer than a ledger takes. Whoever starts a container sets them, and must not be able to hide it that way: the
//! event is recorded with all that the engine says of it, its labels are shortened, and it says so itself.

use e2l_ledger::attributes::SHORTENED;
use e2l_ledger::event::{Event, EventKind, Resources, is_probe};
use e2l_ledger::swarm::TASKS_ACTION;
use e2l_record::RESERVED;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::OnceLock;

/// Most bytes of attributes that are kept of an event before the network's own limit is looked at: many events may wait in memory.
pub const MOST: usize = 256 << 10;
/// Most attributes that are kept of an event. A short one takes far more memory than its bytes.
const MOST_ATTRIBUTES: usize = 1000;
/// Most bytes of an event that a running container can cause again and again.
const MOST_REPEATED: usize = 4 << 10;
/// Bytes of the lengths around a name and its value.
const AROUND: usize = 8;
/// The longest text that [`Shortened`] makes, bytes.
const WIDEST: usize = 64;
/// Ends a value that was cut.
const ELLIPSIS: &str = "…";
/// Bytes of a value that are always enough for a tariff's selector.
const SELECTOR_BYTES: usize = 1024;
/// Bytes that a throttled event keeps of each of the [`DETAILS`].
const DETAIL_BYTES: usize = 128;
/// Attributes by which tariffs can select in every network.
const SELECTORS: [&str; 4] = [
    "name",
    "image",
    "com.docker.swarm.service.name",
    "com.docker.compose.project",
];
/// Further attributes that say whom an event is about, and what became of it.
const DETAILS: [&str; 10] = [
    "exitCode",
    "signal",
    "execID",
    "execDuration",
    "oldName",
    "namespace",
    "com.docker.swarm.task.id",
    "com.docker.swarm.service.id",
    "com.docker.swarm.node.id",
    "com.docker.compose.service",
];

/// The labels of the genesis, by which tariffs can select. A process serves one network, and every source's parser needs them.
static BILLED_LABELS: OnceLock<BTreeSet<String>> = OnceLock::new();

/// Keeps these labels before all others from now on. Only the first call in a process counts.
pub fn keep_first(labels: &BTreeSet<String>) {
    BILLED_LABELS.get_or_init(|| labels.clone());
}

/// How many attributes were shortened, and how many were left out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Shortened {
    /// Their values were cut.
    pub cut: u64,
    /// They are not there.
    pub left_out: u64,
}

impl Shortened {
    /// Says so among the attributes, unless there is nothing to say. No label can have this name.
    pub fn note(self, attributes: &mut BTreeMap<String, String>) {
        if self != Self::default() {
            attributes.insert(SHORTENED.to_owned(), self.to_string());
        }
    }

    /// Removes the note from the attributes, and returns what it said.
    fn take(attributes: &mut BTreeMap<String, String>) -> Self {
        let text = attributes.remove(SHORTENED).unwrap_or_default();
        let mut numbers = text.split(' ').filter_map(|word| word.parse().ok());
        Self {
            cut: numbers.next().unwrap_or_default(),
            left_out: numbers.next().unwrap_or_default(),
        }
    }

    /// Of attributes that were shortened before: the longest are cut each time.
    fn after(self, before: Self) -> Self {
        Self {
            cut: self.cut.max(before.cut),
            left_out: self.left_out.saturating_add(before.left_out),
        }
    }
}

impl fmt::Display for Shortened {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} shortened, {} left out", self.cut, self.left_out)
    }
}

/// Shortens attributes until they have at most so many bytes: the longest values are cut, and where even the beginnings of all
/// find no room, those with the longest names are left out.
pub fn shorten(attributes: &mut BTreeMap<String, String>, most: usize) -> Shortened {
    let mut shortened = Shortened::default();
    if size(attributes) <= most && attributes.len() <= MOST_ATTRIBUTES {
        return shortened;
    }
    let mut all: Vec<(String, String)> = std::mem::take(attributes).into_iter().collect();
    all.sort_by_cached_key(|(name, value)| rank(name, value));
    let (mut room, mut kept) = (most, Vec::new());
    for (name, value) in all {
        let least = AROUND + name.len() + value.len().min(beginning(&name));
        if least <= room && kept.len() < MOST_ATTRIBUTES {
            room -= least;
            kept.push((name, value));
        } else {
            shortened.left_out += 1;
        }
    }
    // The room that is left is shared. Who needs least comes first, and leaves the rest of its part to the others.
    kept.sort_by_key(|(name, value)| value.len().saturating_sub(beginning(name)));
    let mut waiting = kept.len();
    for (name, mut value) in kept {
        let beginning = beginning(&name).min(value.len());
        let more = (value.len() - beginning).min(room / waiting);
        room -= more;
        waiting -= 1;
        shortened.cut += u64::from(cut(&mut value, beginning + more));
        attributes.insert(name, value);
    }
    shortened
}

/// Shortens what others have put on an event until its encoding has at most so many bytes. `false`: even without all of that it has
/// more.
pub fn fit(event: &mut Event, most: usize) -> bool {
    if encoded_len(event) <= most {
        return true;
    }
    let before = Shortened::take(&mut event.attributes);
    let all = std::mem::take(&mut event.attributes).into_iter();
    let (own, mut others): (BTreeMap<_, _>, BTreeMap<_, _>) =
        all.partition(|(name, _)| name.starts_with(RESERVED));
    event.attributes = own;
    let others_begin = encoded_len(event) + AROUND + SHORTENED.len() + WIDEST;
    let shortened = shorten(&mut others, most.saturating_sub(others_begin));
    event.attributes.extend(others);
    shortened.after(before).note(&mut event.attributes);
    // Readers would take the tasks that were cut off for forgeries.
    if event.kind == EventKind::Collector && event.action == TASKS_ACTION {
        event.attributes.remove("whole");
    }
    encoded_len(event) <= most
}

/// Shortens the labels of a health check, an `exec` or an `oom`. The engine repeats all labels in each of them, so one container could
/// use up its actor's quota. Call this only if an earlier event has recorded the container with its labels.
pub fn fit_repeated(event: &mut Event) {
    if is_probe(&event.action) || event.action == "oom" {
        fit(event, MOST_REPEATED);
    }
}

/// Keeps the attributes that tariffs and searches need, among them the `indexed` labels. All other labels share `room` bytes.
pub fn keep_billed_labels(event: &mut Event, indexed: &BTreeSet<String>, room: usize) {
    let before = Shortened::take(&mut event.attributes);
    let (mut others, mut cuts) = (BTreeMap::new(), 0);
    for (name, mut value) in std::mem::take(&mut event.attributes) {
        let most = match name.as_str() {
            name if name.starts_with(RESERVED) => usize::MAX,
            name if SELECTORS.contains(&name) || indexed.contains(name) => SELECTOR_BYTES,
            name if DETAILS.contains(&name) => DETAIL_BYTES,
            _ => {
                others.insert(name, value);
                continue;
            }
        };
        cuts += u64::from(cut(&mut value, most));
        event.attributes.insert(name, value);
    }
    let mut shortened = shorten(&mut others, room);
    shortened.cut += cuts;
    event.attributes.extend(others);
    shortened.after(before).note(&mut event.attributes);
}

/// Bytes of an event's encoding.
pub fn encoded_len(event: &Event) -> usize {
    let text = |text: &str| 4 + text.len();
    let facts = event.facts.as_ref().map_or(0, |facts| {
        let digest = facts.image_digest.as_deref().map_or(0, text);
        let numbers = [facts.started_nano, facts.finished_nano, facts.exit_code];
        let resources = facts.resources.as_ref().map_or(0, resources_len);
        let bytes = 8 * numbers.iter().flatten().count() + usize::from(facts.oom_killed.is_some());
        6 + digest + bytes + resources
    });
    let texts = text(&event.action) + text(&event.actor_id) + text(&event.scope);
    // Version and kind; how many attributes; four numbers; observation; whether there are facts.
    2 + 4 + 4 * 8 + 1 + 1 + texts + size(&event.attributes) + facts
}

fn resources_len(resources: &Resources) -> usize {
    let numbers = [
        resources.nano_cpus,
        resources.cpu_quota,
        resources.cpu_period,
        resources.cpu_shares,
        resources.memory,
        resources.memory_reservation,
    ];
    let cpus = resources.cpuset_cpus.as_ref().map_or(0, |cpus| 4 + cpus.len());
    7 + cpus + 8 * numbers.iter().flatten().count()
}

/// Bytes of attributes in an event's encoding.
pub fn size(attributes: &BTreeMap<String, String>) -> usize {
    let sizes = attributes
        .iter()
        .map(|(name, value)| AROUND + name.len() + value.len());
    sizes.sum()
}

/// Whether an attribute says whom an event is about, what became of it, or who pays for it.
pub fn is_kept_first(name: &str) -> bool {
    SELECTORS.contains(&name)
        || DETAILS.contains(&name)
        || BILLED_LABELS.get().is_some_and(|labels| labels.contains(name))
}

/// The order in which attributes get room. A workload can set most of the preferred names, so short values come first among those.
fn rank(name: &str, value: &str) -> (u8, usize) {
    match name {
        "name" | "image" => (0, name.len()),
        _ if is_kept_first(name) => (1, value.len()),
        _ => (2, name.len()),
    }
}

/// So much of a value is kept if there is room for it at all, bytes.
fn beginning(name: &str) -> usize {
    if is_kept_first(name) { SELECTOR_BYTES } else { 64 }
}

/// Whether it had to.
fn cut(value: &mut String, most: usize) -> bool {
    if value.len() <= most {
        return false;
    }
    let mut end = most.saturating_sub(ELLIPSIS.len());
    while !value.is_char_boundary(end) {
        end -= 1;
    }
    value.truncate(end);
    value.push_str(ELLIPSIS);
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::event::Facts;

    fn event(labels: impl IntoIterator<Item = (String, String)>) -> Event {
        let own = [
            ("name", "web"),
            ("image", "busybox"),
            ("event2ledger.conflict", "a"),
        ];
        let own = own.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let mut event = crate::statement::statement("c1", "die", [], 7);
        event.attributes = own.into_iter().chain(labels).collect();
        event.facts = Some(Facts {
            exit_code: Some(137),
            ..Facts::default()
        });
        event
    }

    #[test]
    fn the_length_is_that_of_the_encoding() {
        let mut event = event([("ü".to_owned(), "☃".to_owned())]);
        assert_eq!(encoded_len(&event), event.encode().len());
        event.facts = Some(Facts {
            image_digest: Some("sha256:1".to_owned()),
            started_nano: Some(1),
            finished_nano: None,
            exit_code: Some(-1),
            oom_killed: Some(false),
            resources: Some(Resources {
                cpu_shares: Some(512),
                cpuset_cpus: Some("0-1".to_owned()),
                ..Resources::default()
            }),
        });
        assert_eq!(encoded_len(&event), event.encode().len());
        event.facts = None;
        assert_eq!(encoded_len(&event), event.encode().len());
    }

    #[test]
    fn a_shortened_list_of_tasks_does_not_claim_to_be_whole() {
        let attributes = [("whole", "true".to_owned()), ("tasks", "t@n@1@c ".repeat(1000))];
        let mut tasks = crate::statement::statement("s1", TASKS_ACTION, attributes, 7);
        assert!(fit(&mut tasks, 4096));
        assert!(!tasks.attributes.contains_key("whole"));
    }

    #[test]
    fn six_long_labels_hide_nothing() {
        let label = |number: u8| (format!("l{number}"), "ü".repeat(25_000));
        let mut found = event(
            (0..6)
                .map(label)
                .chain([("short".to_owned(), "stays".to_owned())]),
        );
        let most = 262_144;
        assert!(fit(&mut found, most));
        let size = found.encode().len();
        assert!(size <= most && size > most - 100, "{size}");
        let attribute = |name: &str| found.attributes[name].as_str();
        assert_eq!((attribute("name"), attribute("image")), ("web", "busybox"));
        assert_eq!(
            (attribute("short"), attribute("event2ledger.conflict")),
            ("stays", "a")
        );
        assert_eq!(attribute(SHORTENED), "6 shortened, 0 left out");
        assert!(attribute("l5").starts_with("üüü") && attribute("l5").ends_with("ü…"));
        assert_eq!(found.facts.as_ref().unwrap().exit_code, Some(137));
        let unchanged = found.clone();
        assert!(fit(&mut found, most));
        assert_eq!(found, unchanged);
    }

    #[test]
    fn neither_many_labels_nor_long_names_hide_anything() {
        let many = (0..10_000).map(|number| (format!("label {number}"), "x".repeat(number % 200)));
        let mut found = event(many.chain([("n".repeat(500_000), String::new())]));
        for (most, least_left) in [(262_144, 998), (10_000, 100), (400, 0)] {
            assert!(fit(&mut found, most), "{most}");
            assert!(found.encode().len() <= most);
            let left = found.attributes.len() as u64 - 4;
            let shortened = Shortened::take(&mut found.attributes.clone());
            assert_eq!(shortened.left_out + left, 10_001, "all are accounted for");
            assert!((least_left..1000).contains(&left), "{left}");
            assert_eq!(found.attributes["image"], "busybox");
        }
        assert!(!fit(&mut found, 50), "without any of them it is too long");
    }
}
