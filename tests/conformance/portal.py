"""Uses the portal as customers and a control panel do: portal.py E2L NETWORK SCREENSHOTS SCENARIO

The network has the customers alpaca, bison and coyote. Each owes 5.00 EUR and 2.40 EUR for last month, plus 19% VAT.
"""
import base64
import datetime
import email
import email.policy
import http.server
import ipaddress
import json
import os
import re
import signal
import socket
import sqlite3
import ssl
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
import zlib
from pathlib import Path

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from authority import Authority
from console import NETWORK_CHANGED, open_browser
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver.common.by import By
from selenium.webdriver.support.ui import Select
from standardwebhooks import Webhook

E2L, ROOT, SHOTS = (Path(path) for path in sys.argv[1:4])
LAST_DAY = datetime.datetime.now(datetime.UTC).date().replace(day=1) - datetime.timedelta(1)
MONTH = f"{LAST_DAY:%Y-%m}"
CUSTOMERS = ["alpaca", "bison", "coyote"]
SECRET = "whsec_" + base64.b64encode(b"a secret of thirty-two bytes ...").decode()


def until(what, holds, seconds=90):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if found := holds():
                return found
        except StaleElementReferenceException:
            pass
        time.sleep(0.1)
    raise AssertionError(f"not within {seconds} s: {what}")


def e2l(*arguments, code=0):
    done = subprocess.run([E2L, "--network", ROOT, *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == code, (arguments, done.stdout, done.stderr)
    return done.stdout.strip() if code == 0 else done.stdout + done.stderr


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


def certify():
    """Writes a new self-signed certificate for localhost, and returns a server's context with it."""
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=localhost")
    now, names = datetime.datetime.now(datetime.UTC), [x509.DNSName("localhost"), x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]
    builder = x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number(), now - datetime.timedelta(1), now + datetime.timedelta(1))
    certificate = builder.add_extension(x509.SubjectAlternativeName(names), False).sign(key, hashes.SHA256())
    (ROOT / "key.pem").write_bytes(key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    (ROOT / "cert.pem").write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(ROOT / "cert.pem", ROOT / "key.pem")
    return context


class Portal:
    def __init__(self, settings=""):
        self.port, self.log = free_port(), ROOT / "portal.log"
        self.settings = f'name = "Müller <b>Hosting</b>"\nlisten = "127.0.0.1:{self.port}"\n' + settings
        self.key = e2l("portal", "key", "create", "panel")

    def __enter__(self):
        (ROOT / "portal.toml").write_text(self.settings)
        self.process = subprocess.Popen(
            [E2L, "portal", "--network", ROOT, "--config", ROOT / "portal.toml", "--exit-with-parent", "-v"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log.open("a"), text=True,
            env=os.environ | {"SSL_CERT_FILE": str(ROOT / "cert.pem")},
        )
        self.url = self.process.stdout.readline().removeprefix("ready ").strip()
        assert self.url, self.log.read_text()
        return self

    def __exit__(self, failure, *_):
        self.process.kill()
        self.process.wait()
        if failure:
            print(self.log.read_text()[-3000:])

    def send(self, method, path, secret, body=None, headers=None):
        data = body if isinstance(body, bytes | None) else json.dumps(body).encode()
        headers = {"Authorization": f"Bearer {secret}"} | (headers or {})
        context = ssl.create_default_context(cafile=ROOT / "cert.pem") if self.url.startswith("https") else None
        try:
            response = urllib.request.urlopen(urllib.request.Request(self.url + path, data, headers, method=method), context=context)
        except urllib.error.HTTPError as error:
            response = error
        return response.status, response.read().decode(), response.headers

    def api(self, method, path, body=None, status=200, key=None, once=None):
        got, text, _ = self.send(method, "/api/v1" + path, key or self.key, body, once and {"Idempotency-Key": once})
        assert got == status, (method, path, got, text)
        return json.loads(text) if text.startswith("{") else text

    def link(self, customer):
        return self.api("POST", f"/customers/{customer}/links", status=201)["url"]

    def close_month(self):
        bills = self.api("POST", f"/month-ends/{MONTH}")["bills"]
        assert [(bill["state"], bill["total"]) for bill in bills if bill["customer"] in CUSTOMERS] == 3 * [("issued", "8.81")], bills


class Page:
    def __init__(self, link, width):
        self.browser, self.width = open_browser(), width
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False})
        self.browser.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(ROOT)})
        # Other tests make and remove networks of containers.
        for _ in range(5):
            self.browser.get("about:blank")
            self.browser.get(link)
            if not any(NETWORK_CHANGED in entry["message"] for entry in self.browser.get_log("browser")):
                break

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            print(self.text(), self.browser.get_log("browser"))
        self.browser.quit()

    def find(self, selector):
        return until(f"the page has {selector}", lambda: self.browser.find_elements(By.CSS_SELECTOR, selector))[0]

    def text(self):
        return self.browser.execute_script("return document.body.innerText").replace("\u00a0", " ")

    def says(self, *texts):
        until(f"the page says {texts}", lambda: all(text in self.text() for text in texts))

    def click(self, label, within=""):
        self.browser.find_element(By.XPATH, f"{within}//button[.='{label}']").click()

    def check(self, name):
        self.find(".mark")
        assert self.browser.execute_script("return document.documentElement.scrollWidth") <= self.width, name
        assert not self.browser.find_elements(By.CSS_SELECTOR, "header b, h1 i, .thread img"), "a text has become markup"
        height = self.browser.execute_script("return document.documentElement.scrollHeight")
        clip = {"x": 0, "y": 0, "width": self.width, "height": height, "scale": 1}
        shot = self.browser.execute_cdp_cmd("Page.captureScreenshot", {"captureBeyondViewport": True, "clip": clip})
        (SHOTS / f"portal-{name}-{self.width}.png").write_bytes(base64.b64decode(shot["data"]))


def from_link_to_acceptance(portal, customer, width):
    link = portal.link(customer)
    with Page(link, width) as page:
        page.says(f'<i>{customer}</i>, "Söhne" & Co', "Müller <b>Hosting</b>", f"{customer}-server", "€3.60 / hour", "Bill 1 of €8.81 is due on", "Your prices change on", "until then €0.001")
        assert link.split("#")[1] not in page.browser.current_url and not page.browser.get_cookies()
        assert page.find("header img").get_property("naturalWidth") == 20
        page.find("input.amount").send_keys("1.500\n")
        page.says("Write an amount above 0")
        page.find("input.amount").send_keys("\b\b\b\b500,5\n")
        page.says("of €1,500.50 used")
        assert portal.api("GET", f"/customers/{customer}/preferences")["budget"] == "1500.50"
        page.check("overview")

        page.find("a[href='#/bills/1']").click()
        page.says("€8.81", "2,400 × €0.001 / second")
        page.find("#line-2 summary").click()
        page.says(f"{customer}-job-17", "16 min 41 s", "Runs: 3 of 3")
        page.find("#line-2 input").send_keys("<img src=x> ran twice\n")
        page.says("There is no answer yet", "You disputed line 2")
        assert "Accept" not in page.text()
        (dispute,) = portal.api("GET", "/disputes")["items"]
        assert (dispute["customer"], dispute["line"], dispute["reason"]) == (customer, 2, "<img src=x> ran twice")
        portal.api("POST", f"/customers/{customer}/bills/1/disputes/2/answer", {"text": "Es waren drei Läufe"})
        page.browser.refresh()
        page.says("Es waren drei Läufe", "answered")
        page.check("bill")
        page.find(".thread input").send_keys("which three?\n")
        page.says("You: which three?")
        portal.api("POST", f"/customers/{customer}/bills/1/disputes/2/answer", {"text": "see the list"})
        page.browser.refresh()
        page.says("see the list", f"Invoice number: provider/{customer}/1", "Pay to account 4711.")
        page.click("Accept")
        page.browser.switch_to.alert.accept()
        page.says("You accepted the bill")
        page.check("accepted")
        assert portal.api("GET", f"/customers/{customer}/bills/1")["state"] == "accepted"

        page.click("Receipt", "//div[div[contains(., 'You accepted')]]/div")
        assert "valid" in e2l("verify", until("the receipt is downloaded", lambda: next(ROOT.glob(f"receipt-{customer}-*.json"), None)))
        for button, file in [("Download PDF", ROOT / f"{customer}-1.pdf"), ("As a page", ROOT / f"{customer}-1.html")]:
            page.click(button)
            until("the bill is downloaded", file.exists)
            assert "only Example Hosting vouches" in e2l("verify", file, "--genesis", ROOT / "genesis.json", "--allow", "issuer-only")

        for _ in range(2):
            bill = portal.api("POST", f"/customers/{customer}/bills/1/credit-notes", {"amount": "1.00", "text": "<b>Outage", "line": 2.0}, status=201, once=f"credit-{customer}")
        assert [(one["number"], one["total"]) for one in bill["credit_notes"]] == [(f"provider/{customer}/1-C1", "1.19")]
        until("a backup has it", lambda: portal.api("GET", f"/customers/{customer}/bills/1")["is_backed_up"])
        page.browser.refresh()
        page.says("Credit notes", "<b>Outage", "gave a credit note", "€7.62 after credit notes")
        page.check("credited")
        page.click("Download PDF", "//section[h2[contains(., 'Credit notes')]]/div")
        until("the credit note is downloaded", (note := ROOT / f"{customer}-1-C1.pdf").exists)
        assert "1.19 EUR in your favour" in e2l("verify", note)

        portal.api("PUT", f"/customers/{customer}/preferences", {"budget": "99"})
        Select(page.find("select")).select_by_value("de")
        page.says("Rechnung 1", "8,81 €", "anerkannt")
        page.find("a.brand").click()
        page.says("Läuft gerade", "von 1.500,50 € verbraucht")
        page.check("german")
        until("the panel's budget stays", lambda: portal.api("GET", f"/customers/{customer}/preferences") == {"budget": "99", "language": "de"})
        complaints = [entry for entry in page.browser.get_log("browser") if entry["level"] == "SEVERE" and NETWORK_CHANGED not in entry["message"]]
        assert not complaints, complaints

        e2l("customer", "link", customer, "--revoke")
        page.browser.refresh()
        page.says("a link that is still valid")


# Changes what the portal answers, before the page reads it.
FORGERY = """
    const original = Response.prototype.json;
    Response.prototype.json = async function () {
        const data = await original.call(this);
        if (data.proofs) %s;
        return data;
    };
"""


def compare_bills(portal):
    """Bills coyote's month again in two parts: two jobs, and then one job with a charge."""
    e2l("statement", "cancel", "provider/coyote/1")
    e2l("statement", "issue", "provider/coyote", "--until", f"{MONTH}-12")
    e2l("customer", "charge", "coyote", "40.00", "<b>Migration")
    review = json.loads(e2l("statement", "draft", "--all", "--month", MONTH, "-o", "json"))["attention"]
    assert [one["subject"] for one in review if one["kind"] == "large changes"] == ["coyote"], review
    e2l("statement", "issue", "provider/coyote", "--month", MONTH)
    link = portal.link("coyote")
    until("a backup has the bills", lambda: portal.send("GET", "/account/bills/3", link.split("#")[1])[0] == 200)
    first, second = (float(portal.api("GET", f"/customers/coyote/bills/{number}")["total"]) for number in [2, 3])
    with Page(link + "/bills/3", 390) as page:
        assert "except what Müller <b>Hosting</b> has added" in page.find(".mark").text
        page.find("#comparison summary").click()
        page.says("<b>Migration\nNot on the last bill\n+€40.00", "Quantity (second): 2,000 → 1,000", f"€{first:.2f} → €{second:.2f}\n+€{second - first:.2f}")
        assert page.find("#comparison .item").text.startswith("<b>Migration") and "coyote-site/app" in page.find("#comparison").text
        page.check("comparison")
        page.browser.execute_script("location.hash = '#/bills/2'")
        page.says("Invoice number: provider/coyote/2")
        page.find("#comparison summary").click()
        page.says("All earlier bills are cancelled.")


def browser():
    (ROOT / "logo.svg").write_text('<svg xmlns="http://www.w3.org/2000/svg" width="20" height="20"><circle cx="10" cy="10" r="9" fill="teal"/></svg>')
    plan = (ROOT / "plan.toml").read_text().replace('name = "pro"', 'name = "basic"').replace("version = 1", "version = 2")
    (ROOT / "next.toml").write_text(re.sub(r'from = ".*"', f'from = "{LAST_DAY + datetime.timedelta(70)}"', plan))
    e2l("tariff", "publish", ROOT / "next.toml")
    with Portal('logo = "logo.svg"') as portal:
        portal.close_month()
        from_link_to_acceptance(portal, "alpaca", 390)
        from_link_to_acceptance(portal, "bison", 1280)
        link = portal.link("coyote")
        with Page(link, 390) as page:
            page.find(".mark")
            for view, change in [
                ("/", 'data.answer.cost.unbilled.total = "0.01"'),
                ("/", 'data.proofs.packed = data.proofs.packed.slice(0, -200)'),
                ("/bills/1", 'data.answer.runs[1][0].quantity = "1"'),
            ]:
                script = page.browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": FORGERY % change})
                page.browser.get("about:blank")
                page.browser.get(link + view)
                page.says("do NOT follow from their proofs")
                assert "€" not in page.text()
                page.browser.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", script)
        compare_bills(portal)


HOSTING = """
    name = "hosting"
    version = 1
    currency = "EUR"
    from = "%s"
    month_begins = "start"
    recorded_by = "provider"
    late_days = 100
    taxes = [{ name = "VAT", percent = "19", included = true }]
    lines = [
        { name = "Servers", per = "hour", price = "0.01", step_seconds = 3600, most_each = "672" },
        { name = "GPUs", per = "gpu-hour", model = "t4", price = "0.50", step_seconds = 60 },
        { name = "Volumes", per = "gib-month", reading = "volume", price = "0.10" },
        { name = "Traffic", per = "gb", reading = "traffic", price = "0.02" },
        { name = "Addresses", per = "month", reading = "address", price = "1.00" },
        { name = "Minimum", per = "month", minimum = true, price = "9.99" },
    ]
"""


def terms():
    """The months of `dingo` begin on the 15th. Its first one has 10 GiB, and so falls short of the minimum."""
    opened = (LAST_DAY.replace(day=1) - datetime.timedelta(1)).replace(day=15)
    (ROOT / "hosting.toml").write_text(HOSTING % opened)
    e2l("tariff", "publish", ROOT / "hosting.toml")
    e2l("customer", "add", "dingo", "--plan", "hosting", "--project", "dingo-site", "--from", str(opened))
    for reading in [
        f"volume 10GiB --project dingo-site --resource db-data --at {opened} --holds 32d",
        f"volume 1GiB --project dingo-site --resource <img>old --at {MONTH}-20",
        "volume 12.5GiB --project dingo-site --resource db-data",
        "traffic 7GB --project dingo-site --counter",
        "unpriced 1 --project dingo-site --resource spare",
        "volume 3GB --project bison-site --resource bison-data",
    ]:
        e2l("customer", "reading", "add", *reading.split())
    e2l("statement", "issue", "--customer", "dingo", "--until", f"{MONTH}-15")
    with Portal() as portal:
        link = portal.link("dingo")
        assert b"bison" not in unpacked(portal.send("GET", "/account/overview", link.split("#")[1])[1])
        until("a backup has the bill", lambda: portal.api("GET", "/customers/dingo/bills/1")["is_backed_up"])
        with Page(link, 390) as page:
            page.says("Volumes: db-data", "12.5 GiB", "<img>old", "not renewed", "7 GB", "its increase is billed", "fixed when it was recorded")
            page.says("each begun hour", "at most 672 hours", "model t4", "€1.00 / item-month", "a minimum", "Prices include 19% VAT", "begins on day 15")
            assert not re.search("spare|before tax|undefined", page.text()), page.text()
            page.check("terms")

            portal.api("POST", "/readings", {"readings": [{"project": "dingo-site", "name": "traffic", "value": "5007GB", "kind": "counter"}]})
            assert float(portal.api("GET", "/customers/dingo/cost")["month_so_far"]["total"]) >= 100
            page.browser.refresh()
            page.says("5,007 GB", "Readings: traffic")

            page.find("a[href='#/bills/1']").click()
            page.says("10 × €0.10 / GiB-month", "minimum of €9.99", "€8.99", "Total before tax", "€8.39", "€1.60", "Included in the charges", "fixed when it was recorded")
            page.check("terms-bill")
            Select(page.find("select")).select_by_value("de")
            page.says("Mindestumsatz", "Nettobetrag")
            page.find("a.brand").click()
            page.says("Messwerte", "12,5 GiB", "Die Preise enthalten 19 % VAT")
            page.check("terms-german")
            page.browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": FORGERY % 'data.answer.readings[0].value = "1"'})
            page.browser.refresh()
            page.says("NICHT aus ihren Nachweisen")


class Mailbox:
    """An SMTP server that demands STARTTLS and a password."""

    def __init__(self, port, context):
        self.mails, self.full = [], "dingo@example.org"
        self.controller = Controller(
            self, hostname="127.0.0.1", port=port, tls_context=context, require_starttls=True, auth_required=True,
            authenticator=lambda *given: AuthResult(success=given[-1].password == b"pass word", handled=False),
        )

    async def handle_RCPT(self, _server, _session, envelope, address, _options):
        envelope.rcpt_tos.append(address)
        return "452 The mailbox is full" if address == self.full else "250 OK"

    async def handle_DATA(self, _server, _session, envelope):
        self.mails.append((envelope.rcpt_tos, email.message_from_bytes(envelope.content, policy=email.policy.default)))
        return "250 OK"

    def to(self, customer, words):
        return until(f"{customer} gets a mail with {words}", lambda: [
            mail for to, mail in self.mails if to == [f"{customer}@example.org"] and words in mail["Subject"]
        ])


class Receiver(http.server.BaseHTTPRequestHandler):
    """Takes webhooks that the standard's own library verifies, unless `status` is set to an error."""

    status, events = 503, {}

    def do_POST(self):
        event = Webhook(SECRET).verify(self.rfile.read(int(self.headers["content-length"])), dict(self.headers))
        if Receiver.status == 204:
            Receiver.events[self.headers["webhook-id"]] = event
        self.send_response(Receiver.status)
        self.end_headers()

    def log_message(self, *_):
        pass

    @staticmethod
    def got(kind, count):
        def found():
            return sorted((event["data"] for event in Receiver.events.values() if event["type"] == kind), key=lambda data: data["customer"])

        return until(f"{count} webhooks {kind} arrive", lambda: len(found()) == count and found())


def messages():
    context, smtp, metrics = certify(), free_port(), free_port()
    mailbox, receiver = Mailbox(smtp, context), http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
    receiver.socket = context.wrap_socket(receiver.socket, server_side=True)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    portal = Portal(f"""
        mail = {{ server = "localhost:{smtp}", from = "billing@example.org", user = "billing", password = "pass word" }}
        webhook = {{ url = "https://localhost:{receiver.server_port}/hooks", secret = "{SECRET}" }}
        metrics.listen = "127.0.0.1:{metrics}"
    """)

    def metric(name):
        text = urllib.request.urlopen(f"http://127.0.0.1:{metrics}/metrics").read().decode()
        return float(re.search(rf"^e2l_portal_{name} (.*)$", text, re.MULTILINE)[1])

    # While no backup can be written, no bill leaves the portal.
    earlier = (LAST_DAY.replace(day=1) - datetime.timedelta(1)).replace(day=1)
    e2l("customer", "add", "dingo", "--plan", "basic", "--from", str(earlier), "--email", "dingo@example.org")
    e2l("customer", "end", "dingo", str(LAST_DAY + datetime.timedelta(1)))
    e2l("customer", "add", "emu", "--plan", "basic", "--from", f"{MONTH}-01")
    with portal:
        until("the first backup is taken", lambda: portal.api("GET", "/status")["last_backup"])
        until("dingo's bill is overdue", lambda: metric("overdue_customers") >= 1)
        portal.api("PUT", "/customers/bison/preferences", {"language": "de"})
        (ROOT / "backups/.unfinished").write_text("in the way")
        e2l("statement", "issue", "provider/alpaca", "--month", MONTH)
        until("the failure shows", lambda: portal.send("GET", "/healthz", "")[0] == 503 and metric("waiting_deliveries") == 2)
        assert "cannot write a backup" in portal.api("GET", "/status")["backup_error"]
        assert portal.api("GET", "/customers/alpaca/bills/1/file", status=409)["code"] == "not_backed_up"
        assert portal.send("GET", "/account/bills/1", portal.link("alpaca").split("#")[1])[0] == 409
        assert [one["failures"] for one in portal.api("GET", "/deliveries")["items"]] == [0, 0]
    (ROOT / "backups/.unfinished").unlink()

    # It closes the month by itself, but cannot write one of the bills.
    portal.settings = "month_end_day = 1\n" + portal.settings
    (in_the_way := ROOT / f"bills/{MONTH}/coyote-1.html").mkdir(parents=True)
    with portal:
        until("the month-end fails", lambda: "coyote-1.html" in (portal.api("GET", "/status")["month_end_error"] or ""))
    in_the_way.rmdir()

    # Neither the mail server nor the receiver works.
    with portal:
        until("both channels fail", lambda: {one["channel"] for one in portal.api("GET", "/deliveries")["items"] if one["error"]} == {"mail", "webhook"})
        until("all bills are in the journal", lambda: portal.send("GET", f"/api/v1/month-ends/{MONTH}/journal", portal.key)[1].count(",bill,") == 5)
        until("the metrics follow", lambda: metric("waiting_deliveries") >= 9 and metric("failing_deliveries") and not metric("overdue_customers"))
        assert "503 Service Unavailable" in " ".join(e2l("portal", "outbox").split())

    mailbox.controller.start()
    Receiver.status = 204
    with portal:
        issued = Receiver.got("bill.issued", 5)
        assert issued[0] == {"customer": "alpaca", "bill": 1, "total": "8.81", "currency": "EUR"}, issued
        (mail,), _, _ = mailbox.to("alpaca", "Your bill 1"), mailbox.to("bison", "Ihre Rechnung 1"), mailbox.to("coyote", "Your bill 1")
        assert mail["To"].addresses[0].display_name == '<i>alpaca</i>, "Söhne" & Co' and mail["From"].addresses[0].display_name == "Müller <b>Hosting</b>"
        assert "Invoice number: provider/alpaca/1 Pay to account 4711." in " ".join(mail.get_body().get_content().split())
        (attached,) = mail.iter_attachments()
        assert (attached.get_filename(), attached.get_content_type()) == ("alpaca-1.pdf", "application/pdf")
        (ROOT / "mailed.pdf").write_bytes(attached.get_payload(decode=True))
        assert "8.81" in e2l("verify", ROOT / "mailed.pdf")
        *older, backup = sorted((ROOT / "backups").iterdir())
        assert all(one.name[:10] < backup.name[:10] for one in older), "a day has one backup"
        assert (backup / "customers.db").exists() and e2l("peer", "audit", "--data-dir", backup / "data")
        secret = re.search(r"/#(\w+)/bills/1\s", mail.get_body().get_content())[1]
        assert any(link["id"] in mail["Message-ID"] for link in portal.api("GET", "/customers/alpaca/links")["items"])

        assert portal.send("POST", "/account/bills/1/disputes", secret, {"line": 2, "reason": "too long"})[0] == 204
        assert Receiver.got("bill.disputed", 1) == [{"customer": "alpaca", "bill": 1, "line": 2}]
        assert "e2l statement show provider/alpaca/1" in mailbox.to("billing", "alpaca disputes bill 1")[0].get_content()
        e2l("statement", "answer", "provider/alpaca/1", "--line", "2", "--text", "it is right")
        mailbox.to("alpaca", "has answered on bill 1")

        cost = float(portal.api("GET", "/customers/alpaca/cost")["month_so_far"]["total"])
        for customer, budget in [("alpaca", cost / 0.9), ("coyote", cost / 2), ("bison", cost * 2 + 1)]:
            portal.api("PUT", f"/customers/{customer}/preferences", {"budget": f"{budget:.4f}"})
        assert [(one["customer"], one["percent"]) for one in Receiver.got("budget.reached", 2)] == [("alpaca", 80), ("coyote", 100)]
        mailbox.to("alpaca", "80% of your budget")
        mailbox.to("coyote", "100% of your budget")

        until("only dingo's mail waits", lambda: ["mailbox is full" in (one["error"] or "") for one in portal.api("GET", "/deliveries")["items"]] == [True])
        # Each attempt has a link while it lasts.
        until("no link of the failed mail is left", lambda: not portal.api("GET", "/customers/dingo/links")["items"])
        assert "has not sent a bill" in portal.api("POST", "/customers/dingo/erase", status=409)["error"]
        mailbox.full = None
        e2l("portal", "outbox", "--retry")
        mailbox.to("dingo", "Your bill 1")
        until("nothing waits", lambda: not portal.api("GET", "/deliveries")["items"])
        portal.api("POST", "/customers/dingo/erase")

    # A cancelled bill is issued again only by a person, even if another bill is due.
    e2l("statement", "cancel", "provider/coyote/1")
    e2l("customer", "add", "fox", "--plan", "basic", "--from", f"{MONTH}-01")
    with portal:
        (mail,) = mailbox.to("coyote", "is cancelled")
        assert [one.get_filename() for one in mail.iter_attachments()] == ["coyote-1-C1.pdf", "coyote-1.pdf"]
        until("the month-end holds it back", lambda: "held bills back (1)" in (portal.api("GET", "/status")["month_end_error"] or ""))
        assert [len(portal.api("GET", f"/bills?customer={name}")["items"]) for name in ["coyote", "fox"]] == [1, 1]
        portal.api("POST", f"/month-ends/{MONTH}")
        assert "It replaces bill provider/coyote/1" in mailbox.to("coyote", "Your bill 2")[0].get_body().get_content()
        portal.send("POST", f"/api/v1/month-ends/{LAST_DAY + datetime.timedelta(1):%Y-%m}", portal.key)
        assert not list(ROOT.glob("bills/*/.unfinished"))
    mailbox.controller.stop()
    assert len(mailbox.mails) == 10, "each mail was sent once"
    assert secret not in portal.log.read_text() and "@example.org" not in portal.log.read_text()


def manage_customers(portal):
    new = {"customer": "dingo", "plan": "basic", "projects": ["dingo-site"], "name": "Dingo Zyxwv", "address": ["Hof 1"], "from": f"{MONTH}-01"}
    added = portal.api("POST", "/customers", new, 201, once="add")
    assert portal.api("POST", "/customers", new, 201, once="add") == added and len(added["changes"]) == 1
    assert portal.api("POST", "/customers", new, 409)["code"] == "refused"
    assert portal.api("POST", "/customers", new | {"name": "x"}, 409, once="add")["code"] == "key_reused"
    assert "belongs to alpaca" in portal.api("PATCH", "/customers/dingo", {"projects": ["alpaca-site"]}, 409, once="change")["error"]
    portal.api("PATCH", "/customers/dingo", {"discount": "50", "from": f"{MONTH}-01", "taxes": []}, once="change")
    for wrong in [b"[]", b"{", {"plam": "pro"}, {"discount": 10}]:
        assert portal.api("PATCH", "/customers/dingo", wrong, 400)["code"] == "malformed"
    assert portal.api("GET", "/customers/nobody/cost", status=404)["code"] == portal.api("GET", "/nothing", status=404)["code"] == "not_found"

    owed = portal.api("GET", "/customers/dingo/cost")["unbilled"]["net"]
    for _ in range(2):
        portal.api("POST", "/customers/dingo/charges", {"amount": "40.00", "text": "Migration"}, 201, once="charge")
    dingo = portal.api("POST", "/customers/dingo/credits", {"amount": "5.00", "text": "Outage"}, 201)
    assert [one["amount"] for one in dingo["next_bill"]] == ["40.00", "-5.00"] and dingo["name"] == "Dingo Zyxwv" and dingo["taxes"] == []
    assert abs(float(portal.api("GET", "/customers/dingo/cost")["unbilled"]["net"]) - float(owed) - 35) < 0.011

    sheet = f"customer;plan;projects;from\r\nemu;pro;emu-site;{MONTH}-01\r\n".encode()
    assert portal.api("POST", "/imports", sheet + b"fox;gold;;2027-01-01\r\n", 409)["rows"][0]["row"] == 3
    assert '"K7"' in portal.api("POST", "/imports", sheet + b"K7;pro;;2027-01-01\r\n", 409)["rows"][0]["error"]
    assert portal.api("POST", "/imports?dry_run=true", sheet) == portal.api("POST", "/imports", sheet)
    first = portal.api("GET", "/customers?limit=3")
    second = portal.api("GET", f"/customers?limit=3&after={first['next']}")
    assert [one["customer"] for one in first["items"] + second["items"]] == [*CUSTOMERS, "dingo", "emu"] and second["next"] is None

    portal.api("PUT", "/customers/dingo/end", {"until": str(LAST_DAY + datetime.timedelta(1))})
    assert "not issued" in portal.api("POST", "/customers/dingo/erase", status=409)["error"]
    assert {bill["state"] for bill in portal.api("GET", f"/month-ends/{MONTH}")["bills"]} == {"ready"}
    portal.close_month()
    assert portal.api("POST", "/customers/emu/bills/1/cancel")["state"] == "cancelled"
    assert [bill["total"] for bill in portal.api("GET", f"/bills?month={MONTH}&customer=dingo")["items"]] == ["37.50"]
    link = portal.api("POST", "/customers/dingo/links?days=1", status=201, once="link")
    assert portal.api("POST", "/customers/dingo/links?days=1", status=201, once="link") == link
    secret, stored = link["url"].split("#")[1], ROOT / "actors/provider/admin/customers.db"
    assert secret.encode() not in stored.read_bytes() and portal.key.encode() not in stored.read_bytes()
    assert portal.send("GET", "/account", secret)[0] == 200
    assert "tax law" in portal.api("POST", "/customers/dingo/erase")["warnings"][0]
    repeated = [
        portal.send("POST", "/api/v1" + path, portal.key, body, {"Idempotency-Key": once})[1]
        for path, body, once in [("/customers", new, "add"), ("/customers/dingo/charges", {"amount": "40.00", "text": "Migration"}, "charge")]
    ]
    assert "Zyxwv" not in str(repeated) and json.loads(repeated[1])["next_bill"] == [], repeated
    assert portal.send("GET", "/account", secret)[0] == 401 and b"Zyxwv" not in stored.read_bytes()

    reader = e2l("portal", "key", "create", "reader", "--read-only")
    portal.api("GET", "/plans", key=reader)
    portal.api("POST", "/customers/alpaca/links", status=403, key=reader)
    e2l("portal", "key", "revoke", "reader")
    portal.api("GET", "/plans", status=401, key=reader)


def unpacked(text):
    """Returns an answer or a bill together with the bytes of its proofs."""
    if "<template" in text:
        text = text.replace("\n", "")
    proofs = re.findall(r'"(?:packed|proofs)":"([^"]+)"', text)
    receipts = re.findall(r'"([0-9a-f]{200,})"', text)
    return b"".join([text.encode(), *(zlib.decompress(base64.b64decode(one)) for one in proofs), *map(bytes.fromhex, receipts)])


def try_others_names(portal):
    secret = portal.link("alpaca").split("#")[1]
    portal.api("POST", "/customers/bison/bills/1/disputes", {"line": 1, "reason": "bison objects"}, 201)
    portal.api("POST", "/customers/alpaca/bills/1/disputes", {"line": 1, "reason": "alpaca objects"}, 201)
    (issuing, own), (_, foreign) = ([said["tx_id"] for said in json.loads(portal.send("GET", "/account/bills/1", one)[1])["answer"]["said"][:2]]
                                  for one in [secret, portal.link("bison").split("#")[1]])

    def ask(method, path, body=None):
        status, text, _ = portal.send(method, path, portal.link("alpaca").split("#")[1], body)
        assert not re.search(b"bison|coyote|dingo|emu-site", unpacked(text)), (path, text[:300])
        return status, text

    for path in ["", "/overview", "/bills/1", "/bills/1/file", f"/bills/1/receipts/{own}"]:
        status, text = ask("GET", f"/account{path}?customer=bison&account=provider/bison")
        assert status == 200 and b"alpaca" in unpacked(text), path
        assert b"alpaca-job" in unpacked(text) or path.count("/") != 2
    for transaction in [foreign, issuing, "0" * 64]:
        assert ask("GET", f"/account/bills/1/receipts/{transaction}") == (404, '{"code":"not_found"}')

    described = json.loads(portal.send("GET", "/api/v1/openapi.json", "")[1])["paths"]
    endpoints = [(method.upper(), "/api/v1" + path) for path, methods in described.items() for method in methods]
    assert len(endpoints) > 30
    endpoints += [("GET", f"/api/v1/proofs/{name}?pages={{customer}}") for name in ["logs", "state", "block"]]
    endpoints += [(method, "/account" + path) for method, path in [
        ("GET", "/{customer}"), ("PUT", "/preferences"), ("GET", "/bills/{customer}"), ("GET", "/bills/{customer}/file"),
        ("GET", "/bills/1/receipts/{customer}"), ("POST", "/bills/{customer}/accept"), ("POST", "/bills/1/disputes"),
        ("DELETE", "/bills/1/disputes/{customer}"),
    ]]
    for method, path in endpoints:
        answers = [
            ask(method, re.sub(r"\{\w+\}", "1", path.replace("{customer}", name)), None if method == "GET" else {"customer": name})
            for name in ["bison", "nobody"]
        ]
        assert answers[0] == answers[1] and answers[0][0] >= 400, (method, path, answers)
    assert portal.api("GET", "/customers/bison/bills/1")["state"] == "disputed"

    assert portal.send("GET", "/account", portal.key)[0] == 401
    assert portal.send("PUT", "/account/preferences", secret, b" " * 5000)[0] == 413
    assert [portal.send("GET", path, secret, headers={"Sec-Fetch-Site": "cross-site"})[0] for path in ["/", "/account"]] == [200, 403]
    headers = portal.send("GET", "/", "")[2]
    assert "default-src 'none'" in headers["Content-Security-Policy"] and headers["Referrer-Policy"] == "no-referrer"
    until("the link's rate is limited", lambda: any(portal.send("GET", "/account", secret)[0] == 429 for _ in range(30)))
    assert ask("GET", "/account")[0] == 200 and secret not in portal.log.read_text()


def api():
    portal = Portal()
    with portal:
        manage_customers(portal)
        try_others_names(portal)

    (ROOT / "open.toml").write_text('name = "x"\nlisten = "0.0.0.0:0"')
    assert "behind_proxy" in e2l("portal", "--config", ROOT / "open.toml", code=2)
    assert "--behind-proxy" in e2l("console", "--listen", "0.0.0.0:0", code=2)
    certify()
    portal.settings += f'url = "https://localhost:{portal.port}"\ntls = {{ certificate = "cert.pem", key = "key.pem" }}'
    with portal:
        assert portal.link("alpaca").startswith("https://localhost")
        # The client trusts only the renewed certificate.
        certify()
        portal.api("GET", "/status")

    options = ["--api-only", "--listen", "127.0.0.1:0", "--tls-certificate", "cert.pem", "--tls-key", "key.pem"]
    with subprocess.Popen([E2L, "console", "--network", ROOT, *options], cwd=ROOT, stderr=subprocess.PIPE, text=True) as console:
        try:
            portal.url, key = re.search(r"(https://.*?)/api.*Bearer (\w+)", console.stderr.readline()).groups()
            assert [portal.send("GET", "/api/v1/usage", one)[0] for one in [key, "0"]] == [200, 403]
        finally:
            console.kill()


def stall(*peers):
    writes = {
        "/customers/alpaca/charges": {"amount": "40.00", "text": "Migration"},
        "/customers/bison/bills/1/disputes/1/answer": {"text": "It is right"},
    }
    with Portal() as portal:
        portal.close_month()
        portal.api("POST", "/customers/bison/bills/1/disputes", {"line": 1, "reason": "Is it?"}, 201)
        for path, body in writes.items():
            try:
                for peer in peers:
                    os.kill(int(peer), signal.SIGSTOP)
                for _ in range(2):
                    assert portal.api("POST", path, body, 503, once=path)["code"] == "unavailable"
            finally:
                for peer in peers:
                    os.kill(int(peer), signal.SIGCONT)
            until("it is noted", lambda path=path, body=body: portal.send("POST", "/api/v1" + path, portal.key, body, {"Idempotency-Key": path})[0] < 300)
        assert len(portal.api("POST", "/customers/alpaca/credits", {"amount": "1.00", "text": "Later"}, 201)["next_bill"]) == 2
        assert portal.api("GET", "/disputes")["items"][0]["answers"] == ["It is right"]


def verify(*arguments, code):
    """`e2l verify` of a customer, who has no network."""
    done = subprocess.run([E2L, "verify", *arguments], capture_output=True, text=True, check=False, cwd=ROOT / "bills",
                          env={"HOME": str(ROOT / "customer")})
    assert done.returncode == code, (arguments, done.stdout, done.stderr)
    return " ".join((done.stdout + done.stderr).split())


def stamp_and_issue(authority, today):
    """Leaves the bills of `dingo`, who came three days ago, and of the others."""
    e2l("customer", "add", "dingo", "--plan", "basic", "--name", "Dingo", "--from", str(today - datetime.timedelta(3)))
    assert "no time-stamping authority is named" in e2l("statement", "stamp", code=2)
    late, url = Authority(ROOT / "late").serve(ahead=86400), authority.serve()
    os.environ["E2L_STAMP_AUTHORITIES"] = f"http://127.0.0.1:{free_port()}, {late}, {url}"
    said = " ".join(e2l("doctor", code=1).split())
    assert "is not this machine's" in said and "no public root certifies Test signer" in said, said
    e2l("statement", "stamp")

    issue = ["statement", "issue", "--all", "--out", ROOT / "bills", "--until"]
    authority.is_down = True
    assert "Nothing is issued" in " ".join(e2l(*issue, str(today - datetime.timedelta(2)), code=2).split())
    assert json.loads(e2l("statement", "list", "-o", "json")) == []
    authority.is_down, authority.requests = False, 0
    e2l(*issue, str(today - datetime.timedelta(2)))
    assert authority.requests == 1
    e2l("statement", "issue", "--customer", "dingo", "--until", f"{today - datetime.timedelta(1)}T12:00", "--out", ROOT / "bills/dingo-2.html")
    del os.environ["E2L_STAMP_AUTHORITIES"]
    assert "your settings lack the authority" in " ".join(e2l("statement", "issue", "--customer", "dingo", "--until", str(today), code=1).split())
    return url


def verify_on_page(authority, fingerprint):
    (ROOT / "verify.html").write_text(e2l("verify-page"))
    assert (ROOT / "verify.html").stat().st_size <= 2_000_000
    with Page((ROOT / "verify.html").as_uri(), 900) as page:
        def drop(*files):
            page.browser.refresh()
            page.find("#files input").send_keys("\n".join(str(ROOT / "bills" / file) for file in files))

        drop("dingo-1.html")
        page.says("undecided", "Test signer, is not certified by a trusted root")
        drop("dingo-2.html", "dingo-1.html", authority.root)
        page.says("is NEW to you", "it continues provider/dingo/1")
        page.click("I have checked the earlier bill before, so I know its sender")
        page.says("This bill is valid", "provider/dingo/1 is valid", "dingo (Dingo): check that this is you")
        page.browser.execute_script("localStorage.clear()")
        drop(ROOT / "actors/provider/admin/customers.db")
        page.says("customers.db: this is not a bill")
        drop("dingo-2.html", "bison-1.html")
        page.says("cannot be checked", "not for the same account")
        drop("dingo-1.html", authority.root)
        page.says("undecided", "is NEW to you", "Test signer, by time stamps")
        page.browser.save_screenshot(str(SHOTS / "verify-new-network.png"))
        for typed, verdict in [("0" * 64, "another network than your fingerprint"), (fingerprint.upper(), "This bill is valid")]:
            page.find("#network input").clear()
            page.find("#network input").send_keys(typed + "\n")
            page.says(verdict)
        drop("dingo-2.html", authority.root)
        page.says("This bill is valid", "provider/dingo/2")
        page.browser.save_screenshot(str(SHOTS / "verify-stamped.png"))
        e2l("statement", "show", "provider/dingo/2", "--out", ROOT / "bills/dingo-2.pdf")
        drop("dingo-2.pdf", authority.root)
        page.says("This bill is valid", "printed pages are NOT checked")
        assert "Subtotal" in page.find("iframe").get_attribute("srcdoc")
        page.browser.save_screenshot(str(SHOTS / "verify-pdf.png"))


def stamp_by_portal(authority, url):
    """It stamps once a day. Its page notices a changed record."""
    metrics, os.environ["E2L_STAMP_AUTHORITIES"] = free_port(), url

    def is_overdue():
        return "\ne2l_portal_stamp_overdue 1" in urllib.request.urlopen(f"http://127.0.0.1:{metrics}/metrics").read().decode()

    with sqlite3.connect(ROOT / "actors/provider/admin/customers.db") as file:
        file.execute("UPDATE tokens SET time = time - 2 * 86400000000000")
    authority.is_down = True
    with Portal(f'metrics.listen = "127.0.0.1:{metrics}"') as portal:
        assert "503" in until("the stamp fails", lambda: portal.api("GET", "/status")["stamp_error"]) and is_overdue()
        authority.is_down = False
        until("the portal has caught up", lambda: not is_overdue() and not portal.api("GET", "/status")["stamp_error"])
        with Page(portal.link("bison"), 900) as page:
            page.check("remembered")
            page.browser.execute_script("""
                const [key] = Object.keys(localStorage), seen = JSON.parse(localStorage[key]);
                seen.logs["eventdb:owner/provider/project=bison-site"][0].length -= 1;
                localStorage[key] = JSON.stringify(seen);""")
            for _ in range(2):
                page.browser.refresh()
                page.says("The record has CHANGED")
            page.browser.save_screenshot(str(SHOTS / "portal-changed.png"))
            page.click("I know why: show the changed record")
            page.check("remembered")


def stamps():
    authority = Authority(ROOT / "authority")
    url = stamp_and_issue(authority, datetime.datetime.now(datetime.UTC).date())
    trust = ["--trust", authority.root]
    assert "nobody but Example Hosting" in verify("dingo-1.html", code=3)
    said = verify("dingo-1.html", *trust, code=3)
    assert "is NEW to you" in said, said
    fingerprint = re.search("fingerprint ([0-9a-f]{64})", said)[1]
    assert "it continues provider/dingo/1" in verify("dingo-2.html", "--previous", "dingo-1.html", *trust, code=0)
    verify("dingo-1.html", "--genesis", ROOT / "genesis.json", *trust, code=0)
    assert "another network" in verify("dingo-1.html", "--fingerprint", "0" * 64, *trust, code=1)
    verify("dingo-2.html", *trust, code=3)
    verify("dingo-1.html", "--fingerprint", fingerprint, *trust, code=0)
    assert "Test signer, by time stamps" in verify("dingo-2.html", *trust, code=0)
    # Nobody has stamped the beginning of last month.
    said = verify("bison-1.html", *trust, code=3)
    assert f"NO TIME STAMP from within seven days: {MONTH}-01 to" in said and "is NEW to you" in said, said
    data = (ROOT / "bills/dingo-1.html").read_text().replace("\n", "")
    packed = zlib.decompress(base64.b64decode(re.search('"stamps":"(.*?)"', data)[1]))
    assert b"dingo" in packed and not re.search(b"alpaca|bison|coyote", packed)
    verify_on_page(authority, fingerprint)
    stamp_by_portal(authority, url)


def schemathesis():
    environment = E2L.parent.parent / "schemathesis"
    if not (environment / "bin/schemathesis").exists():
        subprocess.run([sys.executable, "-m", "venv", environment], check=True)
        subprocess.run([environment / "bin/pip", "install", "--quiet", "schemathesis>=4,<5"], check=True)
    e2l("customer", "add", "c1042", "--plan", "basic", "--from", f"{MONTH}-01")
    with Portal() as portal:
        portal.close_month()
        options = ["--url", f"{portal.url}/api/v1", "-H", f"Authorization: Bearer {portal.key}", "--checks", "all", "--seed", "1", "-n", "40"]
        subprocess.run([environment / "bin/schemathesis", "run", f"{portal.url}/api/v1/openapi.json", *options], check=True, cwd=ROOT)


if __name__ == "__main__":
    {"browser": browser, "terms": terms, "messages": messages, "api": api, "stall": stall, "stamps": stamps, "schemathesis": schemathesis}[sys.argv[4]](*sys.argv[5:])
