//! `--read-limit`, and what a command says when it has left an actor out.

use crate::error::CliError;
use crate::session::Session;
use e2l_reader::{Budget, ReadLimit, actor_of};

const UNITS: [(&str, u64); 3] = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];

/// Checks the value of `--read-limit`.
///
/// # Errors
/// As [`changed`].
pub fn checked(text: &str) -> Result<String, String> {
    changed(ReadLimit::default(), text).map(|_| text.to_owned())
}

/// Changes a limit as a text says: `SIZE` and `ACTOR=SIZE`, separated by commas. What the text does not name stays as it is.
///
/// # Errors
/// Says what is expected.
pub fn changed(limit: ReadLimit, text: &str) -> Result<ReadLimit, String> {
    text.split(',').try_fold(limit, |limit, part| {
        Ok(match part.split_once('=') {
            Some((actor, size)) => limit.with(actor.trim(), parse_size(size)?),
            None => match parse_size(part)? {
                0 => return Err("0 would leave out every other actor: name one, as in ACTOR=0".to_owned()),
                bytes => limit.usually(bytes),
            },
        })
    })
}

/// Reads a size with a unit, such as `500MiB`, and returns bytes.
pub(crate) fn parse_size(text: &str) -> Result<u64, String> {
    let text = text.trim();
    let with_unit =
        |(unit, bytes): (&str, u64)| text.strip_suffix(unit)?.parse::<u64>().ok()?.checked_mul(bytes);
    let size = UNITS
        .into_iter()
        .find_map(with_unit)
        .or((text == "0").then_some(0));
    size.ok_or_else(|| format!("`{text}` is not a size: write one such as 500MiB or 2GiB"))
}

fn size_in_words(bytes: u64) -> String {
    let unit = UNITS.into_iter().find(|(_, unit)| bytes.is_multiple_of(*unit));
    unit.map_or_else(
        || format!("{bytes} bytes"),
        |(name, unit)| format!("{} {name}", bytes / unit),
    )
}

/// Checks the actors that the read limit names. `wanted` is the actor or collector that the command asks for.
///
/// # Errors
/// The limit names an actor that was never in the network, or it excludes the actor that the command asks for.
pub fn check_actors(session: &Session, wanted: Option<&str>) -> Result<(), CliError> {
    for actor in session.read_limit().actors() {
        session.check_actor("--read-limit", actor)?;
    }
    let actor = wanted.map(actor_of);
    match actor.filter(|actor| session.read_limit().of(actor) == 0) {
        None => Ok(()),
        Some(actor) => Err(CliError::usage(
            format!("you ask for what {actor} has recorded, and the read limit leaves {actor} out"),
            format!("drop `{actor}=0` from --read-limit or E2L_READ_LIMIT"),
        )),
    }
}

/// Whose recordings were read, as words that follow "recorded". They are empty if everybody's were.
pub fn by_whom(wanted: Option<&str>, limit: &ReadLimit) -> String {
    match (wanted, Vec::from_iter(limit.excluded()).as_slice()) {
        (Some(wanted), _) => format!(" by {wanted}"),
        (None, []) => String::new(),
        (None, excluded) => format!(" by an actor other than {}", excluded.join(" or ")),
    }
}

/// Says after an answer which actors it lacks.
///
/// # Errors
/// As [`check_complete`].
pub fn report(session: &Session, budget: &Budget) -> Result<(), CliError> {
    for actor in budget.limit().excluded() {
        session.note(&format!(
            "what {actor} has recorded is LEFT OUT, because you have set its read limit to 0"
        ));
    }
    check_complete(budget)
}

/// Checks that an answer lacks no actor, except those that the caller has excluded.
///
/// # Errors
/// An actor has reached its limit. The exit code is 3.
pub fn check_complete(budget: &Budget) -> Result<(), CliError> {
    let exceeded = budget.exceeded();
    let Some(actor) = exceeded.first() else {
        return Ok(());
    };
    let reason = |actor: &String| {
        let limit = size_in_words(budget.limit().of(actor));
        format!("what {actor} has recorded is LEFT OUT, because it takes more than {limit} of memory")
    };
    let more = budget.limit().of(actor).saturating_mul(4).div_ceil(1 << 30);
    Err(CliError::not_proven(
        format!(
            "the answer is incomplete: {}",
            Vec::from_iter(exceeded.iter().map(reason)).join("; ")
        ),
        format!(
            "allow more with `--read-limit {actor}={more}GiB`, or do without an actor that you distrust: `--read-limit ACTOR=0`. \
             That may be another one: {actor}'s containers take more memory if somebody else has recorded them too"
        ),
    ))
}

/// The error for a question that only actors who are left out could answer.
pub fn only_left_out(budget: &Budget, subject: &str) -> CliError {
    let error = check_complete(budget).err();
    error.unwrap_or_else(|| {
        CliError::refused(
            format!("only actors that --read-limit leaves out have recorded {subject}"),
            "give these actors a limit above 0",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_holds_for_all_actors_or_for_one() {
        let parse = |text| changed(ReadLimit::default(), text);
        let limit = parse("2GiB, provider=8GiB,liar=0").unwrap();
        assert_eq!(
            ["user", "provider", "liar"].map(|actor| limit.of(actor)),
            [2 << 30, 8 << 30, 0]
        );
        assert_eq!(parse("liar=0").unwrap().of("user"), 512 << 20);
        let later = changed(limit, "provider=1GiB").unwrap();
        assert_eq!((later.of("provider"), later.of("liar")), (1 << 30, 0));
        for wrong in ["", "0", "12", "1.5GiB", "liar=", "99999999999999GiB"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
