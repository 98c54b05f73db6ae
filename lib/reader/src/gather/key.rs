//! What containers are put together by.

use super::container::Container;
use super::day::time_of;
use crate::image_name::is_image;
use crate::shortened::shortened;
use crate::usage::Watch;
use crate::usage::{Interval, merged};
use e2l_ledger::event::Day;
use e2l_ledger::event::labels::{Placement, is_agreed};
use e2l_ledger::event::logs::Index;
use e2l_ledger::proof::Anchor;
use std::borrow::Cow;
use std::fmt;

/// Something that a container belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Key {
    /// Its Swarm or Compose service, with the project: `shop/db`.
    Service,
    /// Its image.
    Image,
    /// Itself.
    Container,
    /// The host of its engine.
    Host,
    /// Its Swarm stack or Compose project.
    Project,
    /// The value of one of its labels.
    Label(String),
}

impl Key {
    /// Reads it.
    ///
    /// # Errors
    /// Says what there is.
    pub fn parse(text: &str) -> Result<Self, String> {
        Ok(match text {
            "service" => Self::Service,
            "image" => Self::Image,
            "container" | "name" => Self::Container,
            "host" | "node" => Self::Host,
            "project" => Self::Project,
            _ => match text.strip_prefix("label:").filter(|key| !key.is_empty()) {
                Some(key) => Self::Label(key.to_owned()),
                None => {
                    return Err("it must be service, image, container, host, project or label:KEY".to_owned());
                }
            },
        })
    }

    /// What a container belongs to; a dash for nothing. A text of more than 512 bytes is shortened.
    pub fn of(&self, container: &Container, watch: &Watch) -> String {
        let value = self.value(container, watch).unwrap_or("-".into());
        match self {
            // These are shortened already.
            Self::Container | Self::Host => value.into_owned(),
            _ => shortened(&value).into_owned(),
        }
    }

    /// What a container belongs to from its creation to its end, as its engine tells it; `None` where that can change, or is not told.
    pub(super) fn fixed<'a>(&self, container: &'a Container) -> Option<Cow<'a, str>> {
        let value = match self {
            Self::Service => return container.placement().qualified_service().map(Cow::Owned),
            Self::Image => container.attribute("image"),
            Self::Project => container.placement().project,
            Self::Label(key) => container.attribute(key),
            Self::Container | Self::Host => None,
        };
        value.filter(|value| !value.is_empty()).map(Cow::Borrowed)
    }

    /// What a container belongs to, if it does.
    pub fn value<'a>(&self, container: &'a Container, watch: &'a Watch) -> Option<Cow<'a, str>> {
        match self {
            Self::Container => Some(container.name().into()),
            // Who has no name for its host is known by its collector.
            Self::Host => Some(
                watch
                    .host()
                    .name
                    .as_deref()
                    .unwrap_or(&container.recorder.name)
                    .into(),
            ),
            Self::Service | Self::Image | Self::Project | Self::Label(_) => self.fixed(container),
        }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Service => f.write_str("service"),
            Self::Image => f.write_str("image"),
            Self::Container => f.write_str("container"),
            Self::Host => f.write_str("host"),
            Self::Project => f.write_str("project"),
            Self::Label(key) => write!(f, "label:{key}"),
        }
    }
}

/// Which containers are wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Filter {
    /// What they belong to.
    pub key: Key,
    /// Its value.
    pub value: String,
}

impl fmt::Display for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.key, self.value)
    }
}

impl Filter {
    /// Reads `KEY=VALUE`.
    ///
    /// # Errors
    /// Says what there is.
    pub fn parse(text: &str) -> Result<Self, String> {
        let (key, value) = text
            .split_once('=')
            .ok_or("write KEY=VALUE, such as project=shop, service=web or container=NAME")?;
        if value.is_empty() {
            return Err("the value is empty".to_owned());
        }
        Ok(Self {
            key: Key::parse(key)?,
            value: value.to_owned(),
        })
    }

    /// The lists that lead to its containers; `None` for images and hosts. Those of a label are complete only for its [`label_days`].
    pub fn lists(&self) -> Option<Vec<Index<'_>>> {
        let value = self.value.as_str();
        Some(match (&self.key, value.rsplit_once('/')) {
            // The service's own list would lead to other customers' containers too.
            (Key::Service, Some((project, _))) => vec![Index::Project(project)],
            (Key::Service, None) => vec![Index::Service(value)],
            (Key::Project, _) => vec![Index::Project(value)],
            (Key::Container, parts) => vec![
                Index::Name(value),
                Index::Short(parts.map_or(value, |(_, id)| id)),
            ],
            (Key::Label(key), _) => vec![Index::Label { key, value }],
            // Images have several spellings, and hosts are called otherwise than their collectors.
            (Key::Image | Key::Host, _) => return None,
        })
    }

    /// Whether a container is one of them. Lists hold more: those of long values, and of all names that a container had.
    pub fn holds(&self, container: &Container, watch: &Watch) -> bool {
        let value = self.value.as_str();
        match &self.key {
            Key::Container => container.is_called(value),
            Key::Host => {
                self.key.value(container, watch) == Some(shortened(value))
                    || container.recorder.name == value
                    || container.recorder.to_string() == value
            }
            _ => self.matches(|name| container.attribute(name)),
        }
    }

    /// Whether this filter selects a container with these attributes. Always false for the keys `container` and `host`.
    pub fn matches<'a>(&self, attribute: impl Fn(&str) -> Option<&'a str>) -> bool {
        let value = self.value.as_str();
        match &self.key {
            Key::Service => Placement::of(attribute).is_service(value),
            Key::Project => Placement::of(attribute).project == Some(value),
            Key::Label(key) => attribute(key) == Some(value),
            Key::Image => attribute("image").is_some_and(|image| is_image(image, value)),
            Key::Container | Key::Host => false,
        }
    }
}

/// The days of UTC on which the actors had agreed on a label, as of a height; as intervals that ascend and do not overlap. A label of
/// the genesis counts from the beginning of time.
pub fn label_days(anchor: &Anchor, key: &str, height: u64) -> Vec<Interval> {
    let mut versions = anchor.versions();
    versions.retain(|version| version.from <= height);
    let days = Vec::from_iter(
        versions
            .iter()
            .map(|version| time_of(Day::of(version.agreed_nano().unwrap_or(0)))),
    );
    let ends = days.iter().skip(1).map(|day| day.to).chain([i64::MAX]);
    let times = days
        .iter()
        .zip(ends)
        .map(|(first, end)| Interval::new(first.from, end));
    let agreed = times
        .zip(&versions)
        .filter(|(_, version)| is_agreed(&*version.config.labels, key));
    merged(agreed.map(|(time, _)| time).collect())
}
