//! What containers are put together by.

use super::container::Container;
use crate::image_name::is_image;
use crate::shortened::shortened;
use crate::usage::Watch;
use e2l_ledger::event::logs::Index;
use std::fmt;

/// Labels that Swarm and Docker Compose give their containers.
const SERVICE: &str = "com.docker.swarm.service.name";
const PROJECT: &str = "com.docker.compose.project";

/// Something that a container belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Key {
    /// The Swarm service whose task it says it is.
    Service,
    /// Its image.
    Image,
    /// Itself.
    Container,
    /// The host of its engine.
    Host,
    /// Its project of Docker Compose.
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
        let value = self.value(container, watch).unwrap_or("-");
        match self {
            // These are shortened already.
            Self::Container | Self::Host => value.to_owned(),
            _ => shortened(value).into_owned(),
        }
    }

    /// What a container belongs to from its creation to its end, as its engine tells it; `None` where that can change, or is not told.
    pub(super) fn fixed<'a>(&self, container: &'a Container) -> Option<&'a str> {
        let value = match self {
            Self::Service => container.attribute(SERVICE),
            Self::Image => container.attribute("image"),
            Self::Project => container.attribute(PROJECT),
            Self::Label(key) => container.attribute(key),
            Self::Container | Self::Host => None,
        };
        value.filter(|value| !value.is_empty())
    }

    /// What a container belongs to, if it does.
    pub fn value<'a>(&self, container: &'a Container, watch: &'a Watch) -> Option<&'a str> {
        match self {
            Self::Container => Some(container.name()),
            // Who has no name for its host is known by its collector.
            Self::Host => Some(watch.host().name.as_deref().unwrap_or(&container.recorder.name)),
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
            .ok_or("write KEY=VALUE, such as service=web")?;
        if value.is_empty() {
            return Err("the value is empty".to_owned());
        }
        Ok(Self {
            key: Key::parse(key)?,
            value: value.to_owned(),
        })
    }

    /// The lists that lead to all of its containers; `None` where there are none. Labels are listed only of containers that came after the
    /// actors had agreed on their key: `is_always_listed` says for which ones that is since the genesis.
    pub fn lists(&self, is_always_listed: impl Fn(&str) -> bool) -> Option<Vec<Index<'_>>> {
        let value = self.value.as_str();
        match &self.key {
            Key::Service => Some(vec![Index::Service(value)]),
            Key::Project => Some(vec![Index::Project(value)]),
            Key::Container => Some(vec![Index::Name(value), Index::Short(value)]),
            Key::Label(key) if is_always_listed(key) => Some(vec![Index::Label { key, value }]),
            // Images have several spellings, and hosts are called otherwise than their collectors.
            Key::Label(_) | Key::Image | Key::Host => None,
        }
    }

    /// Whether a container is one of them. Lists hold more: those of long values, and of all names that a container had.
    pub fn holds(&self, container: &Container, watch: &Watch) -> bool {
        let value = self.value.as_str();
        let is = |found: Option<&str>| found == Some(value);
        match &self.key {
            Key::Container => container.is_called(value),
            Key::Host => {
                self.key.value(container, watch) == Some(&shortened(value))
                    || container.recorder.name == value
                    || container.recorder.to_string() == value
            }
            Key::Image => container
                .attribute("image")
                .is_some_and(|image| is_image(image, value)),
            Key::Service | Key::Project | Key::Label(_) => is(self.key.value(container, watch)),
        }
    }
}
