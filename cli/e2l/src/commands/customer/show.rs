//! `e2l customer list` and `show`.

use crate::commands::billing::{accounts, calendar};
use crate::error::CliResult;
use crate::output::{Cell, Column, Format, Listing, Style, Table, Terminal, sanitise};
use crate::session::Session;
use crate::unix_now_nano;
use e2l_billing::contract::{Extra, Tax};
use e2l_billing::{Details, Record};
use e2l_customers::{CustomerFile, DetailFields, in_words};
use serde::Serialize;
use std::io::Write;

const COLUMNS: [&str; 15] = [
    "customer",
    "state",
    "plan",
    "owners",
    "from",
    "until",
    "discount",
    "taxes",
    "name",
    "address",
    "postcode",
    "city",
    "country",
    "tax_number",
    "email",
];

/// A customer today, or on its first or last day.
#[derive(Serialize)]
struct Customer {
    customer: String,
    state: &'static str,
    plan: String,
    owners: Vec<String>,
    from: String,
    until: Option<String>,
    discount: Option<String>,
    taxes: Option<Vec<Tax>>,
    #[serde(flatten)]
    details: Details,
    #[serde(skip)]
    lacks_details: bool,
}

impl Customer {
    fn of(record: &Record, file: &CustomerFile) -> CliResult<Self> {
        let (now, calendar, handle) = (unix_now_nano(), calendar(record), &record.name.name);
        let since = record
            .exchange
            .account
            .as_ref()
            .map_or(0, |account| account.since_nano);
        let until = record.exchange.until_nano;
        let terms = record.terms_at(u32::MAX, now.min(until.unwrap_or(i64::MAX) - 1).max(since));
        let details = terms
            .details
            .as_ref()
            .map(|digest| file.get::<Details>(digest))
            .transpose()?;
        let is_erased = file.is_erased(handle)?;
        let day = |nano: i64| format!("{:.10}", calendar.show(nano));
        Ok(Self {
            customer: handle.clone(),
            state: match until {
                _ if is_erased => "erased",
                Some(until) if until <= now.max(since) => "ended",
                Some(_) => "leaving",
                None if now < since => "joining",
                None => "active",
            },
            plan: terms.plan.unwrap_or_default(),
            owners: terms.owners.into_iter().collect(),
            from: day(since),
            until: until.map(day),
            discount: terms.discount,
            taxes: terms.taxes,
            lacks_details: details == Some(None) && !is_erased,
            details: details.flatten().map(|known| known.value).unwrap_or_default(),
        })
    }

    fn owners_in_words(&self) -> String {
        let each = self.owners.iter().map(|owner| owner.trim_start_matches("label:"));
        Vec::from_iter(each.map(|owner| owner.strip_prefix("project=").unwrap_or(owner))).join(" ")
    }
}

fn warn_of_lacking(session: &Session, customers: &[Customer], file: &CustomerFile) {
    if let count @ 1.. = customers.iter().filter(|one| one.lacks_details).count() {
        session.warn(&format!(
            "{} lacks the details of customers ({count}): restore it, or name the right file with E2L_CUSTOMERS",
            file.path().display()
        ));
    }
}

pub(super) async fn list(session: &Session) -> CliResult<()> {
    let (accounts, file) = (
        accounts::read(session, session.actor()).await?,
        session.customers()?,
    );
    let customers = accounts
        .records
        .values()
        .map(|record| Customer::of(record, &file));
    let customers = customers.collect::<CliResult<Vec<_>>>()?;
    let mut table = Table::new([
        Column::new("CUSTOMER").names(),
        Column::new("NAME").shrink(12),
        Column::new("PLAN").names(),
        Column::new("PROJECTS").shrink(12),
        Column::new("FROM").optional(1),
        Column::new("STATE"),
    ]);
    for one in &customers {
        table.push(vec![
            Cell::new(&one.customer, Style::Bold),
            (&one.details.name).into(),
            (&one.plan).into(),
            one.owners_in_words().into(),
            (&one.from).into(),
            Cell::new(
                one.state,
                if one.state == "active" {
                    Style::Plain
                } else {
                    Style::Dim
                },
            ),
        ]);
    }
    let listing = Listing {
        columns: &COLUMNS,
        items: &customers,
        table,
    };
    listing.print(session.format())?;
    warn_of_lacking(session, &customers, &file);
    if customers.is_empty() {
        session.note("there is no customer yet: `e2l customer add` or `import`");
    }
    Ok(())
}

/// A customer with its history.
#[derive(Serialize)]
struct Shown<'a> {
    #[serde(flatten)]
    customer: &'a Customer,
    changes: Vec<Change>,
    next_bill: Vec<Extra>,
    statements: Vec<Listed>,
}

#[derive(Serialize)]
struct Change {
    from: String,
    what: String,
}

#[derive(Serialize)]
struct Listed {
    statement: String,
    last_day: String,
    total: String,
    state: String,
}

pub(super) async fn one(session: &Session, handle: &str) -> CliResult<()> {
    let (accounts, file) = (
        accounts::read(session, session.actor()).await?,
        session.customers()?,
    );
    let record = accounts::find(&accounts, handle)?;
    let (customer, calendar) = (Customer::of(record, &file)?, calendar(record));
    let day = |nano: i64| format!("{:.10}", calendar.show(nano));
    let (mut changes, mut known) = (Vec::new(), Details::default());
    for (change, _) in record.changes(u32::MAX) {
        let details = change
            .details
            .as_ref()
            .map(|digest| file.get(digest))
            .transpose()?
            .flatten();
        let details = details.map_or_else(|| known.clone(), |salted| salted.value);
        let what = in_words(change, &DetailFields::between(&known, &details));
        changes.push(Change {
            from: day(change.from_nano),
            what,
        });
        known = details;
    }
    let statements = (1..).map_while(|number| {
        let (issued, _) = record.issued(number)?;
        Some(Listed {
            statement: format!("{}/{number}", record.name),
            last_day: day(issued.until_nano - 1),
            total: issued.total.clone(),
            state: record.state_of(number)?.to_string(),
        })
    });
    let shown = Shown {
        customer: &customer,
        changes,
        next_bill: record.charges(u32::MAX),
        statements: statements.collect(),
    };
    match session.format() {
        Format::Table => print(&shown, &record.exchange.currency)?,
        format => {
            let table = Table::new([]);
            Listing {
                columns: &COLUMNS,
                items: &[shown],
                table,
            }
            .print_one(format)?;
        }
    }
    warn_of_lacking(session, std::slice::from_ref(&customer), &file);
    Ok(())
}

fn print(
    Shown {
        customer,
        changes,
        next_bill,
        statements,
    }: &Shown<'_>,
    currency: &str,
) -> CliResult<()> {
    let (mut out, terminal) = (std::io::stdout().lock(), Terminal::stdout());
    let details = DetailFields::between(&Details::default(), &customer.details);
    let taxes = customer.taxes.as_ref().map(|taxes| match &taxes[..] {
        [] => "none".to_owned(),
        some => Vec::from_iter(some.iter().map(|tax| format!("{}% {}", tax.percent, tax.name))).join(", "),
    });
    let mut facts = vec![("customer", format!("{}, {}", customer.customer, customer.state))];
    facts.extend(
        details
            .given()
            .map(|(name, text)| (name, text.replace('\n', ", "))),
    );
    facts.extend([
        ("plan", customer.plan.clone()),
        ("projects", customer.owners_in_words()),
    ]);
    facts.extend(
        customer
            .discount
            .iter()
            .map(|percent| ("discount", format!("{percent}%"))),
    );
    facts.push(("taxes", taxes.unwrap_or_else(|| "the plan's".to_owned())));
    facts.extend(
        next_bill
            .iter()
            .map(|one| ("next bill", format!("{} {currency} {}", one.amount, one.text))),
    );
    facts.push(("", String::new()));
    facts.extend(
        changes
            .iter()
            .map(|change| (change.from.as_str(), change.what.clone())),
    );
    facts.extend(customer.until.iter().map(|day| (day.as_str(), "ends".to_owned())));
    for (title, text) in facts {
        let line = format!("{title:<10}  {}", sanitise(&text));
        writeln!(out, "{}", terminal.wrap(line.trim_end(), &" ".repeat(12)))?;
    }
    let mut table = Table::new([
        Column::new("STATEMENT").names(),
        Column::new("LAST DAY"),
        Column::new("TOTAL").right(),
        Column::new("STATE"),
    ]);
    for one in statements {
        let total = format!("{} {currency}", one.total);
        table.push(vec![
            (&one.statement).into(),
            (&one.last_day).into(),
            total.into(),
            (&one.state).into(),
        ]);
    }
    if !table.is_empty() {
        write!(out, "\n{}", table.render(terminal))?;
    }
    Ok(())
}
