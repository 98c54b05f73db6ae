//! The verdict that `e2l status` prints first: a severity and its findings.

use super::peers::{Answer, contradiction};
use crate::output::{Style, sanitise};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeSet;

/// The severity of a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    Ok,
    Warning,
    Critical,
}

#[derive(Debug, Serialize)]
pub struct Verdict {
    pub level: Level,
    /// The findings, the worst first. Without any, the numbers of peers and collectors.
    pub text: String,
}

impl Verdict {
    /// Judges the peers' answers, the collectors as JSON and the number of pieces of evidence. `None` is a part that could not be read.
    pub fn of(
        answers: &[Answer],
        collectors: Option<&[Value]>,
        evidence: Option<usize>,
        portal_fault: Option<String>,
    ) -> Self {
        let mut findings = peer_findings(answers);
        if answers.iter().any(|answer| matches!(answer, Answer::Status(_))) {
            findings.extend(collector_findings(collectors));
            findings.extend(match evidence {
                Some(0) => None,
                Some(_) => Some((Level::Warning, "there is evidence against a member".to_owned())),
                None => Some((Level::Warning, "the evidence cannot be read".to_owned())),
            });
        }
        findings.extend(portal_fault.map(|fault| (Level::Warning, format!("the portal: {fault}"))));
        findings.sort_by_key(|(level, _)| std::cmp::Reverse(*level));
        match findings.first() {
            Some(&(level, _)) => Self {
                level,
                text: Vec::from_iter(findings.into_iter().map(|(_, text)| text)).join("; "),
            },
            None => Self {
                level: Level::Ok,
                text: format!(
                    "{} and {}, with no alarm",
                    counted(answers.len(), "peer"),
                    counted(collectors.map_or(0, <[Value]>::len), "collector")
                ),
            },
        }
    }

    /// Returns the line for people, and its style.
    pub fn line(&self) -> (Style, String) {
        let (style, word) = match self.level {
            Level::Ok => (Style::Good, "OK"),
            Level::Warning => (Style::Warn, "WARNING"),
            Level::Critical => (Style::Bad, "CRITICAL"),
        };
        (style, format!("{word}: {}", sanitise(&self.text)))
    }
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

fn peer_findings(answers: &[Answer]) -> Vec<(Level, String)> {
    if answers
        .iter()
        .all(|answer| matches!(answer, Answer::Silent { .. }))
    {
        return vec![(Level::Critical, "no peer answers".to_owned())];
    }
    let differ =
        contradiction(answers).map(|_| (Level::Critical, "two peers have different ledgers".to_owned()));
    let (mut findings, mut alarms) = (Vec::from_iter(differ), BTreeSet::new());
    for answer in answers {
        let view = match answer {
            Answer::Status(view) => view,
            Answer::Silent { actor, .. } => {
                findings.push((Level::Warning, format!("{actor}'s peer does not answer")));
                continue;
            }
        };
        alarms.extend(view.alarms.iter().map(|alarm| match alarm.severity.as_str() {
            "warning" => (Level::Warning, alarm.code.as_str()),
            _ => (Level::Critical, alarm.code.as_str()),
        }));
        if view.standstill.is_some() {
            alarms.insert((Level::Critical, "standstill"));
        }
        if view.certificate_is_due {
            alarms.insert((Level::Warning, "certificate"));
        }
    }
    findings.extend(
        alarms
            .into_iter()
            .map(|(level, code)| (level, format!("alarm `{code}`"))),
    );
    findings
}

fn collector_findings(collectors: Option<&[Value]>) -> Vec<(Level, String)> {
    let texts = match collectors {
        None => vec!["the collectors cannot be listed".to_owned()],
        Some([]) => vec!["no collector has recorded anything yet".to_owned()],
        Some(all) => {
            let count = |is_meant: fn(&Value) -> bool| all.iter().filter(|one| is_meant(one)).count();
            let counts = [
                (count(|one| one["state"] == "silent"), "silent collector"),
                (count(|one| one["state"] == "degraded"), "degraded collector"),
                (
                    count(|one| !one["certificate_expires"].is_null()),
                    "expiring collector certificate",
                ),
            ];
            let found = counts.into_iter().filter(|(count, _)| *count > 0);
            found.map(|(count, noun)| counted(count, noun)).collect()
        }
    };
    texts.into_iter().map(|text| (Level::Warning, text)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::view::StatusView;
    use super::*;
    use e2l_transport::wire::{Alarm, StatusReply};
    use serde_json::json;

    fn peer(header: u8, alarms: &[(&str, &str)]) -> Answer {
        let alarms = alarms.iter().map(|(severity, code)| Alarm {
            severity: (*severity).to_owned(),
            code: (*code).to_owned(),
            ..Alarm::default()
        });
        let status = StatusReply {
            header: vec![header].into(),
            alarms: alarms.collect(),
            ..StatusReply::default()
        };
        Answer::Status(Box::new(StatusView::new(status, "")))
    }

    fn silent() -> Answer {
        Answer::Silent {
            actor: "user".to_owned(),
            address: String::new(),
            error: String::new(),
        }
    }

    #[test]
    fn verdict_is_the_worst_finding_and_names_each_once() {
        let line = |answers: &[Answer], states: &[&str]| {
            let collectors = Vec::from_iter(states.iter().map(|state| json!({ "state": state })));
            Verdict::of(answers, Some(&collectors), Some(0), None).line().1
        };
        assert_eq!(
            line(&[peer(1, &[]), peer(1, &[])], &["heard"]),
            "OK: 2 peers and 1 collector, with no alarm"
        );
        assert_eq!(
            line(&[peer(1, &[])], &[]),
            "WARNING: no collector has recorded anything yet"
        );
        assert_eq!(
            line(&[peer(1, &[]), silent()], &["degraded", "heard", "degraded"]),
            "WARNING: user's peer does not answer; 2 degraded collectors"
        );
        let alarms = [("warning", "clock"), ("critical", "storage")];
        assert_eq!(
            line(&[peer(1, &alarms), peer(1, &alarms)], &["heard"]),
            "CRITICAL: alarm `storage`; alarm `clock`"
        );
        assert_eq!(
            line(&[peer(1, &[]), peer(2, &[])], &["heard"]),
            "CRITICAL: two peers have different ledgers"
        );
        assert_eq!(
            Verdict::of(&[silent()], None, None, Some("it is down".to_owned()))
                .line()
                .1,
            "CRITICAL: no peer answers; the portal: it is down"
        );
    }
}
