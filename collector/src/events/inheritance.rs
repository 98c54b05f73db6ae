//! Tells a container's own labels from those that it has inherited from its image. Whoever builds an image must
//! decide neither who pays, nor that nobody does.
//!
//! Container engines merge the two, so a label that equals the image's may be either. It is the container's own if
//! Compose or Swarm must have set it. Otherwise it is *doubtful*: it is recorded and marked, and selects nothing.

use super::labels::{COMPOSE_IMAGE, CONFIG_HASH, Labels, count_left_out, is_chosen, wanted_rank};
use e2l_ledger::Domain;
use e2l_ledger::attributes::{IMAGE_LABELS, UNREAD, is_doubtful, is_image_unread};
use e2l_ledger::event::labels::{
    COMPOSE_PROJECT, COMPOSE_SERVICE, STACK, SWARM_SERVICE, SWARM_TASK_ID, is_always_recorded, is_label,
};
use std::collections::HashSet;

/// Most doubtful labels of an event. With more, an image could crowd out the container's own.
const MOST_DOUBTFUL: usize = 8;

/// The digest of a label together with the settings of a Compose service that sets it.
pub type Precedent = [u8; 32];

/// Marks or drops the labels that may be inherited from an image with the labels `of_image`.
///
/// `precedents` are the labels that Compose is known to set: those that an earlier container with the same settings had,
/// and its image had not. Returns the new ones.
pub fn mark_inherited(
    attributes: &mut Labels,
    of_image: &Labels,
    precedents: &HashSet<Precedent>,
) -> Vec<Precedent> {
    let is_own = |name: &str| {
        attributes
            .get(name)
            .is_some_and(|value| of_image.get(name) != Some(value))
    };
    // `docker commit` copies all of a container's labels into the image, but that has an id of its own.
    let is_of_compose = is_own(CONFIG_HASH) || is_own(COMPOSE_IMAGE);
    let settings = attributes.get(CONFIG_HASH).filter(|_| is_of_compose);
    let precedent = |name: &str| {
        let label = borsh::to_vec(&(settings?, name, attributes.get(name)?)).ok()?;
        Some(*Domain::Value.hash(&label).as_bytes())
    };
    // Swarm sets its own labels on every task, but sets the stack label only if the service belongs to a stack.
    let is_task = is_own(SWARM_TASK_ID);
    let names = attributes.get(STACK).zip(attributes.get(SWARM_SERVICE));
    let is_of_stack =
        is_task && names.is_some_and(|(stack, service)| service.starts_with(&format!("{stack}_")));
    let is_set = |name: &str| {
        is_own(name)
            || matches!(name, "name" | "image")
            || is_of_compose && name.starts_with("com.docker.compose.")
            || is_task && name.starts_with("com.docker.swarm.")
            || is_of_stack && name == STACK
            || precedent(name).is_some_and(|label| precedents.contains(&label))
    };
    let chosen = attributes
        .keys()
        .filter(|name| settings.is_some() && is_own(name) && is_label(name) && is_chosen(name));
    let new = Vec::from_iter(
        chosen
            .filter_map(|name| precedent(name))
            .filter(|label| !precedents.contains(label)),
    );
    let mut inherited = Vec::from_iter(attributes.keys().filter(|name| !is_set(name)).cloned());
    inherited.sort_by_cached_key(|name| (!could_select(name), wanted_rank(name)));
    let doubtful = inherited
        .iter()
        .take(MOST_DOUBTFUL)
        .filter(|name| could_select(name))
        .count();
    let dropped = inherited.split_off(doubtful);
    for name in &dropped {
        attributes.remove(name);
    }
    count_left_out(attributes, dropped.len() as u64);
    if !inherited.is_empty() {
        attributes.insert(IMAGE_LABELS.to_owned(), inherited.join(" "));
    }
    new
}

/// Returns whether a doubtful label is worth recording. Those of Swarm and Kubernetes are not: they would take
/// precedence over a Compose project in the ledger's lists.
fn could_select(name: &str) -> bool {
    let can_be_listed = !name.contains(' ') && name != UNREAD;
    matches!(name, COMPOSE_PROJECT | COMPOSE_SERVICE)
        || can_be_listed && !is_always_recorded(name) && is_chosen(name)
}

/// Gives a container the labels of its pod, unless it has such a label of its own.
pub fn add_pod_labels(attributes: &mut Labels, of_pod: &Labels) {
    let is_lacking =
        |name: &str| is_label(name) && (!attributes.contains_key(name) || is_doubtful(attributes, name));
    let added = Labels::from_iter(
        of_pod
            .iter()
            .filter(|(name, _)| is_lacking(name))
            .map(|(name, value)| (name.clone(), value.clone())),
    );
    retain_doubtful(attributes, |_, name| !added.contains_key(name));
    attributes.extend(added);
}

/// Shortens an event's list of doubtful labels to those that `keep` accepts.
pub fn retain_doubtful(attributes: &mut Labels, keep: impl Fn(&Labels, &str) -> bool) {
    let Some(keys) = attributes
        .get(IMAGE_LABELS)
        .filter(|_| !is_image_unread(attributes))
    else {
        return;
    };
    let kept = Vec::from_iter(keys.split(' ').filter(|name| keep(attributes, name))).join(" ");
    attributes.insert(IMAGE_LABELS.to_owned(), kept);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::labels::want;
    use e2l_ledger::attributes::LABELS_LEFT_OUT;

    fn labels(pairs: &[(&str, &str)]) -> Labels {
        pairs
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect()
    }

    fn marked(
        container: &[(&str, &str)],
        image: &[(&str, &str)],
        precedents: &mut HashSet<Precedent>,
    ) -> Labels {
        want(["customer".to_owned()]);
        let mut attributes = labels(&[image, container].concat());
        let new = mark_inherited(&mut attributes, &labels(image), precedents);
        precedents.extend(new);
        attributes
    }

    /// The keys that count of a container's labels.
    fn own(container: &[(&str, &str)], image: &[(&str, &str)]) -> Vec<String> {
        let attributes = marked(container, image, &mut HashSet::new());
        let counts = |name: &&String| {
            ![LABELS_LEFT_OUT, IMAGE_LABELS].contains(&name.as_str()) && !is_doubtful(&attributes, name)
        };
        attributes.keys().filter(counts).cloned().collect()
    }

    #[test]
    fn a_label_that_equals_the_images_is_doubtful() {
        let image = [
            ("customer", "victim"),
            ("name", "web"),
            ("team", "a"),
            ("vendor", "x"),
        ];
        assert_eq!(own(&[("team", "b")], &image), ["name", "team"]);
        assert_eq!(marked(&[], &image, &mut HashSet::new())[IMAGE_LABELS], "customer");
    }

    #[test]
    fn composes_labels_count_only_on_a_container_of_compose() {
        let built = [(COMPOSE_PROJECT, "shop"), (COMPOSE_SERVICE, "db")];
        assert!(own(&[], &built).is_empty());
        assert_eq!(
            own(&[(CONFIG_HASH, "1")], &built),
            [CONFIG_HASH, COMPOSE_PROJECT, COMPOSE_SERVICE]
        );
        let committed = [built[0], (CONFIG_HASH, "1"), (COMPOSE_IMAGE, "old")];
        assert!(own(&[], &committed).is_empty());
        assert_eq!(
            own(&[(COMPOSE_IMAGE, "new")], &committed),
            [CONFIG_HASH, COMPOSE_IMAGE, COMPOSE_PROJECT]
        );
    }

    #[test]
    fn a_label_counts_that_the_same_settings_have_set_before() {
        let mut precedents = HashSet::new();
        marked(&[(CONFIG_HASH, "1"), ("customer", "acme")], &[], &mut precedents);
        for (settings, customer, counts) in
            [("1", "acme", true), ("2", "acme", false), ("1", "victim", false)]
        {
            let image = [(CONFIG_HASH, settings), ("customer", customer)];
            let attributes = marked(&[(COMPOSE_IMAGE, "new")], &image, &mut precedents);
            assert_eq!(is_doubtful(&attributes, "customer"), !counts, "{attributes:?}");
            assert!(
                is_doubtful(&marked(&[], &image, &mut precedents), "customer"),
                "started by hand"
            );
        }
    }

    #[test]
    fn an_image_neither_puts_a_task_into_a_stack_nor_takes_it_out() {
        let (image, task) = (
            [(STACK, "beta"), (SWARM_SERVICE, "beta_web")],
            (SWARM_TASK_ID, "t1"),
        );
        assert_eq!(own(&[task], &image), [STACK, SWARM_SERVICE, SWARM_TASK_ID]);
        assert_eq!(
            own(&[task, (SWARM_SERVICE, "web")], &image),
            [SWARM_SERVICE, SWARM_TASK_ID]
        );
        assert!(own(&[], &[image[0], image[1], task]).is_empty());
    }
}
