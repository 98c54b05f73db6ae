"""Billing rules 2, from docs/spec/runs.md and billing.md alone: runs, limits, quantities, prices, rounding and corrections."""
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from fractions import Fraction
from functools import cache, partial
from itertools import pairwise
from typing import NamedTuple

import bill_proofs as proofs
import readings
from bill_proofs import (
    EVER,
    GPU,
    SECOND,
    Doubt,
    Span,
    both,
    covers,
    merged,
    minus,
    times,
)

LOWEST, HIGHEST = ENDS = 0, 1
ZERO = Fraction(0)
WITHOUT_CONTAINERS = ("month", "minimum", "reading")
SIGNS = ("start", "pause", "unpause", "running", "clock")


@dataclass(eq=False)
class Run:
    start: int
    has_exact_start: bool
    end: int = EVER
    has_exact_end: bool = False
    is_open: bool = False
    is_cut: bool = False  # it is or has a continuation
    first_start: int | None = None  # of a continuation
    paused: list[Span] = field(default_factory=list)


def is_close(one: int, other: int, are_exact: bool) -> bool:
    return abs(one - other) <= (0 if are_exact else SECOND)


class Era:
    """The runs and the doubt of a recording between two steps of its clock."""

    def __init__(self, recording: proofs.Recording) -> None:
        self.recording, self.collector, self.removal = recording, recording.collector, EVER
        self.events: list[proofs.Event] = []
        self.runs: list[Run] = []
        self.gaps: list[tuple[Doubt, proofs.Event]] = []
        self.doubt: dict[str, list[Doubt]] = defaultdict(list)  # about "runs", "pauses" and "limits"
        self.marks: list[tuple[int, bool, bool]] = []  # time, whether an event says so, whether it is paused from then on
        self.lost_end: int | None = None
        self.found: list[int] = []  # when it was known to run, for F
        self.run_label: str | None = None
        self.restated_run: Run | None = None
        self.follows_a_run = False  # in an earlier era

    def begin(self, moment: int, is_exact: bool) -> Run:
        guessed, self.restated_run = self.restated_run, None
        for run in reversed(self.runs):
            if run.first_start is not None and is_close(run.first_start, moment, False):
                return run
            is_same = is_close(run.start, moment, run.has_exact_start and is_exact) and run.end > moment
            if is_same or run is guessed and moment < run.start:
                if not run.has_exact_start:
                    run.start, run.has_exact_start = moment, is_exact
                return run
        self.runs.append(Run(moment, is_exact))
        return self.runs[-1]

    def current(self) -> Run | None:
        latest = max((run for run in reversed(self.runs) if run.end == EVER), key=lambda run: run.start, default=None)
        return latest if latest and is_close(latest.start, self.runs[-1].start, False) else None

    def interrupted(self) -> Run | None:
        last = max(reversed(self.runs), key=lambda run: run.start, default=None)
        return self.current() or (last if last and last.end == EVER else None)

    def read(self, event: proofs.Event, following: str) -> None:
        count, is_restatement = len(self.runs), event.action == "running" and event.has("restated")
        if event.action in ("start", "die", "inspect") and event.started is not None:
            until = EVER if event.action == "start" else event.finished or event.time
            for run in self.runs:
                if run.first_start is not None and run.end == EVER and run.first_start < event.started <= run.start < until:
                    run.first_start = event.started
        if event.action == "start":
            if not (self.recording.created and event.started is None and self.run_label and self.run_label == event.own("run")):
                self.begin(event.started or event.time, event.started is not None)
            self.run_label = event.own("run")
            if event.is_inferred and len(self.runs) == count:
                self.marks.append((event.received, False, False))
                self.removal = EVER
        elif is_restatement and not self.runs and not self.follows_a_run:
            run = self.begin(event.started or event.time, event.started is not None)
            self.restated_run = None if run.has_exact_start else run
            self.marks.append((event.time, True, event.has("paused")))
        elif event.action in ("die", "inspect"):
            self.finish(event)
        elif event.action in ("pause", "unpause"):
            self.marks.append((event.time, True, event.action == "pause"))
        elif event.action == "destroy":
            self.removal = event.time
        elif event.is_gap:
            gap = Doubt(event.moment("from"), event.moment("to"), "a clock was set" if event.step else f"gap: {event.kind}")
            if about := {"pause": "pauses", "unpause": "pauses", "update": "limits"}.get(following):
                self.doubt[about].append(gap)
            else:
                self.gaps.append((gap, event))
            if (lost := event.attributes.get("action")) in ("die", "start"):
                self.lost_end = event.time if lost == "die" else None
        if event.action == "start" and event.is_inferred or is_restatement:
            self.found.append(event.received)
        self.events.append(event)

    def finish(self, event: proofs.Event) -> None:
        moment, is_exact, self.run_label = event.finished or event.time, event.finished is not None, None
        candidates = [run for run in ([self.current()] if self.recording.created else self.runs) if run and run.end == EVER]
        if event.started is not None:
            run = self.begin(event.started, True)
        elif candidates:
            run, is_exact = max(reversed(candidates), key=lambda run: run.start), is_exact and not self.events[-1].is_gap
        else:
            last = max((run for run in reversed(self.runs) if run.start <= moment), key=lambda run: run.start, default=None)
            if last and is_close(last.end, moment, last.has_exact_end and is_exact):
                return
            first = [*self.events, event][0]
            around = [since for since, until in times(self.collector.gaps) if first.action != "create" and since <= first.time <= until]
            self.gaps.append((Doubt(last.end if last else min([first.time, *around]), moment, "not told"), event))
            self.runs.append(run := Run(moment, is_exact))
        if not run.has_exact_end:
            run.end, run.has_exact_end = moment, is_exact

    def alive(self, before: int) -> int:
        """The last sign of life before a moment."""
        alive = max((time for time in self.signs if time < before), default=-EVER)
        holes = [] if self.recording.is_restated else self.recording.holes + self.collector.holes
        proofs.require(not both(holes, [(alive, before)]), f"the file lacks routine events about {self.recording.id}")
        return alive

    def end_of(self, run: Run, bound: int) -> tuple[int, int, str]:
        """For a run without an end: where it ends, up to when there is doubt, and why."""
        if self.lost_end is not None and run.start <= self.lost_end <= bound:
            return max(run.start, self.lost_end - SECOND), self.lost_end, "not told"
        if bound < EVER:
            losses, alive = [loss for loss, _ in self.collector.losses if loss.until <= bound], max(self.alive(bound), run.start)
            if self.recording.is_restated:
                found = max([run.start, *(time for time in self.found if time < bound)])
                alive = max(found, self.alive(next((loss.until for loss in losses if loss.until > found), bound)))
            if alive < self.collector.range_start:
                return alive, alive, ""
            loss = next((loss for loss in losses if loss.until > alive), Doubt(alive, bound, "not told"))
            return min(max(loss.since, alive), bound), loss.until, loss.reason
        last = max(self.living or self.events, key=lambda event: event.place)
        seen = max(last.time, run.start)
        if all(event.received < self.collector.range_start for event in self.living or self.events):
            return seen, seen, ""
        reach = max(run.start, self.collector.last, min(max(self.signs, default=-EVER), self.events[-1].block))
        for loss, place in self.collector.losses:
            if place > last.place:
                return min(max(loss.since, seen), reach), loss.until, loss.reason
        run.is_open, unconfirmed = True, self.collector.unconfirmed
        since = unconfirmed.get(self.recording.id, unconfirmed.get("*", EVER))
        self.doubt["runs"].append(Doubt(max(since, seen), reach, "a collector cannot confirm a run"))
        return reach, reach, ""

    def settle(self, inventories: list[tuple[int, bool]]) -> None:
        """Gives each run its end, its doubt and its pauses."""
        restated = min((event.place for event in self.recording.events if event.has("restated")), default=(EVER, 0))
        self.living = [event for event in self.events if event.action in SIGNS or event.is_probe and event.place < restated]
        self.signs = [event.action == "start" and event.started or event.time for event in self.living]
        self.signs += [at for event in self.events if (at := event.number("event2ledger.alive_nano"))] + [at for at, _ in inventories]
        self.marks += [(time, True, True) for time, is_paused in inventories if is_paused
                       and not any(is_told and abs(at - time) <= 10 * SECOND for at, is_told, _ in self.marks)]
        self.marks.sort(key=lambda mark: mark[:2])
        self.runs.sort(key=lambda run: run.start)
        doubt, previous_end = self.doubt["runs"], -EVER
        for run, following in pairwise([*self.runs, Run(EVER, True)]):
            bound = self.removal if following.start == EVER and self.removal >= run.start else following.start
            if not run.has_exact_start:
                doubt.append(Doubt(max(run.start - SECOND, previous_end), run.start, "not inspected"))
            if run.end == EVER:
                run.end, until, reason = self.end_of(run, bound)
                doubt.append(Doubt(run.end, until, reason))
            elif not run.has_exact_end and run.end > bound + SECOND:
                run.end = bound
            elif not run.has_exact_end:
                doubt.append(Doubt(max(run.end - SECOND, run.start), run.end, "not inspected"))
            run.end = max(run.end, run.start)
            marks = [mark for mark in self.marks if run.start <= mark[0] < run.end] + [(run.end, True, False)]
            run.paused = merged((since, until) for (since, _, is_paused), (until, _, _) in pairwise(marks) if is_paused)
            previous_end = run.end
        exact = [(run.start, run.end) for run in self.runs if run.has_exact_start and run.has_exact_end]
        earlier: list[Span] = []
        for gap, event in sorted(self.gaps, key=lambda pair: pair[0][:2]):
            certain = [] if event.step else list(exact)
            if not event.step and not event.has("any_run"):
                inexact = [run.start for run in self.runs if run.start <= gap.since and (run.start, run.end) not in exact]
                certain += earlier + [(start, self.alive(gap.until)) for start in inexact[-1:]]
                earlier.append((gap.since, gap.until))
            doubt += [Doubt(*span, gap.reason) for span in minus([(gap.since, gap.until)], certain)]
        first = self.collector.first
        unseen = [Doubt(-EVER, first if first < EVER else -EVER, "before the collector"), *self.collector.gaps]
        self.doubt["pauses"] += [gap for gap in unseen if both(times([gap]), [(run.start, run.end) for run in self.runs])]


def eras_of(recording: proofs.Recording) -> list[Era]:
    eras, steps = [Era(recording)], []
    for event, following in zip(recording.events, [*(event.action for event in recording.events[1:]), ""], strict=False):
        if event.action == "clock" and event.step:
            old, new = eras[-1], Era(recording)
            eras.append(new)
            new.follows_a_run = old.follows_a_run or bool(old.runs)
            steps.append((event.time - event.step, event.time))
            if run := old.interrupted():
                run.end, run.has_exact_end, run.is_cut = event.time - event.step, True, True
                new.runs.append(Run(event.time, True, is_cut=True, first_start=run.first_start or run.start))
                new.marks += [(event.time, True, is_paused) for at, _, is_paused in old.marks if at >= run.start][-1:]
        eras[-1].read(event, following)
    for at, era in enumerate(eras):
        after, until = max(map(max, steps[:at]), default=-EVER), min(map(min, steps[at:]), default=EVER)
        era.settle([listed for listed in recording.inventories() if after < listed[0] <= until])
    return eras


class Life:
    """A container's runs, limits and doubt, from all its recordings."""

    def __init__(self, container: proofs.Container, recordings: list[proofs.Recording]) -> None:
        self.container, first, eras = container, recordings[0], eras_of(recordings[0])
        self.runs, self.removal = [run for era in eras for run in era.runs], eras[-1].removal
        self.doubt = {about: [one for era in eras for one in era.doubt[about]] for about in ("runs", "pauses", "limits")}
        busy = sorted(span for era in eras for span in merged([(run.start, run.end) for run in era.runs] + times(era.doubt["runs"])))
        self.repeated = [span for at, one in enumerate(busy) for span in both([one], busy[:at])]
        self.readings, read_late = proofs.readings_of(first)
        self.doubt["limits"] += read_late
        for recording in recordings[1:17]:
            if self.removal == EVER:
                self.take_over(Life(container, [recording]), max([first.collector.last, *(run.end for run in self.runs)]))
        self.doubt["runs"] += [Doubt(run.start, run.end, "not told") for one in recordings[17:] for run in Life(container, [one]).runs]
        self.runs.sort(key=lambda run: run.start)
        self.gpus = next((recording.gpus for recording in recordings if recording.gpus), [])
        self.records = {run: container.first_record(run.start, run.end, then.start) for run, then in pairwise([*self.runs, Run(EVER, True)])}

    def take_over(self, later: "Life", handover: int) -> None:
        added = [one for one in later.readings if one.since > handover or not self.readings]
        if self.readings and later.readings and (first := later.readings[0]).resources != self.readings[-1].resources:
            since = max(handover, first.received)
            self.doubt["limits"].append(Doubt(handover, since, "limits read late"))
            added = sorted([proofs.Reading(since, first.resources, first.received, False), *added], key=lambda one: one.since)
        self.readings += added
        certain = minus([(run.start, run.end) for run in later.runs], times(later.doubt["runs"]))
        for doubt in [one for one in self.doubt["runs"] if one.reason == "a collector cannot confirm a run"]:
            self.doubt["runs"].remove(doubt)
            self.doubt["runs"] += [Doubt(*span, doubt.reason) for span in minus(times([doubt]), certain)]
            self.doubt["pauses"] += [Doubt(*span, doubt.reason) for span in both(times([doubt]), certain)]
        for run in (run for run in later.runs if run.end > handover):
            same = [old for old in self.runs if old.is_open and (
                is_close(old.start, run.start, False) or old.first_start is not None and run.start <= old.start < run.end
                or "/" in self.container.id and old.start <= run.start < old.end)]
            if run.start >= handover:
                self.runs.append(run)
            elif same:
                same[0].end, same[0].is_open = run.end, run.is_open
                same[0].paused += both(run.paused, [(handover, EVER)])
        for about, doubts in later.doubt.items():
            self.doubt[about] += [Doubt(max(since, handover), until, reason) for since, until, reason in doubts]
        self.removal = later.removal

    def resources(self, moment: int) -> proofs.Json | None:
        return next((one.resources for one in reversed(self.readings) if one.since <= moment), None)

    def cards(self, rate: proofs.Rate, moment: int) -> list[str]:
        """The ids of its GPUs of a line's model at a moment."""
        known = self.gpus[:1] + [one for one in self.gpus if one[0] <= moment]
        return [card for _, gpus in known[-1:] for model, card in gpus if model == rate.model]

    def limits(self, rate: proofs.Rate, moment: int) -> list[int]:
        """Each value that a line's limit may have had at a moment."""
        size, values = self.container.collector.size(rate.meter, moment), []
        for at in [moment, *(doubt.until for doubt in self.doubt["limits"] if doubt.since <= moment < doubt.until)]:
            if (resources := self.resources(at)) is None:
                values += [0, size]
            else:
                limit = next(one for one in (proofs.limit_in(resources, rate.counts), rate.default_limit, size) if one is not None)
                values.append(min(limit, size or EVER))
        return values


class Piece(NamedTuple):
    """A time in which a container adds the same to a line's lowest and highest quantity in each nanosecond."""
    life: Life
    run: Run | None
    since: int
    until: int
    adds: tuple[Fraction, Fraction]
    is_doubt: bool = False
    card: str | None = None  # in a line of GPUs: the id, which is empty if it is unknown


def steps_of(run: Run, doubt: list[Span], step: int, previous: int) -> tuple[int, list[Span]]:
    """Where the steps end after a run, if those before it end at `previous`, and the last one that it has added."""
    if not step:
        return previous, []
    sure = max(run.start, next((since for since, until in doubt if since < run.end <= until), run.end))
    end = run.start + step if run.start >= previous else previous
    end += max(-((end - sure) // step), 0) * step
    return end, [(end - step, end)] if end > previous else []


def pieces_of(life: Life, version: proofs.Version, rate: proofs.Rate, selected: list[Span], beginning: int) -> Iterator[Piece]:
    one, earliest = Fraction(1), {run: record.block - version.late for run, record in life.records.items()}
    if rate.meter in ("start", "container"):
        for run in [run for run in life.runs if run.first_start is None][:1 if rate.meter == "container" else None]:
            if covers(selected, run.start) and run.start >= earliest[run]:
                yield Piece(life, run, run.start, run.start + 1, (one, one))
        return
    doubt, unsure = times(life.doubt["runs"]), times(life.doubt["pauses"])
    shares: list[tuple[Run | None, list[Span], Fraction | None, Fraction]] = []  # doubt has no lowest factor
    latest_end, steps_end, outside = -EVER, -EVER, doubt
    for run in life.runs:
        least = run.start + (0 if run.is_open or run.is_cut else rate.shortest)
        since = max(run.start, latest_end, steps_end, earliest[run])
        steps_end, last_step = steps_of(run, doubt, rate.step, steps_end)
        until = max(run.end, least, steps_end)
        time = [(since, until)] if run.is_open or run.end > beginning else []
        doubtful = both(time, minus(doubt, [(run.start, least), *last_step]))
        uncertain, certain = minus(both(time, unsure), doubtful), minus(time, doubtful + unsure)
        shares += [(run, doubtful, None, max(rate.paused, one)), (run, uncertain, min(rate.paused, one), max(rate.paused, one)),
                   (run, both(certain, run.paused), rate.paused, rate.paused), (run, minus(certain, run.paused), one, one)]
        latest_end, outside = max(latest_end, run.end), minus(outside, [(run.start, until)])
    shares += [(None, [(max(since, life.container.deciding(since).block - version.late), until)], None, one)
               for since, until in outside + life.repeated]
    cuts = {one.since for one in life.readings} | {since for since, _ in life.gpus} | life.container.collector.resizes()
    cuts |= {edge for doubt in life.doubt["limits"] for edge in (doubt.since, doubt.until)}
    for owner, spans, low, high in shares:
        for first, last in both(spans, selected):
            for since, until in pairwise([first, *sorted(cut for cut in cuts if first < cut < last), last]):
                limits = [1] if rate.meter == "time" else [GPU] if rate.meter == "gpu" else life.limits(rate, since)
                piece = Piece(life, owner, since, until, ((low or ZERO) * min(limits), high * max(limits)), low is None)
                yield from [piece._replace(card=card) for card in life.cards(rate, since)] if rate.meter == "gpu" else [piece]


class Evidence:
    """What a statement is computed from, without the containers that are first recorded after `closing`."""

    def __init__(self, issue: proofs.Issue, views: list[proofs.View], closing: int = EVER) -> None:
        self.issue, self.beginning, self.readings = issue, issue.versions[0].since, readings.read(views)
        self.lives = [Life(one, one.recordings) for view in views for one in view.containers if one.recordings[0].read[0].block <= closing]
        self.usage = cache(partial(Usage, self))

    def earlier(self, version: proofs.Version, rate: proofs.Rate, moment: int) -> list[tuple[proofs.Version, proofs.Rate, Span]]:
        """The lines that one continues in the month of a moment, each with its time before it."""
        parts = self.issue.parts((version.counted(version.calendar.month(moment))[0], moment))
        return [(old, line, part) for old, part in parts if (line := version.continued(old).get(rate))]

    def lines(self) -> list["Line"]:
        return self.lines_for(self.issue.period, has_minimum=True)

    def lines_for(self, period: Span, has_minimum: bool) -> list["Line"]:
        by_version: list[list[Line]] = [[]]
        for version, span in self.issue.parts(period):
            rates = [rate for rate in version.rates if has_minimum or rate.meter != "minimum"]
            by_version.append([Line(self, version, rate, span, by_version[-1]) for rate in rates])
        return [line for lines in by_version for line in lines]

    def shortfall(self, version: proofs.Version, span: Span) -> Fraction:
        """What the months that end within a time lack of their minimum."""
        total = ZERO
        for month in version.calendar.months(span):
            parts = self.issue.parts(version.counted(month))
            owing = [part for one, part in parts if one.calendar.month(part[0]) == month and any(
                rate.meter == "minimum" and rate.price for rate in one.rates)]
            part, = (part for part in merged(owing) if both([part], [span]))
            if span[0] < part[1] <= span[1]:
                owed = sum(rate.price * Fraction(until - since, month[1] - month[0])
                           for one, (since, until) in self.issue.parts(part) for rate in one.rates if rate.meter == "minimum")
                total += max(owed - sum((line.amount for line in self.lines_for(part, has_minimum=False)), ZERO), ZERO)
        return total


class Usage:
    """What a line counts within a time, in its meter times nanoseconds. Its lists have the lowest and the highest value."""

    def __init__(self, evidence: Evidence, version: proofs.Version, rate: proofs.Rate, span: Span) -> None:
        self.pieces: list[Piece] = []
        self.tally = readings.Tally(evidence.readings, evidence.issue, version, rate, span) if rate.reading else None
        others: list[Piece] = []
        sharing = [other for other in version.rates if other.thing == rate.thing] if rate.meter in ("cpu", "memory", "gpu") else []
        for life in evidence.lives if rate.meter not in WITHOUT_CONTAINERS else []:
            left = [span]
            for at, line in enumerate([rate, *sharing]):
                selected = both(left, life.container.billed(version, line))
                (others if at else self.pieces).extend(pieces_of(life, version, line, selected, evidence.beginning) if selected else [])
                left = minus(left, selected)
        self.above = [ZERO, ZERO]
        self.bears: list[dict[Life, Fraction]] = [defaultdict(Fraction), defaultdict(Fraction)]  # shares of `above`
        self.capped: list[dict[Life, Fraction]] = [defaultdict(Fraction), defaultdict(Fraction)]  # what each loses by the cap
        if sharing:
            self.limit_by_hosts(rate, others)
        for month in version.calendar.months(span) if rate.cap is not None else []:
            self.limit_by_cap(evidence, version, rate, both([month], [span])[0])
        self.total = [quantity(self.pieces, end) - self.above[end] - sum(self.capped[end].values()) for end in ENDS]
        if self.tally:
            self.total = [self.tally.total] * 2
        elif rate.meter == "month":
            self.total = [version.calendar.in_months(span)] * 2
        elif rate.meter == "minimum" and rate.price:
            self.total = [evidence.shortfall(version, span) / rate.price] * 2

    def limit_by_hosts(self, rate: proofs.Rate, others: list[Piece]) -> None:
        for host, card in {(one.life.container.collector.same_host[0], one.card) for one in self.pieces if one.card != ""}:
            own, rest = ([one for one in pieces if one.life.container.collector in host.same_host and one.card == card]
                         for pieces in (self.pieces, others))
            cuts = host.resizes() | {edge for one in own + rest for edge in (one.since, one.until)}
            for since, until in pairwise(sorted(cuts)):
                now, size = [one for one in own if one.since <= since < one.until], GPU if card else host.size(rate.meter, since)
                for end in ENDS:
                    mine = sum(one.adds[end] for one in now)
                    everything = mine + sum(one.adds[end] for one in rest if one.since <= since < one.until)
                    if 0 < size < everything:
                        self.above[end] += (mine - mine * size // everything) * (until - since)
                        for one in now:
                            self.bears[end][one.life] += one.adds[end] * (1 - Fraction(size) / everything) * (until - since)

    def limit_by_cap(self, evidence: Evidence, version: proofs.Version, rate: proofs.Rate, span: Span) -> None:
        """`span` lies in one month."""
        assert rate.cap is not None
        earlier = evidence.earlier(version, rate, span[0])
        for life in {one.life for one in self.pieces}:
            before = [(list(pieces_of(life, old, line, both([part], life.container.billed(old, line)), evidence.beginning)),
                       Fraction(line.json["price"]) / line.unit) for old, line, part in earlier]
            for end in ENDS:
                had = sum(quantity(pieces, end) * (price * rate.unit / Fraction(rate.json["price"]) if "most_cost_each" in rate.json else 1)
                          for pieces, price in before)
                own = quantity([one for one in self.pieces if one.life is life], end, span)
                self.capped[end][life] += own - (min(rate.cap, had + own) - min(rate.cap, had))


def quantity(pieces: list[Piece], end: int, span: Span = (-EVER, EVER)) -> Fraction:
    return sum((one.adds[end] * max(min(one.until, span[1]) - max(one.since, span[0]), 0) for one in pieces), ZERO)


def rounded(amount: Fraction, decimals: int, how: str = "half-up") -> Fraction:
    scaled = abs(amount) * 10**decimals
    whole = {"down": int(scaled), "half-up": int(scaled + Fraction(1, 2)), "half-even": round(scaled)}[how]
    return Fraction(whole if amount >= 0 else -whole, 10**decimals)


class Line:
    """A line of a statement. Its lists have the value for the lowest and for the highest quantity."""

    def __init__(self, evidence: Evidence, version: proofs.Version, rate: proofs.Rate, span: Span, earlier: list["Line"]) -> None:
        self.version, self.rate, self.span, self.usage = version, rate, span, evidence.usage(version, rate, span)
        self.tiers = [[ZERO] * len(rate.prices) for _ in ENDS]  # the quantity at each price
        for month in version.calendar.months(span) if rate.prices[1:] else [span]:
            during, used, share = self.usage, [], version.share(month)
            if rate.prices[1:]:
                time, = both([month], [span])
                during = evidence.usage(version, rate, time)
                used = [(old, evidence.usage(old, line, part)) for old, line, part in evidence.earlier(version, rate, time[0])]
            for end in ENDS:
                before = sum(usage.total[end if old.bills == version.bills else old.bills] for old, usage in used)
                first, last = Fraction(before, rate.unit), Fraction(before + during.total[end], rate.unit)
                for at, (above, below) in enumerate(pairwise([*(above * share for above, _ in rate.prices), last])):
                    self.tiers[end][at] += max(min(last, below) - max(first, above), ZERO)
        self.exact = [sum((units * rate.prices[at][1] for at, units in enumerate(tiers)), ZERO) for tiers in self.tiers]
        self.terms = rate.per, rate.prices, version.decimals, version.rounding
        carried = (line for line in earlier if version.continued(line.version).get(rate) is line.rate)
        start = next((line.running for line in carried if line.terms == self.terms), ZERO)
        self.running: Fraction = start + self.exact[version.bills]
        self.amounts = [rounded(start + exact, *self.terms[2:]) - rounded(start, *self.terms[2:]) for exact in self.exact]
        self.amount = self.amounts[version.bills]


class Correction(NamedTuple):
    statement: int
    line: int
    before: Line
    now: Line


def corrected(issue: proofs.Issue, has_other_exclusions: bool) -> list[proofs.Issue]:
    return [one for one in issue.earlier if has_other_exclusions or one.closing() > (issue.earlier[-1].block or EVER)]


def corrections_of(issue: proofs.Issue, has_other_exclusions: bool,
                   lines_at: Callable[[proofs.Issue, int], list[list[Line]]]) -> Iterator[Correction]:
    """`lines_at` computes a statement as of an earlier height and as of now, without the blocks after its closing."""
    for earlier in corrected(issue, has_other_exclusions):
        proofs.require(earlier.json["rules"] == 2, "it corrects a statement of other rules than 2")
        pairs = enumerate(zip(*lines_at(earlier, issue.earlier[-1].json["height"]), strict=True), 1)
        yield from (Correction(earlier.json["number"], number, old, new) for number, (old, new) in pairs if old.amount != new.amount)


class Levy(NamedTuple):
    tax: proofs.Tax  # as at its first use
    rows: list[int]
    base: Fraction
    amount: Fraction


def taxes_of(amounts: list[tuple[proofs.Version, Fraction]], decimals: int) -> Iterator[Levy]:
    rows: dict[proofs.Tax, list[int]] = defaultdict(list)
    running: dict[proofs.Tax, Fraction] = defaultdict(Fraction)  # of included taxes
    nets = []
    for row, (version, amount) in enumerate(amounts, 1):
        nets.append(amount)
        for tax in version.taxes:
            rows[tax].append(row)
            if tax.is_included:
                given = rounded(running[tax], decimals)
                running[tax] += amount * tax.percent / (100 + sum(one.percent for one in version.taxes))
                nets[-1] -= rounded(running[tax], decimals) - given
    for tax, own in rows.items():
        base = sum((nets[row - 1] for row in own), ZERO)
        yield Levy(tax, own, base, rounded(running[tax] if tax.is_included else base * tax.percent / 100, decimals))


def net_of(amounts: list[tuple[proofs.Version, Fraction]], decimals: int) -> Fraction:
    included = sum(levy.amount for levy in taxes_of(amounts, decimals) if levy.tax.is_included)
    return sum((amount for _, amount in amounts), ZERO) - included
