#!/usr/bin/env python3
"""Audits a whole ledger that `e2l peer audit --export DIR` wrote, from docs/spec alone: nothing of the Rust code is used.

    audit.py DIR

Walks the blocks from the genesis on: encodings and roots, the chains of headers and of proposals, the leader's and
every sender's signature and certificate at the block's time, each envelope's judgement, each collector's sequence and
links, every proposal, decision and resume with the configuration that comes of them, the finality policy, and
the state root of every height, with all log heads, made anew from the calls. Exit 0 when all of it holds, 1 with the
first height that does not, 2 when there is nothing to audit, 3 when all else holds but some state roots could not be computed.
"""
import collections
import itertools
import pathlib
import struct
import sys

import check_vectors as formats
import contracts
import governance
from check_vectors import Failure, decode, digest, merkle, state_key
from contracts import Caller, Log, Rejected, Space
from eventdb import DAY, Events, EventsWithOwners

VALID, BAD_PAYLOAD, BAD_SIGNATURE, DUPLICATE, NOT_ACTIVE, REJECTED, WITNESS = 0, 2, 4, 9, 17, 101, 109
EXPIRED, REVOKED, ROLE, GAP, OTHER_NETWORK, OTHER_COMPONENT, OTHER_EXECUTABLE, OVER_QUOTA = 100, *range(110, 117)
ENGINE_FAILURES = range(102, 109)
# A proposal may have these bytes besides its components.
PROPOSAL_BYTES = 65_536
# Every call may return FREE_OUTPUT bytes. The actors share SHARED_OUTPUT more in each block.
FREE_OUTPUT, SHARED_OUTPUT = 128, 8 << 20
PEER, COLLECTOR, ADMIN, FINANCE = (formats.ROLES.index(role) for role in ("peer", "collector", "admin", "finance"))


class Finding(Exception):
    """What does not hold, and at which height."""


def hold(holds, why):
    if not holds:
        raise Failure(why)


def cut(text, size):
    """At most `size` bytes of a text in UTF-8, cut between characters."""
    return text[:size].decode(errors="ignore").encode()


class StateMap:
    """The compact sparse Merkle tree over the state."""

    def __init__(self):
        self.top = None

    def put(self, key, value):
        """Writes a value, or removes it where it is None."""
        key = digest("map key", key)
        self.top = (self._remove(self.top, key, 0) if value is None
                    else self._put(self.top, key, digest("value", value), 0))

    def root(self):
        return self.top[-1] if self.top else bytes(32)

    def _put(self, node, key, value, depth):
        leaf = (key, value, digest("map leaf", key + value))
        if node is None or (len(node) == 3 and node[0] == key):
            return leaf
        children = list(node[:2]) if len(node) == 4 else [None, None]
        if len(node) == 3:
            children[self._bit(node[0], depth)] = node
        side = self._bit(key, depth)
        children[side] = self._put(children[side], key, value, depth + 1)
        return self._node(children)

    def _remove(self, node, key, depth):
        if node is None or len(node) == 3:
            return None if node and node[0] == key else node
        children, side = list(node[:2]), self._bit(key, depth)
        children[side] = self._remove(children[side], key, depth + 1)
        left = [child for child in children if child]
        # A subtree with one leaf is that leaf.
        return left[0] if len(left) == 1 and len(left[0]) == 3 else self._node(children)

    @staticmethod
    def _bit(key, depth):
        return key[depth // 8] >> (7 - depth % 8) & 1

    @staticmethod
    def _node(children):
        hashes = b"".join(child[-1] if child else bytes(32) for child in children)
        return (*children, None, digest("map node", hashes))


class Audit:
    def __init__(self, anchor, created, components, directory):
        self.anchor, self.in_force, self.directory = anchor, anchor.at(0), directory
        self.certificates, self.heads, self.requests, self.quotas = {}, {}, set(), {}
        # The member that has last signed with a key, by the key's digest and the actor.
        self.holders = {}
        self.state, self.headers = StateMap(), Log()
        self.governance = governance.Governance(self.state.put, self.certificates)
        # Components by digest, those of the genesis; others come with proposals. What contracts have, and what runs, by name.
        self.components, self.spaces, self.running = components, {}, {}
        self.height, self.transactions, self.changes = 0, 0, 0
        # Final headers that are not verified yet.
        self.unproven = []
        # Whose call has met the policy of a proposal.
        self.callers = {}
        # Digest of the component that event.md describes: the first that is active as `eventdb`.
        self.events = None
        # From which height on the state is not made anew, and for want of what.
        self.unknown_from = None
        config = b"\1" + self.in_force.encoding
        self.state.put(state_key(0, b"config", b""), config)
        self.look_at_contracts()
        self.tip = dict(height=0, time=created, proposal=anchor.network, digest=digest("header", b"\1" + anchor.header))

    @property
    def config(self):
        return self.in_force.config

    @property
    def limits(self):
        return governance.formats.bounds(self.config)

    def block(self, encoding, proof):
        """Checks the next block; raises Failure."""
        (header, encoded), proposal, results = decode(encoding, "block")
        finality = decode(proof, "final_header")
        hold(finality["header"][1] == encoded, "its header is not the one that was endorsed")
        below = self.tip
        self.height, self.time, self.raft_index = header["height"], header["time"], header["raft_index"]
        self.in_force = self.anchor.at(self.height)
        hold(header["network"] == self.anchor.network and header["config_root"] == self.in_force.root,
             "it is of another network, or of another configuration than the blocks below have made")
        hold(header["height"] == below["height"] + 1 and header["previous"] == below["digest"],
             f"it does not follow block {below['height']}")
        hold(header["time"] >= below["time"], "its time lies before that of the block below")
        envelopes = self.proposal(header, proposal)
        hold(header["transactions"] == len(results)
             and header["transactions_root"] == merkle(self.leaves(envelopes, results)),
             "its transactions are not those that its header commits to")
        self.headers.append(below["digest"])
        self.state.put(state_key(0, b"headers", b""), self.headers.encode())
        self.stepped, results = False, [result for result, _ in results]
        if proposal[0][0]["leader"][1] == ADMIN:
            self.resume(header, proposal, results)
        else:
            self.ordered(header, proposal, envelopes, results)
        for contract in self.running.values():
            contract.end_block()
        if self.stepped and not self.unknown_from and header["state_root"] != self.state.root():
            # Where a step reaches its limits is the engine's to say.
            self.unknown("whether a step of a preparation was within its limits, and the words if it was not")
        if not self.unknown_from:
            hold(header["state_root"] == self.state.root(), "its state root is not that of the state made anew")
        # A proof may end with a resume, whose voters are known only when its block is checked.
        self.unproven.append(finality)
        self.check_proofs(self.height)
        self.transactions += len(results)
        self.tip = dict(height=self.height, time=self.time, proposal=header["proposal"],
                        digest=digest("header", b"\1" + encoded))

    def check_proofs(self, height=None):
        """Verifies the proofs whose certified header is at this height or below; without a height, all."""
        is_due = lambda proof: height is None or proof["header"][0]["height"] + len(proof["descendants"]) <= height
        due, self.unproven = [*filter(is_due, self.unproven)], [*itertools.filterfalse(is_due, self.unproven)]
        for proof in due:
            try:
                formats.verify_final_header(proof, self.anchor)
            except Failure as failure:
                raise Finding(f"block {proof['header'][0]['height']}: it is not proven to be final: {failure}") from failure

    def ordered(self, header, proposal, envelopes, results):
        """Executes a leader's proposal."""
        leader = proposal[0][0]["leader"]
        hold(self.quota_use(leader)[1] < 2 * self.limits["actor_daily_bytes"], "its leader may not propose it today")
        refused = self.learn(proposal[1])
        self.leader(proposal)
        refused += self.execute(envelopes, results)
        if refused:
            self.count_use(leader, refused)
        self.put_in_force(header)

    def resume(self, header, proposal, results):
        try:
            resume = governance.Resume(proposal, self.in_force)
        except Failure as failure:
            raise Failure("its resume is not valid") from failure
        hold(resume.is_block(header), "it is not the block that its resume determines")
        hold(results == [(self.identity(statement), VALID, 0, b"") for (statement, _), _, _ in resume.requests],
             "its results are not those of a resume")
        self.learn(proposal[1])
        self.governance.note_former(self.config, resume.after.config)
        self.put_config(self.in_force, resume.after)

    def put_in_force(self, header):
        """Makes the changes that the block has approved; their outcome must be what its header names."""
        before = self.in_force
        found = self.governance.outcomes(before, self.height, self.time, self.prepared_by, not self.unknown_from)
        after, became = next(((after, became) for after, became in found
                              if (after or before).root == header["next_config_root"]), (None, None))
        hold(became is not None, "its next configuration is not what its proposals make of the one before")
        config = before.config
        for key, what in became:
            if what == "active":
                config = self.migrate(key, config, self.callers[key])
            elif what == "failed":
                if self.governance.can_apply(key, config, self.height):
                    self.unknown("why a contract made an approved proposal fail")
                self.put_failed(key)
        approver = lambda key: (self.callers[key].member, self.callers[key].identity)
        self.governance.put_in_force(became, before.config, self.height, approver)
        self.go_on_preparing(config, [key for key, what in became if what == "prepared"])
        if after:
            self.put_config(before, after)

    def put_config(self, before, after):
        """Writes the configuration of the next height, and what follows from it."""
        for key in self.governance.close_obsolete(before, after, self.height):
            self.put_failed(key)
        known = len(before.config.get("revoked", ()))
        for number, key in enumerate(after.config.get("revoked", ())[known:], known):
            self.state.put(state_key(0, b"revoked", bytes.fromhex(key)), struct.pack(">Q", number))
        self.reset_quotas(before.config, after.config)
        encoding = b"\1" + after.encoding
        self.state.put(state_key(0, b"configs", struct.pack(">Q", after.start)), encoding)
        self.state.put(state_key(0, b"config", b""), encoding)
        self.anchor.learn(after, before)
        self.changes += 1
        self.in_force = after
        self.look_at_contracts()

    def put_failed(self, key):
        """Stores a failed proposal with the message from the export. The block's state root shows whether that message is true."""
        path = self.directory / f"{key.hex()}.failed"
        if not path.exists():
            self.unknown(f"the message of a failed proposal (the export lacks {path.name})")
        self.governance.put_failed(key, self.height, path.read_bytes() if path.exists() else b"")

    def reset_quotas(self, before, after):
        """Resets the quotas of revoked keys' holders, and of actors that lose an authority."""
        revoked = {bytes.fromhex(key) for key in {*after.get("revoked", ())} - {*before.get("revoked", ())}}
        had = {actor["name"]: actor["authorities"] for actor in before["actors"]}
        for actor in after["actors"]:
            name = actor["name"]
            members = [self.holders[key, name] for key in revoked if (key, name) in self.holders]
            if any(authority not in actor["authorities"] for authority in had.get(name, ())):
                members += [(name, formats.ROLES.index(role), "") for role in ("peer", "collector", "admin", "finance")]
            for key, _ in map(self.quota_use, members):
                if self.quotas.pop(key, None):
                    self.state.put(key, None)

    def prepared_by(self, proposal):
        """The contracts of a proposal that prepare themselves; None where nothing here can tell."""
        found = [(definition, self.contract(definition)) for definition in proposal.definitions()]
        if any(contract is None for _, contract in found):
            return None
        return [definition for definition, contract in found if getattr(contract, "prepares", False)]

    def go_on_preparing(self, config, done):
        """Takes one step of the first preparation; `done` names the one that the header says is active now, if one is. A
        preparation that fails is not followed further: the state holds the reason in words that no document gives."""
        queue = self.governance.queue
        if not queue:
            return
        if self.unknown_from:
            for key in done:
                at = next(at for at, one in enumerate(queue) if one.proposal == key)
                del queue[:at + 1]
            return
        first, self.stepped = queue[0], True
        record = self.governance.records[first.proposal]
        caller = self.callers[first.proposal].at(self.height, self.time)
        prepared = self.prepared_by(record.proposal)
        if prepared is None:
            return self.unknown("what is prepared")
        if record.is_rejected():
            self.undo(first, prepared, config)
            return self.governance.put_queue()
        try:
            governance.may_prepare(record.proposal, config, self.height, prepared)
            finished = self.prepare(first, prepared, config, caller)
        except (governance.Refused, Rejected, *contracts.FAILURES):
            hold(not done, "a contract is active whose preparation fails")
            return self.unknown("the words with which a preparation failed")
        hold(finished or not done, "a contract is active before it is prepared")
        record.outcome = governance.preparing(record.since, first.steps)
        if finished and not done:
            return self.unknown("the words with which a migration after a preparation failed")
        if finished:
            self.governance.note_former(config, self.migrate(first.proposal, config, caller, b""))
            record.outcome = b"\1" + struct.pack("<Q", self.height + 1)
            self.governance.end_preparation()
        self.governance.put_record(record)
        self.governance.put_queue()

    def undo(self, first, prepared, config):
        """Takes one step of removing what a rejected preparation has written."""
        if first.phase != governance.UNDO:
            first.contract, first.phase = len(prepared) - 1, governance.UNDO
            return
        name, version = prepared[first.contract]["name"], prepared[first.contract]["version"]
        active, most = governance.named(config["chaincodes"], name), governance.KEYS_PER_CLEARING
        is_active = active and active["version"] == version
        if not is_active and self.space(name).clear(version.encode() + b"/", most) == most:
            return
        if first.contract:
            first.contract -= 1
        else:
            self.governance.end_preparation()

    def prepare(self, first, prepared, config, caller):
        """Clears, or calls the contracts' `prepare`; whether all of them are prepared now."""
        prefixes = [definition["version"].encode() + b"/" for definition in prepared]
        while first.phase == governance.CLEAR:
            if first.contract == len(prepared):
                first.contract, first.phase = 0, governance.PREPARE
                break
            space = self.space(prepared[first.contract]["name"])
            removed = space.clear(prefixes[first.contract], governance.KEYS_PER_CLEARING)
            first.contract += removed < governance.KEYS_PER_CLEARING
            if removed:
                return False
        for definition, prefix in zip(prepared, prefixes):
            governance.require(first.steps < self.limits["preparation_steps"], ENGINE_FAILURES[0])
            first.steps += 1
            space, replaced = self.space(definition["name"]), governance.named(config["chaincodes"], definition["name"])
            space.begin(caller, b"", prefix)
            done = self.contract(definition).prepare(space, replaced["version"] if replaced else "")
            governance.require(self.governance.count_step(space.written, self.limits), ENGINE_FAILURES[0])
            space.keep()
            if not done:
                return False
        return True

    def migrate(self, key, config, caller, only=None):
        """Runs the migrations of what a proposal deploys; returns the configuration after it."""
        proposal = self.governance.records[key].proposal
        for definition in proposal.definitions():
            contract = self.contract(definition)
            if not contract or not getattr(contract, "migrates", False):
                continue
            replaced = governance.named(config["chaincodes"], definition["name"])
            space = self.space(definition["name"])
            space.begin(caller, b"", only)
            try:
                contract.migrate(space, replaced["version"] if replaced else "")
            except contracts.FAILURES as error:
                raise Failure(f"the migration of {definition['name']} fails: {error}") from error
            space.keep()
        return proposal.apply(config, self.height + 1).config

    def look_at_contracts(self):
        """Whether it is known what the contracts write that are active from now on."""
        for definition in self.config["chaincodes"]:
            if definition["name"] == "eventdb" and not self.events:
                self.events = definition["digest"]
            if not self.contract(definition):
                self.unknown(f"what {definition['name']} {definition['version']} writes")

    def contract(self, definition):
        """What executes a contract; None where its component is not here, or nothing that runs it."""
        name, wanted = definition["name"], definition["digest"]
        if wanted == self.events:
            return Events if definition["version"] == "1.0.0" else EventsWithOwners
        found = self.running.get((name, wanted))
        if found:
            return found
        key = bytes.fromhex(wanted)
        wasm = self.governance.components.get(key) or self.components.get(key)
        if not wasm or not contracts.wasmtime:
            return None
        found = self.running[name, wanted] = contracts.Contract(wasm, wanted)
        return found

    def space(self, name):
        space = self.spaces.setdefault(name, Space(name, self.state.put))
        space.label_keys = sorted(self.config.get("labels", []))
        return space

    def unknown(self, what):
        if not self.unknown_from:
            self.unknown_from = f"from height {max(self.height, 1)} on: {what}"

    def proposal(self, header, proposal):
        """Returns each envelope with its digest and that of its statement."""
        (ordered, encoded), certificates, envelopes, _ = proposal
        hold(digest("proposal", b"\1" + encoded) == header["proposal"], "its proposal is not the header's")
        hold(ordered["network"] == self.anchor.network and ordered["previous"] == self.tip["proposal"],
             "its proposal does not follow that of the block below")
        hold((ordered["height"], ordered["time"]) == (self.height, self.time), "header and proposal differ")
        hold(ordered["raft_index"] == self.raft_index, "header and proposal name different Raft entries")
        hold(ordered["certificates_root"] == merkle([digest("certificate", der) for der in certificates]),
             "its certificates are not those that were signed")
        hold(envelopes or self.governance.queue, "it is empty, and no preparation is under way that needs it")
        hold(len(certificates) <= len(envelopes) + 1, "it brings certificates beside")
        found, calls, size = [], 0, 0
        for kind, content in envelopes:
            (_, statement), called, (_, signature) = content
            signed = digest("request" if kind else "batch", b"\1" + statement)
            found.append((kind, content, signed, digest("envelope", signed + signature)))
            calls += 1 if kind else len(called)
            size += self.size([called] if kind else called)
        if len(envelopes) > 1 and ordered["leader"][1] != ADMIN:
            hold(calls <= self.limits["block_max_transactions"] and size <= self.limits["block_max_bytes"],
                 "it is over a limit of blocks")
        root = merkle([envelope for *_, envelope in found])
        hold(root == ordered["envelopes_root"], "its envelopes are not those that were signed")
        hold(len(envelopes) == ordered["envelopes"], "it has another number of envelopes")
        return found

    @staticmethod
    def leaves(envelopes, results):
        """The leaves of the transactions root; a refused envelope has one."""
        leaves, rest = [], iter(results)
        for kind, content, _, envelope in envelopes:
            first = next(rest, None)
            hold(first, f"transaction {len(leaves)}: it has no result")
            (identity, code, *_), _ = first
            refused = code != VALID and identity == envelope
            count = 1 if refused or kind else len(content[1])
            own = [first, *itertools.islice(rest, count - 1)]
            leaves += [digest("transaction", envelope + struct.pack("<I", number) + data)
                       for number, (_, data) in enumerate(own)]
        return leaves

    @staticmethod
    def size(calls):
        return 512 + sum(len(chaincode.encode()) + len(function.encode()) + len(argument) + 12
                         for chaincode, function, argument in calls)

    def learn(self, certificates):
        """Returns the bytes that the leader pays for: certificates that are refused, and those of readers."""
        refused = 0
        for der in certificates:
            try:
                certificate = formats.Certificate(der)
                certificate.check_good(self.config, self.time)
                hold(certificate.digest not in self.certificates, "it is on the ledger")
                hold(self.quota_use(certificate.member)[1] < 3 * self.limits["actor_daily_bytes"], "its actor has brought too much")
            except (Failure, Finding):
                refused += len(der) + 256
                continue
            self.certificates[certificate.digest] = certificate
            self.state.put(state_key(0, b"certificate", certificate.digest), der)
            self.count_use(certificate.member, len(der) + 256)
            if formats.ROLES[certificate.member[1]] in ("client", "auditor"):
                refused += len(der) + 256
        return refused

    def note_holder(self, certificate):
        """Notes who holds a key that has just signed."""
        actor = certificate.member[0]
        self.holders[certificate.key_digest, actor] = certificate.member
        self.state.put(state_key(0, b"holder", certificate.key_digest + actor.encode()), certificate.digest)

    def leader(self, proposal):
        (ordered, encoded), brought, _, signature = proposal
        certificate = self.certificates.get(signature[0])
        hold(certificate, "its leader's certificate is not on the ledger")
        actor, role, name = certificate.member
        hold(certificate.member == ordered["leader"] and role == PEER and self.in_force.voters.get(actor) == name,
             "its signer may not propose it")
        certificate.check_good(self.config, self.time)
        certificate.check_signature(signature, digest("proposal", b"\1" + encoded))
        if any(digest("certificate", der) == certificate.digest for der in brought):
            self.note_holder(certificate)

    def judge(self, kind, content, signed):
        """The code of an envelope as a whole; README, "How a block is executed"."""
        (statement, _), calls, (signature, _) = content
        certificate = self.certificates.get(signature[0])
        if not certificate:
            return BAD_SIGNATURE
        if statement["network"] != self.anchor.network:
            return OTHER_NETWORK
        if kind and statement["epoch"] != self.config["epoch"]:
            return EXPIRED
        if not self.is_well_formed(kind, statement, calls):
            return BAD_PAYLOAD
        if statement["sender"][0] != certificate.member:
            return BAD_SIGNATURE
        wanted = ADMIN if kind else COLLECTOR
        if kind and calls[0] == governance.NAME and calls[1] in ("ready", "can_execute"):
            wanted = PEER
        if kind and calls[0] != governance.NAME and certificate.member[1] == FINANCE:
            wanted = FINANCE
        if certificate.member[1] != wanted:
            return ROLE
        if certificate.network == self.config["network"] and certificate.is_revoked(self.config):
            return REVOKED
        try:
            certificate.check_good(self.config, self.time)
            certificate.check_signature(signature, signed)
        except Failure:
            return BAD_SIGNATURE
        self.note_holder(certificate)
        judged = self.judge_request(statement) if kind else self.judge_batch(statement, signed)
        if judged != VALID:
            return judged
        decides = kind and calls[0] == governance.NAME and calls[1] in ("approve", "reject")
        if self.quota_use(certificate.member)[1] >= (3 if decides else 2) * self.limits["actor_daily_bytes"]:
            return OVER_QUOTA
        self.take_place(kind, statement, signed)
        return VALID

    def quota_use(self, member):
        """What an actor's members of one role have used of their quota: the key at which it stands, and the bytes."""
        actor, role, _ = member
        key = state_key(0, b"quota", f"{actor}/{formats.ROLES[role]}".encode())
        used, before, since = self.quotas.get(key, (0, 0, 0))
        quota = self.limits["actor_daily_bytes"]
        if quota < before:
            used = used * quota // before
        return key, max(0, used - quota * max(0, self.time - since) // DAY)

    def count_use(self, member, size):
        key, used = self.quota_use(member)
        self.quotas[key] = used + size, self.limits["actor_daily_bytes"], self.time
        self.state.put(key, b"\1" + struct.pack("<QQq", *self.quotas[key]))

    def count_envelope(self, member, calls, fuel):
        """An envelope counts its bytes, a byte for 1,000 of fuel, and 256 for each transaction and each entry that it has written."""
        self.count_use(member, self.size(calls) + fuel // 1000 + 256 * (len(calls) + self.writes))

    def is_well_formed(self, kind, statement, calls):
        fits = lambda call: len(call[2]) <= self.argument_bytes(call[0])
        if kind:
            return fits(calls) and statement["call"] == formats.call_digest(calls)
        return (0 < len(calls) <= self.limits["batch_max_transactions"] and all(map(fits, calls))
                and self.size(calls) <= self.limits["batch_max_bytes"] and statement["count"] == len(calls)
                and statement["calls_root"] == merkle([formats.call_digest(call) for call in calls]))

    def argument_bytes(self, chaincode):
        """Most bytes of the argument of a call: a proposal brings its components."""
        proposal = self.limits["component_max_bytes"] + PROPOSAL_BYTES if chaincode == governance.NAME else 0
        return max(self.limits["argument_max_bytes"], proposal)

    def judge_code(self, statement):
        """What a batch says of the code that made it."""
        component = statement["component"] and statement["component"].hex()
        replaced = [known["component"] for known in self.config.get("replaced_collectors", [])
                    if known["until_nano"] >= self.time]
        if component not in (governance.collector_component(self.config), *replaced):
            return OTHER_COMPONENT
        allowed = self.config.get("executables", [])
        return OTHER_EXECUTABLE if allowed and statement["executable"].hex() not in allowed else VALID

    def judge_batch(self, statement, signed):
        sender = statement["sender"][0]
        incarnation, sequence, last, _ = self.heads.get(sender, (0, 0, bytes(32), 0))
        place = statement["incarnation"], statement["sequence"]
        if place <= (incarnation, sequence):
            return DUPLICATE
        follows = (incarnation < place[0] <= incarnation + 1024 and place[1] == 1) or (incarnation > 0 and place == (incarnation, sequence + 1))
        if not follows or statement["previous"] != last:
            return GAP
        other_code = self.judge_code(statement)
        if other_code != VALID:
            return other_code
        return VALID

    def take_place(self, kind, statement, signed):
        """The sender's last batch is this one, or the request is on the ledger."""
        if kind:
            identity = self.identity(statement)
            self.requests.add(identity)
            self.state.put(state_key(0, b"request", identity), struct.pack(">Q", self.height))
            return
        sender = statement["sender"][0]
        failed = self.heads.get(sender, (0, 0, bytes(32), 0))[3]
        self.stand(sender, (statement["incarnation"], statement["sequence"], signed, failed))

    def stand(self, sender, head):
        """Where a sender stands from now on."""
        self.heads[sender] = head
        incarnation, sequence, signed, failed = head
        value = b"\1" + struct.pack("<QQ", incarnation, sequence) + signed + struct.pack("<Q", failed)
        self.state.put(state_key(0, b"sender", self.name(sender).encode()), value)

    def judge_request(self, statement):
        if self.identity(statement) in self.requests:
            return DUPLICATE
        if statement["expires"] < self.height:
            return EXPIRED
        if statement["expires"] > self.height + self.limits["request_lifetime_blocks"]:
            return BAD_PAYLOAD
        return VALID

    @staticmethod
    def identity(statement):
        """Id of a request's transaction."""
        return digest("transaction id", statement["network"] + statement["sender"][1] + statement["nonce"])

    @staticmethod
    def name(member):
        actor, role, name = member
        return f"{actor}/{formats.ROLES[role]}/{name}"

    def execute(self, envelopes, results):
        """Returns the bytes that count of refused envelopes."""
        index = refused_bytes = 0
        self.output_used, self.admin_calls = {}, collections.Counter()
        for kind, content, signed, envelope in envelopes:
            hold(index < len(results), f"transaction {index}: it has no result")
            code, refused = self.judge(kind, content, signed), results[index][0] == envelope
            hold(refused == (code != VALID), f"transaction {index}: whether its envelope holds was judged otherwise")
            if refused:
                hold(results[index][1] == code, f"transaction {index}: its envelope was refused with another code")
                refused_bytes += self.size([content[1]] if kind else content[1]) + 256
                index += 1
                continue
            (statement, _), calls, (signature, _) = content
            first, self.writes = index, 0
            for number, call in enumerate([calls] if kind else calls):
                hold(index < len(results), f"transaction {index}: it has no result")
                place = statement["nonce"] if kind else struct.pack(
                    "<QQI", statement["incarnation"], statement["sequence"], number)
                identity = digest("transaction id", statement["network"] + statement["sender"][1] + place)
                hold(results[index][0] == identity, f"transaction {index}: its result is another's")
                self.call(call, statement["sender"], results[index], index, signature[0], statement.get("expires"))
                index += 1
            failed = sum(code not in (VALID, WITNESS) for _, code, *_ in results[first:index])
            if kind == 0 and failed:
                sender = statement["sender"][0]
                *place, before = self.heads[sender]
                self.stand(sender, (*place, before + failed))
            self.count_envelope(statement["sender"][0], [calls] if kind else calls, sum(fuel for _, _, fuel, *_ in results[first:index]))
        hold(index == len(results), f"transaction {index}: it is the result of nothing")
        return refused_bytes

    def call(self, call, sender, result, index, certificate, expires):
        identity, code, _, output = result
        name, function, argument = call
        actor, role, _ = sender[0]
        if role in (ADMIN, FINANCE):
            self.admin_calls[actor] += 1
            if self.admin_calls[actor] > governance.CALLS_PER_BLOCK:
                return hold(code == REJECTED, f"transaction {index}: the block executes too many calls of {actor}'s admins")
        if name == governance.NAME:
            return self.govern(function, argument, (sender, certificate, expires), result, index)
        definition = governance.named(self.config["chaincodes"], name)
        hold((code == NOT_ACTIVE) == (definition is None),
             f"transaction {index}: whether chaincode {name} is active is another matter")
        room = self.take_output(actor, len(output) if definition else 0)
        contract = definition and self.contract(definition)
        if not contract:
            return
        # What it takes to reach a limit, or to trap, is the engine's to say.
        if code in ENGINE_FAILURES:
            return contract.end_block()
        space = self.space(name)
        space.begin(Caller(sender, identity, self.height, index, self.time), argument)
        try:
            expected, said = VALID, contract.invoke(space, function, argument)
        except Rejected as rejected:
            message, witness = rejected.args
            expected, said = WITNESS if witness else REJECTED, None if message is None else message.encode()
        except contracts.FAILURES as error:
            raise Failure(f"transaction {index}: the contract fails: {error}") from error
        hold(code == expected, f"transaction {index}: the contract gives it code {expected}, not {code}")
        if said is not None and code != VALID:
            said = cut(said, self.limits["output_max_bytes"])
            said = said if len(said) <= room else cut(said, FREE_OUTPUT)
        hold(said is None or output == said, f"transaction {index}: the contract's output is another one")
        if code == VALID:
            self.writes += len(space.written) + len(space.appended)
            space.keep()

    def take_output(self, actor, size):
        """Counts a call's output against its actor's share of the block. Returns how many bytes the call was allowed to return."""
        used = self.output_used.get(actor, 0)
        room = FREE_OUTPUT + SHARED_OUTPUT // len(self.config["actors"]) - used
        hold(size <= room, f"the calls of {actor} return more than its share of the block")
        self.output_used[actor] = used + max(size - FREE_OUTPUT, 0)
        return room

    def govern(self, function, argument, signer, result, index):
        (sender, certificate, expires), (identity, code, fuel, output) = signer, result
        # What is no contract peers find by compiling it. Then it is refused, and all the rest must be right all the same.
        if governance.NOT_A_COMPONENT <= code <= governance.NOT_A_CONTRACT:
            hold(function == "propose" and fuel == 0, f"transaction {index}: it brings no component")
            return
        # Without the state, it is not known whether a preparation has ended.
        record = self.governance.records.get(argument[1:]) if function == "reject" else None
        if self.unknown_from and code == governance.CLOSED and record and record.is_preparing():
            return
        caller = governance.Caller(sender, identity, self.height, certificate, self.time, expires)
        before = len(self.governance.approved)
        try:
            expected, said = VALID, self.governance.call(caller, function, argument, self.in_force).encode()
            for key in self.governance.approved[before:]:
                self.callers[key] = Caller(sender, identity, self.height, index, self.time)
        except governance.Refused as refused:
            expected, said = refused.code, output
        hold(code == expected, f"transaction {index}: the governance gives it code {expected}, not {code}")
        hold(output == said and fuel == 0, f"transaction {index}: it is about proposal {said.decode(errors='replace')}")


def audit(directory):
    import json
    file = json.loads((directory / "genesis.json").read_text())
    anchor = formats.Anchor(file)
    components = {digest("chaincode component", wasm): wasm
                  for wasm in (path.read_bytes() for path in directory.glob("*.wasm"))}
    audit = Audit(anchor, file["genesis"]["created_nano"], components, directory)
    count = len(list(directory.glob("*.block")))
    for height in range(1, count + 1):
        try:
            block, proof = (directory / f"{height:010}.{kind}" for kind in ("block", "final"))
            hold(block.exists() and proof.exists(), "it is not there")
            audit.block(block.read_bytes(), proof.read_bytes())
        except (Failure, AssertionError, ValueError) as error:
            raise Finding(f"block {height}: {error or 'it is malformed'}") from error
    audit.check_proofs()
    return audit


def main():
    if len(sys.argv) != 2 or not (pathlib.Path(sys.argv[1]) / "genesis.json").exists():
        print("usage: audit.py DIR, a directory that `e2l peer audit --export DIR` wrote", file=sys.stderr)
        return 2
    if not formats.fast_signatures or not formats.fast_blake3:
        print("audit.py needs PyPI's blake3 and cryptography: scripts/python.sh has them", file=sys.stderr)
        return 2
    try:
        found = audit(pathlib.Path(sys.argv[1]))
    except Finding as finding:
        print(f"FALSE: {finding}")
        return 1
    unknown = found.unknown_from
    state = f"the state NOT made anew {unknown}, which is not known here" if unknown else "the state made anew at each"
    print(f"{'undecided' if unknown else 'valid'}: {found.tip['height']} blocks, {found.transactions} transactions, {found.changes} changes of the "
          f"configuration, {sum(len(space.logs) for space in found.spaces.values())} logs; {state}")
    return 3 if unknown else 0


if __name__ == "__main__":
    sys.exit(main())
