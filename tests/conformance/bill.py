#!/usr/bin/env python3
"""Verifies bills of version 2, from docs/spec alone.

Usage: bill.py GENESIS [--trust ROOTS.pem] BILL...

A bill verifies if its proofs hold and are complete, its statement follows from them by rules 2 and is the one that its issuer
has signed, and its page is the one that the template gives. A credit note's amounts must also follow from that statement.
That is no verdict: a cancelled or contradicted bill verifies too.
With roots of time-stamping authorities, it also says what their stamps do not vouch for.
"""
import base64
import json
import re
import struct
import sys
import zlib
from collections import defaultdict
from collections.abc import Iterator
from datetime import date, timedelta
from fractions import Fraction
from itertools import pairwise, zip_longest
from pathlib import Path
from typing import Any

import billing_rules as rules
import check_vectors as formats
import jinja2
import stamps
from accounts import Account, buyer_of
from bill_proofs import (
    DAY,
    DECIMALS,
    EVER,
    SECOND,
    Calendar,
    Container,
    Exchange,
    Issue,
    Json,
    Ledger,
    Refused,
    Span,
    Version,
    View,
    both,
    compact,
    covers,
    exact,
    fixed,
    limit_in,
    merged,
    minus,
    nanoseconds,
    optional,
    parse,
    require,
    rfc3339,
    times,
    vat_category,
)
from billing_rules import (
    HIGHEST,
    LOWEST,
    ZERO,
    Correction,
    Evidence,
    Levy,
    Life,
    Line,
    Piece,
    rounded,
)
from readings import Series

OPENING, CLOSING = '<template id="e2l-proofs">', "</template>\n</html>"
LINE_BYTES = 900
GERMAN = formats.SPEC.parents[1] / "lib/billing/src/de.json"
METERED = ("cpu", "memory")
MALFORMED = (AssertionError, ArithmeticError, AttributeError, LookupError, RecursionError, TypeError, ValueError, struct.error, zlib.error)
REASONS = ("not inspected", "not told", "before the collector", "limits read late", "gap: unread", "gap: dropped", "gap: reset",
           "gap: rejected", "gap: delayed", "limits not read", "a collector cannot confirm a run", "a clock was set")


# --- The statement's JSON (billing.md, "JSON" and "Witnesses") ----------------------------------------------
def listed(found: set[Life] | set[Series]) -> Json | None:
    names = {one.container.name if isinstance(one, Life) else one.resource or one.owner for one in found}
    return {"count": len(found), "names": sorted(names)[:20]} if found else None


def reasons_of(line: Line) -> list[str]:
    """All that is uncertain, within the line's time, about the containers whose quantities differ."""
    found = set()
    for life in {piece.life for piece in line.usage.pieces if piece.adds[LOWEST] != piece.adds[HIGHEST]}:
        found |= {doubt.reason for doubts in life.doubt.values() for doubt in doubts if both(times([doubt]), [line.span])}
        if both(life.repeated, [line.span]):
            found.add("a clock was set")
        if not life.readings and (both(running(life), [line.span]) or any(covers([line.span], run.start) for run in life.runs)):
            found.add("limits not read")
    return sorted(found, key=REASONS.index)


def adding(line: Line) -> list[Piece]:
    """The pieces that add to either quantity, or would without `paused`."""
    return [piece for piece in line.usage.pieces
            if line.rate.meter not in METERED or any(piece.life.limits(line.rate, piece.since))]


def selected(life: Life, line: Line) -> list[Span]:
    return both([line.span], life.container.billed(line.version, line.rate))


def has_changed_limit(life: Life, line: Line) -> bool:
    known = [(one.since, limit_in(one.resources, line.rate.counts)) for one in life.readings if one.resources]
    return any(old != new and covers(selected(life, line), since) for (_, old), (since, new) in pairwise(known))


def lacking_limits(line: Line) -> tuple[set[Life], set[Life]]:
    """The containers that are billed without a limit, and those that count nothing because theirs is unknown."""
    rate, bills_highest = line.rate, line.version.bills == HIGHEST
    missing: set[Life] = set()
    unknown: set[Life] = set()
    for piece in (piece for piece in line.usage.pieces if rate.meter in METERED and (bills_highest or not piece.is_doubt)):
        resources, size = piece.life.resources(piece.since), piece.life.container.collector.size(rate.meter, piece.since)
        if resources is None:
            if not (size and bills_highest):
                unknown.add(piece.life)
        elif limit_in(resources, rate.counts) is None:
            (missing if size or rate.default_limit is not None else unknown).add(piece.life)
    return missing, unknown


def line_json(number: int, line: Line) -> Json:
    rate, version, usage, pieces = line.rate, line.version, line.usage, adding(line)
    lives, (without_limit, unknown_limit) = {piece.life for piece in pieces}, lacking_limits(line)
    spans = {life: selected(life, line) for life in lives}
    runs = {(piece.run, span) for piece in pieces if piece.run for span in spans[piece.life] if covers([span], piece.since)}
    months = list(version.calendar.months(line.span))
    share = version.share(months[0]) if rate.prices[1:] and not months[1:] else Fraction(1)
    tiers = [{"above": exact(above * share), "quantity": exact(units), "price": exact(price)}
             for (above, price), units in zip(rate.prices, line.tiers[version.bills], strict=True) if units]
    tally, capped = usage.tally, sum(usage.capped[version.bills].values(), ZERO)
    reading = tally and {"name": rate.json["reading"], "count": tally.count, **optional(lapsed=listed(tally.lapsed), late=listed(tally.late))}
    return {
        "number": number, "name": rate.name, "tariff_version": version.number, "since": rfc3339(line.span[0]),
        "until": rfc3339(line.span[1]), "per": rate.per,
        **optional(basis=rate.is_request and "requests", model=rate.model, reading=reading, minimum=rate.meter == "minimum",
                   step_seconds=rate.step // SECOND),
        "quantity": exact(usage.total[version.bills] / rate.unit), "price": rate.json["price"],
        **optional(tiers=rate.prices[1:] and tiers), "exact": exact(line.exact[version.bills]),
        "amount": fixed(line.amount, version.decimals), "lowest": fixed(min(line.amounts), version.decimals),
        "highest": fixed(max(line.amounts), version.decimals), "containers": len(lives),
        "runs": len(runs),
        "changed_limits": sum(rate.meter in METERED and has_changed_limit(life, line) for life in lives), "reasons": reasons_of(line),
        **optional(default_limit=rate.json.get("default_limit"), without_limit=listed(without_limit),
                   unknown_limit=listed(unknown_limit), above_caps=capped and exact(capped / rate.unit),
                   above_hosts=usage.above[version.bills] and exact(usage.above[version.bills] / rate.unit),
                   discount=version.discount, prorated=share != 1 and exact(share)),
    }


def correction_json(correction: Correction) -> Json:
    number, line, before, now = correction
    amounts = {"before": before.amount, "now": now.amount, "amount": now.amount - before.amount}
    return {"statement": number, "line": line, "name": now.rate.name,
            **{name: fixed(amount, now.version.decimals) for name, amount in amounts.items()}}


def excess(line: Line) -> Fraction:
    """By how much a line exceeds the amount of its lowest quantity. With tiers, that can be the higher amount."""
    return max(line.amount - line.amounts[LOWEST], ZERO)


def services_of(lines: list[Line], decimals: int) -> list[Json]:
    # A group sorts as its rank and its name.
    amounts: dict[tuple[int, str], Fraction] = defaultdict(Fraction)
    for line in lines:
        end, usage = line.version.bills, line.usage
        shares: dict[Life, Fraction] = defaultdict(Fraction)
        for piece in usage.pieces:
            shares[piece.life] += piece.adds[end] * (piece.until - piece.since)
        borne = sum(usage.bears[end].values())
        for life, weight in usage.bears[end].items() if borne else []:
            shares[life] -= usage.above[end] * weight / borne
        for life, lost in usage.capped[end].items():
            shares[life] -= lost
        groups: dict[tuple[int, str], Fraction] = defaultdict(Fraction)
        if line.rate.meter in rules.WITHOUT_CONTAINERS:
            amounts[(2, line.rate.reading[0]) if line.rate.reading else (3, "fees")] += line.amount
        for life, share in shares.items():
            project, service = life.container.project, life.container.service
            groups[(0, f"{project}/{service}" if project else service) if service else (1, "no_service")] += share
        running = given = ZERO
        for group in sorted(group for group, share in groups.items() if share):
            running += line.amount * groups[group] / usage.total[end]
            amounts[group] += rounded(running, line.version.decimals) - given
            given = rounded(running, line.version.decimals)
    ranked = sorted(amounts.items(), key=lambda pair: (-pair[1], pair[0]))
    if len(ranked) > 20:
        ranked[19:] = [((4, "others"), sum((amount for _, amount in ranked[19:]), ZERO))]
    named = {0: "service", 2: "reading"}
    return [{"group": {named[rank]: name} if rank in named else name, "amount": fixed(amount, decimals)} for (rank, name), amount in ranked]


def invoice_of(issue: Issue, last: Version) -> Json | None:
    invoices: list[Json] = [version.json["invoice"] for version in issue.versions if "invoice" in version.json]
    if not (own := last.json.get("invoice")):
        return issue.versions[-1].json.get("invoice")
    tax_number = own["seller"].get("tax_number")
    same = [one for one in invoices if one["seller"]["name"] == own["seller"]["name"]
            and (not tax_number or one["seller"].get("tax_number", tax_number) == tax_number)]
    return same[-1] | optional(buyer=own.get("buyer"))


def tax_json(levy: Levy, rows: int, net: Fraction, decimals: int) -> Json:
    return {"name": levy.tax.name, "percent": levy.tax.json["percent"],
            **optional(category=levy.tax.json.get("category"), reason=levy.tax.reason, included=levy.tax.is_included,
                       rows=len(levy.rows) < rows and levy.rows, of=levy.base != net and fixed(levy.base, decimals)),
            "amount": fixed(levy.amount, decimals)}


def signed_tax(tax: Json) -> Json:
    """A statement's tax, as a message has it."""
    return {name: tax[name] for name in ("name", "percent", "category", "amount") if name in tax}


def late_json(container: Container, span: Span) -> Json:
    return {"container": container.id, "name": container.name, "since": rfc3339(span[0]), "until": rfc3339(span[1])}


def run_times(lines: list[Line]) -> dict[str, list[Span]]:
    """By id, the time of the runs that add to a line of time, CPU, memory or GPUs."""
    found: dict[str, list[Span]] = defaultdict(list)
    for line in (line for line in lines if line.rate.meter in ("time", "gpu", *METERED)):
        for life, run in {(piece.life, piece.run) for piece in adding(line) if piece.run}:
            timely = max(run.start, life.records[run].block - line.version.late), run.end
            found[life.container.id] += both([timely], selected(life, line))
    return found


def running(life: Life) -> list[Span]:
    return merged((run.start, run.end) for run in life.runs)


def contradicted(life: Life, witness: View) -> list[Span]:
    """When a witness has recorded a container differently."""
    mine, created = running(life), life.container.recordings[0].created
    same = next((one for one in witness.containers if (one.id, one.recordings[0].created) == (life.container.id, created)), None)
    host = life.container.collector.host(EVER).name
    watched: list[Span] = []
    for collector in [one.collector for one in same.recordings] if same else witness.collectors.values():
        there = [(collector.first, collector.last)]
        watched += minus(there if same else both(there, collector.named(host)), times(collector.gaps))
    steps = [[(event.time - event.step, event.time) for recording in one.recordings for event in recording.events
              if event.action == "clock" and event.step] for one in (life.container, same) if one]
    excused = [step for side in steps for step in side]
    differing = mine
    if same:
        other = Life(same, same.recordings)
        theirs, (paused, seen_paused) = running(other), ([span for run in one.runs for span in run.paused] for one in (life, other))
        cuts = sorted({-EVER, EVER, *(reading.since for reading in life.readings + other.readings)})
        limits = [span for span in pairwise(cuts)
                  if (one := life.resources(span[0])) and (two := other.resources(span[0])) and one != two]
        differing = minus(mine, theirs) + minus(theirs, mine)
        differing += both(both(mine, theirs), minus(paused, seen_paused) + minus(seen_paused, paused) + limits)
        excused += times(other.doubt["runs"])
        excused += [(time - 300 * SECOND, time + 300 * SECOND) for step in steps[1] for time in step if steps[0]]
    return [(since, until) for since, until in minus(both(differing, watched), excused) if until - since > SECOND]


class Computation:
    """A statement as it follows from the ledger."""

    def __init__(self, ledger: Ledger, exchange: Exchange, issue: Issue) -> None:
        self.ledger, self.exchange, self.issue, self.height = ledger, exchange, issue, issue.json["height"]
        self.parts = issue.parts(issue.period)
        require(self.parts, "its period has no version of the tariff")
        self.last = self.parts[-1][0]
        self.views = self.read(issue, self.height)
        self.containers = [container for view in self.views for container in view.containers]
        self.lines = Evidence(issue, self.views).lines()
        self.corrections = self.corrections_at(self.height)
        versions = [line.version for line in self.lines + [one.now for one in self.corrections]]
        self.decimals = max(version.decimals for version in versions)
        self.extras = [(self.last, Fraction(extra["amount"])) for extra in issue.json.get("extras", [])]
        require(all(amount == rounded(amount, self.last.decimals) for _, amount in self.extras), "an extra has too many decimals")

    def read(self, issue: Issue, height: int, closing: int = EVER) -> list[View]:
        actors = dict.fromkeys(version.json["recorded_by"] for version in issue.versions)
        return [self.exchange.view(self.ledger, issue, actor, height, closing) for actor in actors]

    def corrections_at(self, height: int) -> list[Correction]:
        def lines_at(issue: Issue, before: int) -> list[list[Line]]:
            now = self.read(issue, height, issue.closing())
            earlier = [self.exchange.view(self.ledger, issue, view.actor, before, issue.closing(), view) for view in now]
            return [Evidence(issue, views).lines() for views in (earlier, now)]

        return list(rules.corrections_of(self.issue, self.has_other_exclusions(height), lines_at))

    def amounts(self, lines: list[Line]) -> list[tuple[Version, Fraction]]:
        corrections = [(one.now.version, one.now.amount - one.before.amount) for one in self.corrections]
        return [(line.version, line.amount) for line in lines] + corrections + self.extras

    def total(self, amounts: list[tuple[Version, Fraction]]) -> Fraction:
        return rules.net_of(amounts, self.decimals) + sum(levy.amount for levy in rules.taxes_of(amounts, self.decimals))

    def revised_total(self) -> str | None:
        """The total as of the file's height, if that is lower."""
        if self.ledger.height <= self.height:
            return None
        amounts = self.amounts(Evidence(self.issue, self.read(self.issue, self.ledger.height), self.issue.closing()).lines())
        positive = [one for one in self.corrections if one.now.amount > one.before.amount]
        later = {(one.statement, one.line): one.now.amount for one in (self.corrections_at(self.ledger.height) if positive else [])}
        for one in positive:
            now = max(later.get((one.statement, one.line), one.before.amount), one.before.amount)
            amounts.append((one.now.version, min(now - one.now.amount, ZERO)))
        return fixed(self.total(amounts), self.decimals) if self.total(amounts) < self.total(self.amounts(self.lines)) else None

    def credit(self, place: int) -> Json:
        """The amounts that a `credit` must have (invoices.md, "Credit notes")."""
        amounts, credits = self.amounts(self.lines), self.issue.credits[:place]
        require(all(1 <= one["line"] <= len(amounts) for one in credits), "it credits no line, correction or extra")
        versions = [amounts[one["line"] - 1][0] for one in credits]
        credited = [(of, Fraction(one["total" if of.includes_taxes else "net"])) for of, one in zip(versions, credits, strict=True)]
        version, credit = credited[-1]
        left = amounts + [(of, -amount) for of, amount in credited]
        require(credit > 0, "it credits nothing")
        require(sum(amount for _, amount in left) >= 0, "it credits more than the statement has")
        require(sum(amount for of, amount in left if set(of.taxes) == set(version.taxes)) >= 0, "it credits more than has these taxes")
        before, now = ({levy.tax: levy.amount for levy in rules.taxes_of(some, self.decimals)} for some in (credited[:-1], credited))
        taxes = [levy._replace(amount=now[levy.tax] - before.get(levy.tax, ZERO))
                 for levy in rules.taxes_of(amounts, self.decimals) if levy.tax in version.taxes]
        net = credit - sum(levy.amount for levy in taxes if levy.tax.is_included)
        return {"net": fixed(net, self.decimals), "taxes": [signed_tax(tax_json(levy, 0, net, self.decimals)) for levy in taxes],
                "total": fixed(net + sum(levy.amount for levy in taxes), self.decimals)}

    def after_closing(self, earlier: Issue) -> Iterator[Json]:
        """The run time that the blocks after an earlier period's closing add, if a collector was behind then."""
        views = self.read(earlier, self.height, earlier.closing())
        if any(-EVER < one.last < earlier.period[1] for view in views for one in view.collectors.values()):
            now = self.read(earlier, self.height)
            known, everything = (run_times(Evidence(earlier, read).lines()) for read in (views, now))
            for _, one in sorted({one.id: one for view in now for one in view.containers}.items()):
                yield from (late_json(one, span) for span in minus(everything[one.id], known[one.id]))

    def late(self, lives: list[Life]) -> Iterator[Json]:
        for earlier in rules.corrected(self.issue, self.has_other_exclusions(self.height)):
            yield from self.after_closing(earlier)
        previous = self.issue.earlier[-1].json["height"] if self.issue.earlier else -1
        for version, part in self.issue.parts((-EVER, self.issue.period[1])):
            for life in lives:
                billed = both([part], (span for rate in version.rates if rate.meter not in rules.WITHOUT_CONTAINERS
                                       for span in life.container.billed(version, rate)))
                for run, record in life.records.items():
                    since = run.start if record.height > previous else max(run.start, self.issue.period[0])
                    late = since, min(run.end, record.block - version.late)
                    yield from (late_json(life.container, span) for span in both([late], billed))

    def has_other_exclusions(self, height: int) -> bool:
        return any(self.exchange.exclusions(one.json["height"]) != self.exchange.exclusions(height) for one in self.issue.earlier[-1:])

    def contradictions(self, lives: list[Life]) -> Iterator[Json]:
        for actor in dict.fromkeys(actor for version, _ in self.parts for actor in version.json.get("witnesses", [])):
            witness = self.exchange.view(self.ledger, self.issue, actor, self.height)
            for life in lives:
                billed = [span for version, part in self.parts if actor in version.json.get("witnesses", [])
                          for span in both([part], life.container.billed(version))]
                if length := sum(until - since for since, until in both(contradicted(life, witness), billed)):
                    yield {"witness": actor, "container": life.container.id, "name": life.container.name,
                           "seconds": exact(Fraction(length, SECOND))}

    def unstamped(self, packed: bytes, roots: Path, statement: Json) -> Fraction | None:
        def by_day(issue: Issue, views: list[View]) -> stamps.Days:
            return stamps.by_day(Evidence(issue, views))

        charged = {one.statement for one in self.corrections if one.now.amount > one.before.amount}
        raised: stamps.Days = {}
        for issue in (one for one in self.issue.earlier if one.json["number"] in charged):
            now, height = self.read(issue, self.height, issue.closing()), self.issue.earlier[-1].json["height"]
            before = by_day(issue, [self.exchange.view(self.ledger, issue, view.actor, height, issue.closing(), view) for view in now])
            raised |= {day: amount - before[day] for day, amount in by_day(issue, now).items()}
        of = self.ledger.anchor.network, f"{statement['issuer']}/{statement['tariff']}", statement["currency"], self.decimals
        billed = stamps.Amounts(of, self.issue.period[0], by_day(self.issue, self.views), raised)
        return stamps.unstamped(billed, Fraction(statement["total"]) - sum(stamps.gross(*extra) for extra in self.extras), stamps.counting(packed, roots))

    def reporting(self) -> list[Json]:
        collectors = sorted((one for view in self.views for one in view.collectors.values()), key=lambda one: one.name)
        newest = max((one.last for one in collectors), default=-EVER)
        return [{"collector": one.name, "until": rfc3339(one.last) if one.has_heartbeat else None,
                 "is_awaited": one.has_heartbeat and newest - DAY < one.last < self.issue.period[1]} for one in collectors]

    def events(self, billed: set[Container]) -> Json:
        counts = {"counted": 0, "routine": 0, "not_billed": 0}
        for container in self.containers:
            for recording in container.recordings:
                probes = sum(event.is_probe for event in recording.read)
                counts["routine"] += probes + sum(event.skipped for event in recording.read)
                counts["counted" if container in billed else "not_billed"] += len(recording.read) - probes
        return counts

    def json(self) -> Json:
        issue, last, decimals, amounts = self.issue, self.last, self.decimals, self.amounts(self.lines)
        net = rules.net_of(amounts, decimals)
        billed = {piece.life.container for line in self.lines for piece in adding(line)}
        lives, events = [Life(container, container.recordings) for container in self.containers], self.events(billed)
        uncertain = sum((excess(line) for line in self.lines), ZERO)
        uncertain = max(uncertain + sum(excess(one.now) - excess(one.before) for one in self.corrections), ZERO)
        excluded = [{"recorded_by": by, "first": first, "last": last} for by, first, last in self.exchange.exclusions(self.height)]
        tariff_version, account = self.exchange.statement_fields(issue)
        return {
            "network": self.ledger.anchor.network.hex(), "issuer": self.exchange.issuer, "customer": self.exchange.customer,
            "tariff": last.json["name"], "tariff_version": tariff_version, "number": issue.json["number"],
            **optional(invoice=invoice_of(issue, last)), **account, "since": rfc3339(issue.period[0]), "until": rfc3339(issue.period[1]),
            **optional(time_zone="time_zone" in last.json and [last.json["time_zone"], last.json.get("time_zone_rule")]),
            "height": self.height, "rules": 2, "currency": last.json["currency"],
            "lines": [line_json(number, line) for number, line in enumerate(self.lines, 1)],
            "services": services_of(self.lines, decimals),
            "corrections": [correction_json(one) for one in self.corrections],
            "rounding": exact(sum((line.amount - line.exact[line.version.bills] for line in self.lines), ZERO)),
            "extras": issue.json.get("extras", []), "net": fixed(net, decimals),
            "taxes": [tax_json(levy, len(amounts), net, decimals) for levy in rules.taxes_of(amounts, decimals)],
            "total": fixed(self.total(amounts), decimals), **optional(exchange_rate=issue.json.get("exchange_rate")),
            "uncertain": fixed(uncertain, decimals), "late": list(self.late(lives)),
            "contradictions": list(self.contradictions([life for life in lives if life.container in billed])),
            "containers_read": len({container.id for container in self.containers}), "events_read": sum(events.values()),
            "events": events,
            **optional(excluded=excluded),
            "reporting": self.reporting(),
        }


def differences(claimed: Any, computed: Any, path: str) -> Iterator[str]:
    if isinstance(claimed, dict) and isinstance(computed, dict) and list(claimed) == list(computed):
        for name in claimed:
            yield from differences(claimed[name], computed[name], f"{path}.{name}")
    elif isinstance(claimed, list) and isinstance(computed, list) and len(claimed) == len(computed):
        for at, pair in enumerate(zip(claimed, computed, strict=True)):
            yield from differences(*pair, f"{path}[{at}]")
    elif compact(claimed) != compact(computed):
        yield f"{path} is {json.dumps(claimed)}, but the proofs give {json.dumps(computed)}"


# --- The page (billing.md, "Files") -------------------------------------------------------------------------
def escaped(text: object) -> str:
    visible = re.sub("[\0-\x1f\x7f-\x9f\u200e\u200f\u202a-\u202e\u2066-\u2069\ufffe\uffff]", "\ufffd", str(text))
    return visible.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")


def page_of(statement: Json, **facts: Any) -> str:
    def translated(text: str, language: str) -> str:
        require(text in german, f"{GERMAN.name} lacks the text {text!r}")
        return str(german[text]) if language == "de" else text

    calendar, german = Calendar(statement.get("time_zone", [None, None])[1]), parse(GERMAN.read_bytes())
    environment = jinja2.Environment(trim_blocks=True, lstrip_blocks=True, keep_trailing_newline=True)
    environment.filters.update(
        text=escaped, translated=translated, number=Fraction, vat=vat_category,
        fixed=lambda number, decimals: fixed(rounded(number, decimals), decimals),
        minor_unit=lambda currency: DECIMALS.get(currency, 2),
        local=lambda time: f"{calendar.local(nanoseconds(time)):%Y-%m-%d %H:%M:%S}",
        later=lambda day, days: (date.fromisoformat(day) + timedelta(days)).isoformat(),
        short=lambda text, decimals: exact(rounded(Fraction(text), decimals, "half-even")))
    template = environment.from_string((formats.SPEC / "bill.html.jinja").read_text(encoding="utf-8"))
    return str(template.render(s=statement, **facts))


def file_lines(file: Json) -> Iterator[str]:
    data, start = compact(file).replace("<", "\\u003c").replace("&", "\\u0026").encode(), 0
    while start < len(data):
        end = min(start + LINE_BYTES, len(data))
        while start < end < len(data) and (data[end] & 0xC0 == 0x80 or data[end - 1] == ord(" ")):
            end -= 1
        require(end > start, "the file has more spaces in a row than fit in a line")
        yield data[start:end].decode()
        start = end


# --- Verifying ----------------------------------------------------------------------------------------------
def check_agreements(receipts: list[str], ledger: Ledger, exchange: Exchange, issue: Issue) -> None:
    proven = [formats.verify("receipt", base64.b64decode(receipt, validate=True), ledger.anchor) for receipt in receipts]
    found = [(one["transaction"], one["code"], one["call"]) for one in proven]
    agreed = [(entry.transaction.hex(), 0, ["billing", "say", entry.value.hex()]) for entry in exchange.agreements]
    require(found in (agreed, agreed[:len(issue.versions)]), "the receipts are not those of the agreements")


def check_credit_note(computation: Computation, place: Any) -> None:
    issue = computation.issue
    require(type(place) is int and 1 <= place <= len(issue.credits) + issue.is_cancelled, f"the statement has no credit note {compact(place)}")
    if not issue.is_cancelled:
        computed = computation.credit(place)
        for difference in differences({name: issue.credits[place - 1].get(name, []) for name in computed}, computed, "the credit"):
            raise Refused(difference)


def find_issue(exchange: Exchange, statement: Json) -> Issue:
    """The statement on the ledger, or else a draft of the next one."""
    for issue in exchange.issues:
        if issue.json["number"] == statement["number"]:
            return issue
    require(exchange.versions(EVER), "the customer has not agreed to the tariff")
    fields = {"number": len(exchange.issues) + 1, "height": statement["height"], "extras": statement["extras"], "rules": 2}
    fields |= optional(exchange_rate=statement.get("exchange_rate"))
    return exchange.next_issue(fields, nanoseconds(statement["until"]), None)


def verify(genesis: Json, bill: bytes, roots: Path | None) -> str:
    """Returns what the stamps vouch for, if there are roots."""
    text = bill.decode("utf-8-sig").replace("\r\n", "\n").rstrip("\n")
    require(OPENING in text and text.endswith(CLOSING), "it is no bill")
    file = parse(text.partition(OPENING)[2].removesuffix(CLOSING).replace("\n", ""))
    fields = ["kind", "version", "statement", "credit_note", "buyer", "genesis", "stamps", "agreements", "proofs"]
    require(list(file) == [name for name in fields if name in file or name not in ("credit_note", "buyer", "stamps")],
            "the file has other fields than a statement's")
    require(compact([file["kind"], file["version"]]) == '["statement",2]', "it is no statement of version 2")
    claimed, ledger = file["statement"], Ledger(genesis, base64.b64decode(file["proofs"], validate=True))
    carried = formats.digest("genesis", base64.b64decode(file["genesis"], validate=True))
    require(carried == ledger.anchor.network, "it carries the genesis of another network")
    exchange = (Account if "account" in claimed else Exchange)(ledger, claimed["issuer"], claimed["tariff"])
    issue = find_issue(exchange, claimed)
    require(issue.json["rules"] == 2, "the statement has other rules than 2")
    check_agreements(file["agreements"], ledger, exchange, issue)

    computation = Computation(ledger, exchange, issue)
    statement = computation.json()
    for difference in differences(claimed, statement, "statement"):
        raise Refused(difference)
    digest = formats.digest("value", compact(statement).encode()).hex()
    if issue.block is not None:
        signed = {"digest": digest, "total": statement["total"],
                  "lines": sum(len(statement[rows]) for rows in ("lines", "corrections", "extras", "taxes")),
                  "corrects": sorted({one.statement for one in computation.corrections})}
        if isinstance(exchange, Account):
            signed["taxes"] = [signed_tax(tax) for tax in statement["taxes"]]
        for difference in differences({name: issue.json.get(name, []) for name in signed}, signed, "the signed statement"):
            raise Refused(difference)
    if "credit_note" in file:
        check_credit_note(computation, file["credit_note"])

    correcting = [one.json["number"] for one in exchange.standing if statement["number"] in one.json.get("corrects", [])]
    said = [one.fields | {"deed": one.deed, "time": rfc3339(one.entry.block), "numbered": one.numbered} for one in exchange.documents]
    page = page_of(statement, digest=digest, buyer=buyer_of(file, statement), credit_note=file.get("credit_note"), said=said,
                   earlier=[one.json["number"] for one in reversed(issue.earlier)], is_disputed=bool(issue.disputed),
                   corrected_by=max(correcting, default=None), revised_total=computation.revised_total())
    written = page + OPENING + "\n".join(file_lines(file)) + CLOSING
    for number, (found, expected) in enumerate(zip_longest(text.split("\n"), written.split("\n")), 1):
        require(found == expected, f"line {number} of the page is {found!r}, but should be {expected!r}")
    if not roots:
        return ""
    packed = base64.b64decode(file["stamps"], validate=True) if "stamps" in file and isinstance(exchange, Account) else None
    amount = computation.unstamped(packed, roots, statement) if packed else None
    return "; no time stamp counts" if amount is None else f"; unstamped: {fixed(amount, computation.decimals)}"


def main(arguments: list[str]) -> int:
    roots = None
    if arguments[1:2] == ["--trust"] and arguments[2:]:
        roots, arguments = Path(arguments[2]), arguments[:1] + arguments[3:]
    if len(arguments) < 2:
        print("usage: bill.py GENESIS [--trust ROOTS.pem] BILL...", file=sys.stderr)
        return 2
    try:
        genesis = parse(Path(arguments[0]).read_bytes())
        formats.Anchor(genesis)
    except OSError as error:
        print(f"{arguments[0]}: {error.strerror}", file=sys.stderr)
        return 2
    except (Refused, formats.Failure, *MALFORMED):
        print(f"{arguments[0]}: it is no genesis: the first argument must be the network's genesis.json", file=sys.stderr)
        return 2
    status = 0
    for path in arguments[1:]:
        try:
            print(f"{path}: verified{verify(genesis, Path(path).read_bytes(), roots)}")
            continue
        except (Refused, OSError) as error:
            reason = str(error)
        except formats.Failure as failure:
            reason = f"a proof does not hold: {failure}"
        except MALFORMED as error:
            reason = f"it is malformed: {type(error).__name__}: {error}"
        print(f"{path}: {reason}", file=sys.stderr)
        status = 1
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
