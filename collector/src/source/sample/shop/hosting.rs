//! The schedule of the demo's hosted customers: the projects `site-1` to `site-12`.

use super::{CACHE, DB, HOUR, MINUTE, PROXY, REPORTS, SECOND, Service, Shop, WEB, WORKER};
use e2l_usage::DAY;

const PROJECTS: [&str; 12] = [
    "site-1", "site-2", "site-3", "site-4", "site-5", "site-6", "site-7", "site-8", "site-9", "site-10",
    "site-11", "site-12",
];

impl Shop {
    /// Each project has a web server. Some also have a database or a cache, a worker by day, or a weekly report.
    pub(super) fn schedule_hosted_day(&mut self, day: i64) {
        let midnight = self.opened_nano + day * DAY;
        if day == 0 {
            self.schedule([self.engine(midnight)]);
        }
        for (number, project) in (0..).zip(PROJECTS) {
            let own = |service| Service { project, ..service };
            let always = [
                (if number % 4 == 3 { PROXY } else { WEB }, true),
                (DB, number % 2 == 0),
                (CACHE, number % 5 == 0),
            ];
            for (service, _) in always.into_iter().filter(|(_, has)| *has && day == 0) {
                let (replica, started) = self.create(own(service), 1, midnight + MINUTE);
                self.schedule([replica.start(started)]);
            }
            let length = (2 + (day * 5 + number) % 11) * HOUR + day * 97 * SECOND % HOUR;
            let jobs = [
                (WORKER, 8, length, number % 6 == 0),
                (REPORTS, 2, length / 4, day % 7 == number % 7),
            ];
            for (service, hour, length, _) in jobs.into_iter().filter(|(.., has)| *has) {
                let (replica, started) = self.create(own(service), 1, midnight + hour * HOUR);
                self.schedule(replica.last_run((started, started + length)));
            }
        }
    }
}
