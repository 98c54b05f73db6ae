//! Finds out where an abandoned chain lies: from the operator's arguments, or from the losses that the peer has recorded.

use super::PinArgs;
use crate::error::{CliError, CliResult};
use e2l_client::wire::Incident;
use e2l_ledger::proof::Pin;

/// Where an abandoned chain lies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The lowest height that an abandoned block may have.
    pub from: u64,
    /// A time by which the abandoned chain had ended, in nanoseconds since the Unix epoch.
    pub until_nano: i64,
}

impl Bounds {
    /// Returns bounds around all accepted losses that are not pinned yet. If all are pinned, returns the bounds of the newest loss.
    /// Returns `None` if there was no loss.
    pub fn of_losses(incidents: &[Incident], pins: &[Pin]) -> Option<Self> {
        let losses = incidents
            .iter()
            .filter(|incident| incident.found_by == Incident::ACCEPTED_LOSS);
        let mut losses = losses.map(|loss| Self {
            from: loss.height,
            until_nano: loss.found_nano,
        });
        let open = losses.clone().filter(|loss| !loss.is_covered_by(pins));
        let enclosing = open.reduce(|one, other| Self {
            from: one.from.min(other.from),
            until_nano: one.until_nano.max(other.until_nano),
        });
        enclosing.or_else(|| losses.next_back())
    }

    /// The operator's arguments. A missing one is taken from `loss`.
    ///
    /// # Errors
    /// An argument is missing, and there was no loss.
    pub fn of_arguments(args: &PinArgs, loss: Option<Self>) -> CliResult<Self> {
        let from = args.from.map(|from| from.max(1)).or(loss.map(|loss| loss.from));
        let until_nano = args.until.or(loss.map(|loss| loss.until_nano));
        let bounds = from
            .zip(until_nano)
            .map(|(from, until_nano)| Self { from, until_nano });
        bounds.ok_or_else(|| {
            CliError::usage(
                "your peer has accepted no loss, so it does not know which blocks were given up",
                "give --from and --until: see \"An abandoned chain\" in docs/how-to/recovery.md",
            )
        })
    }

    /// Whether one pin, or several without a gap, exclude such a chain.
    pub fn is_covered_by(&self, pins: &[Pin]) -> bool {
        let mut next = Some(self.from);
        while let Some(height) = next
            && let Some(pin) = pins.iter().find(|pin| (pin.from..=pin.last()).contains(&height))
        {
            if pin.time_nano > self.until_nano {
                return true;
            }
            next = pin.last().checked_add(1);
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::Digest;

    fn ten_blocks(from: u64, time_nano: i64) -> Pin {
        Pin {
            from,
            time_nano,
            headers: vec![Digest::ZERO; 10],
        }
    }

    #[test]
    fn a_loss_is_open_until_pins_reach_from_its_height_past_its_time() {
        let incidents = [(5, 100), (50, 900)].map(|(height, found_nano)| Incident {
            height,
            found_nano,
            found_by: Incident::ACCEPTED_LOSS.to_owned(),
            ..Incident::default()
        });
        let from = |pins: &[Pin]| Bounds::of_losses(&incidents, pins).unwrap().from;
        assert_eq!(from(&[ten_blocks(6, 101)]), 5);
        assert_eq!(from(&[ten_blocks(5, 100)]), 5);
        assert_eq!(from(&[ten_blocks(5, 90), ten_blocks(16, 101)]), 5);
        assert_eq!(from(&[ten_blocks(5, 90), ten_blocks(15, 101)]), 50);
        assert_eq!(from(&[ten_blocks(5, 101), ten_blocks(50, 901)]), 50);
        assert_eq!(Bounds::of_losses(&[Incident::default()], &[]), None);
    }
}
