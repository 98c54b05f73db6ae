//! Logarithmic buckets for latency histograms, shared by collectors and the benchmark. A few hundred buckets
//! cover any latency.

/// Significant bits that are kept of a value, which gives a precision of 1 part in 32.
const KEPT_BITS: u32 = 6;

/// Returns the index of the bucket for a latency in microseconds. The first buckets hold one value each;
/// after them each doubling has 32 buckets.
pub fn of(micros: u64) -> usize {
    let dropped = (u64::BITS - micros.leading_zeros()).saturating_sub(KEPT_BITS);
    ((dropped as usize) << (KEPT_BITS - 1)) + (micros >> dropped) as usize
}

/// Returns the largest value of a bucket, which serves as the bucket's label. `bucket` must be an index that
/// [`of`] can return.
pub fn largest(bucket: usize) -> u64 {
    let dropped = (bucket >> (KEPT_BITS - 1)).saturating_sub(1);
    let kept = (bucket - (dropped << (KEPT_BITS - 1))) as u64;
    (kept << dropped) | ((1_u64 << dropped) - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_lies_in_its_bucket_to_one_part_in_32() {
        let mut last = 0;
        for micros in (0..5000).chain([65_535, 65_536, 1 << 30, (1 << 40) + 12_345, u64::MAX]) {
            let bucket = of(micros);
            assert!(bucket >= last, "{micros}");
            last = bucket;
            let largest = largest(bucket);
            assert!(
                largest >= micros && largest - micros <= micros / 32,
                "{micros}: {largest}"
            );
            assert_eq!(of(largest), bucket, "{micros}");
        }
    }
}
