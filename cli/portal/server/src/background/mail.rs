//! Writes the mails to customers, and sends them by SMTP.

use super::courier::Failure;
use crate::backend::{BillFormat, Wanted};
use crate::bills::file_name;
use crate::problem::{Code, Problem};
use crate::settings::{MailSettings, MailTls, Settings};
use crate::state::Shared;
use crate::texts::Language;
use e2l_billing::State;
use e2l_customers::{Customer, Delivery, Link, Notice};
use e2l_daemon::is_loopback;
use lettre::message::header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue};
use lettre::message::{Attachment, Body, Mailbox, MessageBuilder, MultiPart, SinglePart};
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::extension::ClientId;
use lettre::{Message, SmtpTransport, Transport};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);
/// A larger bill is only linked. Many servers refuse mails above 10 MB, and the encoding adds a third.
const MAX_ATTACHMENT_BYTES: usize = 7_000_000;
/// The port on which SMTP begins with TLS.
const IMPLICIT_TLS_PORT: u16 = 465;

pub struct Mailer {
    from: Mailbox,
    transport: SmtpTransport,
}

impl Mailer {
    /// Returns `None` if the settings name no server.
    pub fn of(Settings { mail, name, .. }: &Settings) -> Result<Option<Self>, String> {
        if *mail == MailSettings::default() {
            return Ok(None);
        }
        let mut from: Mailbox = mail
            .from
            .parse()
            .map_err(|_| "`mail.from`: write an address, such as billing@example.org")?;
        from.name.get_or_insert_with(|| name.clone());
        let server = mail
            .server
            .rsplit_once(':')
            .and_then(|(host, port)| Some((host, port.parse().ok()?)));
        let (host, port) = server.ok_or("`mail.server`: write HOST:PORT, such as smtp.example.org:587")?;
        let usual = if port == IMPLICIT_TLS_PORT {
            MailTls::Implicit
        } else {
            MailTls::Starttls
        };
        let builder = match mail.tls.unwrap_or(usual) {
            MailTls::Starttls => SmtpTransport::starttls_relay(host),
            MailTls::Implicit => SmtpTransport::relay(host),
            MailTls::None if is_loopback(host) => Ok(SmtpTransport::builder_dangerous(host)),
            MailTls::None => {
                return Err("`mail.tls`: only a server on localhost may have \"none\"".to_owned());
            }
        };
        let builder = builder
            .map_err(|error| format!("`mail.server`: {error}"))?
            .port(port)
            .timeout(Some(TIMEOUT));
        let builder = builder.hello_name(ClientId::Domain(from.email.domain().to_owned()));
        let builder = match (mail.user.clone(), mail.password.clone()) {
            (Some(user), Some(password)) => builder.credentials(Credentials::new(user, password)),
            (None, None) => builder,
            _ => return Err("`mail`: give both `user` and `password`, or neither".to_owned()),
        };
        Ok(Some(Self {
            from,
            transport: builder.build(),
        }))
    }
}

/// A mail's template, values and attachments.
struct Content {
    /// The start of its texts' keys.
    key: &'static str,
    values: Vec<(&'static str, String)>,
    /// The view that its link opens.
    view: String,
    attachments: Vec<SinglePart>,
}

/// Returns the files of a bill or a credit note, unless they are too large, and how to pay it.
fn attachments(
    portal: &Shared,
    handle: &str,
    bill: u32,
    credit_note: Option<u32>,
) -> Result<(Vec<SinglePart>, Vec<String>), Problem> {
    let wanted = |format| Wanted { format, credit_note };
    let file = portal.bill_file(handle, bill, wanted(BillFormat::Pdf))?;
    let files = [(BillFormat::Pdf, file.bytes)].into_iter().chain(file.companions);
    let parts = files
        .filter(|(_, bytes)| bytes.len() <= MAX_ATTACHMENT_BYTES)
        .map(|(format, bytes)| {
            let (name, media_type) = file_name(handle, bill, wanted(format));
            // Any other encoding lets servers change the line ends.
            let body =
                Body::new_with_encoding(bytes, ContentTransferEncoding::Base64).unwrap_or_else(Body::new);
            Ok(Attachment::new(name).body(body, ContentType::parse(media_type).map_err(Problem::internal)?))
        });
    Ok((parts.collect::<Result<_, Problem>>()?, file.payment))
}

/// Returns `None` if there is no longer anything to say.
fn content(
    portal: &Shared,
    Delivery { handle, notice, .. }: &Delivery,
    language: Language,
) -> Result<Option<Content>, Problem> {
    let of_bill = |key, bill: u32, mut values: Vec<_>, attachments| {
        values.push(("number", bill.to_string()));
        Content {
            key,
            values,
            view: format!("/bills/{bill}"),
            attachments,
        }
    };
    let attached =
        |files: &[SinglePart]| String::from_iter(files.first().map(|_| language.text("mail.attached", &[])));
    Ok(match notice {
        Notice::Issued {
            bill,
            total,
            currency,
        } => {
            let (record, summary) = portal.released(handle, *bill)?;
            // Its credit note's mail has it.
            if summary.state == "cancelled" {
                return Ok(None);
            }
            let (files, payment) = attachments(portal, handle, *bill, None)?;
            let due = summary
                .dates
                .due
                .map(|day| language.text("mail.bill.due", &[("day", &language.day(&day))]));
            let replaces = (record.state_of(bill - 1) == Some(State::Cancelled))
                .then(|| language.text("mail.bill.replaces", &[("number", &record.number_of(bill - 1))]));
            let own = record
                .issued(*bill)
                .and_then(|(_, message)| message.document_number.clone());
            let values = vec![
                ("number", own.unwrap_or_else(|| bill.to_string())),
                ("replaces", replaces.unwrap_or_default()),
                ("name", summary.invoice_number),
                (
                    "payment",
                    String::from_iter(payment.into_iter().map(|line| line + "\n")),
                ),
                ("total", language.money(total.trim_start_matches('-'), currency)),
                ("first", language.day(&summary.dates.first)),
                ("last", language.day(&summary.dates.last)),
                ("due", due.unwrap_or_default()),
                ("attached", attached(&files)),
            ];
            Some(of_bill(
                if total.starts_with('-') {
                    "mail.refund"
                } else {
                    "mail.bill"
                },
                *bill,
                values,
                files,
            ))
        }
        Notice::Credited {
            bill,
            credit_note,
            total,
            currency,
        } => {
            let (record, summary) = portal.released(handle, *bill)?;
            let note = record
                .credit_note(*bill, *credit_note)
                .map_err(Problem::internal)?;
            let (mut files, _) = attachments(portal, handle, *bill, Some(*credit_note))?;
            // The bill's own mail may not have gone out.
            if note.part.is_none() {
                files.extend(attachments(portal, handle, *bill, None)?.0);
            }
            let values = vec![
                ("name", note.number),
                ("invoice", summary.invoice_number),
                ("total", language.money(total, currency)),
                ("attached", attached(&files)),
            ];
            Some(of_bill(
                if note.part.is_some() {
                    "mail.credit"
                } else {
                    "mail.cancellation"
                },
                *bill,
                values,
                files,
            ))
        }
        Notice::Answered { bill, line } => Some(of_bill(
            "mail.answer",
            *bill,
            vec![("line", line.to_string())],
            Vec::new(),
        )),
        Notice::Budget {
            percent,
            budget,
            cost,
            currency,
            ..
        } => Some(Content {
            key: "mail.budget",
            values: vec![
                ("percent", percent.to_string()),
                ("budget", language.money(budget, currency)),
                ("cost", language.money(cost, currency)),
            ],
            view: String::new(),
            attachments: Vec::new(),
        }),
        Notice::Disputed { .. } => None,
    })
}

fn head(from: &Mailbox, id: &str) -> MessageBuilder {
    let automatic = HeaderValue::new(
        HeaderName::new_from_ascii_str("Auto-Submitted"),
        "auto-generated".to_owned(),
    );
    let id = format!("<{id}@{}>", from.email.domain());
    Message::builder()
        .from(from.clone())
        .message_id(Some(id))
        .raw_header(automatic)
}

/// Returns the mail that tells the provider of a dispute.
fn to_provider(
    portal: &Shared,
    from: &Mailbox,
    delivery: &Delivery,
    bill: u32,
    line: u32,
) -> Result<Message, Problem> {
    let name = format!("{}/{bill}", portal.record(&delivery.handle)?.name);
    let [number, line] = [bill, line].map(|number| number.to_string());
    let values = [
        ("customer", &*delivery.handle),
        ("number", &number),
        ("line", &line),
        ("name", &name),
    ];
    let text = |key| portal.settings.language.text(key, &values);
    let builder = head(from, &delivery.id)
        .to(from.clone())
        .subject(text("mail.dispute.subject"));
    builder
        .singlepart(SinglePart::plain(text("mail.dispute.body")))
        .map_err(Problem::internal)
}

/// Returns a mail, and the id of its link if it has one.
fn message(
    portal: &Shared,
    from: &Mailbox,
    delivery: &Delivery,
) -> Result<Option<(Message, Option<String>)>, Problem> {
    if let Notice::Disputed { bill, line } = delivery.notice {
        return Ok(Some((to_provider(portal, from, delivery, bill, line)?, None)));
    }
    let (handle, now) = (&delivery.handle, portal.backend.now());
    let record = portal.record(handle)?;
    let Customer { details, state, .. } = Customer::of(&record, &portal.file.lock(), now)?;
    // Somebody must hear of a bill: the customer, or else the provider's panel.
    let is_needed = matches!(delivery.notice, Notice::Issued { .. } | Notice::Credited { .. })
        && portal.background.webhook.is_none();
    if details.email.is_empty() && !is_needed {
        return Ok(None);
    }
    let address = details.email.parse().map_err(|_| {
        let next = match state {
            "ended" => "send the bill yourself, and dismiss this".to_owned(),
            _ => format!("give it one with `e2l customer change {handle} --email ADDRESS`"),
        };
        Problem::new(Code::Refused, "the customer has no valid mail address", &next)
    })?;
    let language = portal
        .preferences(handle)?
        .language
        .unwrap_or(portal.settings.language);
    let Some(Content {
        key,
        mut values,
        view,
        attachments,
    }) = content(portal, delivery, language)?
    else {
        return Ok(None);
    };
    let (link, url) = portal
        .file
        .lock()
        .add_link(&portal.url, handle, now, Link::DAYS)?;
    values.extend([
        ("provider", portal.settings.name.clone()),
        ("link", url + &view),
        ("expires", language.day(&record.day(link.expires))),
    ]);
    let values = Vec::from_iter(values.iter().map(|(name, value)| (*name, value.as_str())));
    let text = |part| language.text(&format!("{key}.{part}"), &values);
    let body = SinglePart::plain(text("body") + &language.text("mail.closing", &values));
    let name = Some(details.name).filter(|name| !name.is_empty());
    // A repeated mail has the only link that works, so the receiver must not drop it as a duplicate.
    let builder = head(from, &format!("{}.{}", delivery.id, link.id))
        .to(Mailbox::new(name, address))
        .subject(text("subject"));
    let built = match attachments.is_empty() {
        true => builder.singlepart(body),
        false => builder.multipart(
            attachments
                .into_iter()
                .fold(MultiPart::mixed().singlepart(body), MultiPart::singlepart),
        ),
    };
    built
        .map(|message| Some((message, Some(link.id))))
        .map_err(|error| Problem::new(Code::Refused, error, "correct the customer's name and address"))
}

/// Sends a mail. It blocks.
pub fn send(portal: &Shared, delivery: &Delivery) -> Result<(), Failure> {
    if let Some(Mailer { from, transport }) = &portal.background.mailer
        && let Some((message, link)) = message(portal, from, delivery)?
        && let Err(error) = transport.send(&message)
    {
        // The next attempt has another link.
        if let Some(id) = link {
            let revoked = portal.file.lock().revoke_links(&delivery.handle, Some(&id));
            revoked.map_err(Problem::from)?;
        }
        return Err(Failure {
            // These refuse this recipient or this mail. Anything else, such as a wrong password, concerns all.
            is_of_channel: !matches!(error.status().map(u16::from), Some(450..=452 | 550..=559)),
            error: match error.is_client() {
                true => format!("{error}: check `mail.tls`"),
                false => error.to_string(),
            },
        });
    }
    Ok(())
}
