//! Containers of containerd that had one id in turn.

use super::{Office, PROJECT, TARIFF};
use e2l_tests::Scenario;

#[test]
#[ignore = "long"]
fn a_customer_pays_only_for_its_own_containers_under_an_id() {
    let scenario = Scenario::start();
    let lives =
        [(4000, 3900, "shop"), (3000, 1000, "other"), (900, 600, "shop")].map(|(from, to, project)| {
            let mut life = scenario.life("web", from, to, &[(PROJECT.0, project)]);
            life.push(scenario.at("web", "destroy", to, (from, Some(to))));
            life.iter_mut()
                .for_each(|event| event.actor_id = "default/web".to_owned());
            life
        });
    let office = Office::set(&lives, scenario);
    office.agree_on(TARIFF);
    let network = &office.0.network;
    // 400 s and two starts.
    assert_eq!(office.total(), "4.21");
    let usage = network.json("user", &["usage", "--since", "3h", "--by", "project"]);
    let other = usage
        .as_array()
        .unwrap()
        .iter()
        .find(|line| line["group"] == "other");
    assert_eq!(other.unwrap()["run_seconds"], "2000", "{usage}");
}
