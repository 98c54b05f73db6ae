//! Reads an error's chain of sources. HTTP and gRPC clients print only the outermost error.

use std::error;
use std::io;

/// Formats an error, and appends each of its sources that the text does not already contain.
pub(crate) fn whole(error: &dyn error::Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| cause.source());
    causes
        .map(ToString::to_string)
        .fold(error.to_string(), |text, cause| match text.contains(&cause) {
            true => text,
            false => format!("{text}: {cause}"),
        })
}

/// Returns the operating system's error at the end of an error's chain of sources, if there is one.
pub(crate) fn of_the_system<'a>(error: &'a (dyn error::Error + 'static)) -> Option<&'a io::Error> {
    let causes = std::iter::successors(Some(error), |cause| cause.source());
    let said = causes.filter_map(|cause| cause.downcast_ref::<io::Error>());
    said.last().filter(|error| error.raw_os_error().is_some())
}
