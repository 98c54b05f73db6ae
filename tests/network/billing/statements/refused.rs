//! Bills for containers whose events the ledger has refused at first.

use super::{Office, PROJECT, TARIFF};
use e2l_ledger::attributes::REFUSED_AT;
use e2l_tests::Scenario;

#[test]
fn a_customer_does_not_pay_for_a_run_that_has_overtaken_its_containers_end() {
    let scenario = Scenario::start();
    let mut events = scenario.life("web", 1000, 900, &[PROJECT]);
    events.push(scenario.at("web", "destroy", 900, (1000, Some(900))));
    events.extend(scenario.life("web", 800, 300, &[(PROJECT.0, "other")]));
    for event in &mut events {
        event.actor_id = "default/web".to_owned();
    }
    let (others_run, mut end) = (events.split_off(4), events.split_off(2));
    let mut office = Office::set(&[events], scenario);
    office.agree_on(TARIFF);
    for (index, event) in end.iter_mut().enumerate() {
        event
            .attributes
            .insert(REFUSED_AT.to_owned(), format!("{}:{index}", office.height()));
    }
    office.record([others_run, end].concat());

    // In the order of their execution, the events would cost 6.21.
    assert_eq!(office.total(), "1.11");
}
