//! Computes a statement's taxes. Each amount has those of its own tariff version.

use crate::money::{Exact, fixed, number, round, whole};
use crate::statement::TaxAmount;
use billing_terms::{Rounding, Tax};

/// Returns an amount with its taxes, unrounded.
pub fn gross(net: Exact, taxes: &[Tax]) -> Exact {
    net * (whole(1) + taxes.iter().map(|tax| number(&tax.percent)).sum::<Exact>() / whole(100))
}

/// Computes the taxes on `amounts`, each of which comes with the taxes of its version. Returns them in the order
/// of their first use, and their sum.
///
/// A tax that has the same name and rate in several versions is rounded once. No tax is taken of another.
pub fn taxes<'a>(amounts: impl Iterator<Item = (&'a [Tax], Exact)>, decimals: u8) -> (Vec<TaxAmount>, Exact) {
    let (mut net, mut taxed) = (whole(0), Vec::<(&Tax, Exact)>::new());
    let amounts = Vec::from_iter(amounts);
    for rows in amounts.chunk_by(|one, next| one.0 == next.0) {
        let amount: Exact = rows.iter().map(|(_, amount)| amount).sum();
        // A version can list the same tax twice, so each known one is used once.
        let mut known = Vec::from_iter(0..taxed.len());
        for tax in rows[0].0 {
            let is_same =
                |other: &Tax| other.name == tax.name && number(&other.percent) == number(&tax.percent);
            match known.iter().position(|at| is_same(taxed[*at].0)) {
                Some(place) => taxed[known.remove(place)].1 += &amount,
                None => taxed.push((tax, amount.clone())),
            }
        }
        net += amount;
    }
    let mut sum = whole(0);
    let each = taxed.into_iter().map(|(tax, base)| {
        let amount = round(
            &(&base * number(&tax.percent) / whole(100)),
            decimals,
            Rounding::HalfUp,
        );
        sum += &amount;
        TaxAmount {
            name: tax.name.clone(),
            percent: tax.percent.clone(),
            of: (base != net).then(|| fixed(&base, decimals)),
            amount: fixed(&amount, decimals),
        }
    });
    (each.collect(), sum)
}
