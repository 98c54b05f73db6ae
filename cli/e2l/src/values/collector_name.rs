//! Collector names: `provider/host-1`, or in full `provider/collector/host-1`.

use e2l_ledger::event::Subject;

/// Parses a collector's name in either form, and returns the short form. An actor's name alone means all its
/// collectors.
pub fn collector_name(text: &str) -> Result<String, std::convert::Infallible> {
    Ok(match Subject::of(text) {
        Some(Subject::Collector { actor, name }) => format!("{actor}/{name}"),
        _ => text.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_mean_the_same() {
        let read = |text| collector_name(text).unwrap();
        assert_eq!(read("provider/collector/host-1"), "provider/host-1");
        assert_eq!(
            (read("provider/host-1"), read("provider")),
            ("provider/host-1".into(), "provider".into())
        );
    }
}
