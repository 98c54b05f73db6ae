//! Answers with whole lists of usage and runs, as the rows of `e2l usage -o json`.

use crate::reader::Reader;
use e2l_reader::Source;
use e2l_usage::{Filter, Interval, Key, Line, run_fields, run_object};
use serde_json::Value;

/// Bytes of memory that one field of a JSON object takes, not counting the text of its key and value.
const JSON_FIELD: usize = 128;

impl<S: Source> Reader<'_, S> {
    /// Returns the usage within a period for each value of the key `by`.
    pub async fn usage_lines(
        &self,
        period: Interval,
        by: &Key,
        of: Option<&Filter>,
    ) -> Result<Vec<Line>, S::Error> {
        Ok(self.gather(period, of, Some(by)).await?.usage(by).lines())
    }

    /// Returns each run within a period as its [`run_object`], container by container.
    pub async fn run_rows(&self, period: Interval, of: Option<&Filter>) -> Result<Vec<Value>, S::Error> {
        let gathered = self.gather(period, of, None).await?;
        let (mut found, fields, memory) = (Vec::new(), run_fields().len(), self.verifier.memory());
        for container in &gathered.containers {
            let watch = gathered.watch(container);
            let runs = gathered.life(container).runs.into_iter();
            for run in runs.filter(|run| run.is_within(period)) {
                let object = run_object(container, watch, &run);
                // Count each object against the read limit: it repeats all labels of its container, and all
                // objects stay in memory.
                let labels = object["labels"].as_object().map_or(0, |labels| labels.len());
                let size = 2 * object.to_string().len() + JSON_FIELD * (fields + labels);
                memory.charge(size as u64)?;
                found.push(object);
            }
        }
        Ok(found)
    }
}
