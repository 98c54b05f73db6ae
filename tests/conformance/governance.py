"""The chaincode `governance`, from governance.md alone: what proposals and decisions do to the state and to the
configuration. `check_vectors.py` checks its encodings, `tests/conformance/audit.py` follows the changes of a whole ledger."""
import copy
import ipaddress
import re
import struct
from types import SimpleNamespace

import check_vectors as formats
from check_vectors import ConfigVersion, Reader, decode, digest, list_, state_key, text_

NAME = "governance"
VALID, BAD_PAYLOAD, DUPLICATE, REJECTED, ROLE = 0, 2, 9, 101, 111
NOT_A_COMPONENT, FOREIGN_IMPORT, COMPONENT_LIMIT, NOT_A_CONTRACT = 120, 121, 122, 123
UNKNOWN, ALREADY_DECIDED, PROPOSAL_EXPIRED, SUPERSEDED, CLOSED, BAD_CONFIGURATION, TOO_MANY = range(124, 131)
ADMIN, PEER = formats.ROLES.index("admin"), formats.ROLES.index("peer")
MAX_ENGINES_BYTES = 4096
CLEAR, PREPARE, UNDO = range(3)
PHASES = ("clear", "prepare", "undo")
KEYS_PER_CLEARING, MAX_VERSION = 256, 64
MAX_CHANGES, MAX_NOTE, MAX_OPEN, MAX_OPEN_OF_ACTOR, KEPT_CLOSED, MAX_BYTES = 64, 1024, 64, 8, 64, 65_536
CALLS_PER_BLOCK, MAX_CONTRACTS = 8, 4
PROPOSAL_LIFETIME = 1_000_000
MAX_OWN_CHANGES, OWN_CHANGES_NANO, MAX_ENGINES = 8, 24 * 3600 * 10 ** 9, 8


class Refused(Exception):
    """The code with which a call is refused."""

    @property
    def code(self):
        return self.args[0]


def require(holds, code):
    if not holds:
        raise Refused(code)


# --- Changes: one row for each variant of the enum, in the order of their tags ------------------------------
class Variant:
    """Reads a change; names the part of a configuration that it replaces, None where that is nothing; makes it."""

    def __init__(self, read, part, make):
        self.read, self.part, self.make = read, part, make


def named(items, name):
    return next((item for item in items if item["name"] == name), None)


def chaincode_part(config, change):
    known = named(config["chaincodes"], change["name"])
    return known and formats.encode_chaincode(known)


def deploy(config, change):
    require(change["name"] != NAME, BAD_CONFIGURATION)
    others = [known for known in config["chaincodes"] if known["name"] != change["name"]]
    config["chaincodes"] = sorted(others + [change], key=lambda known: known["name"])


def remove_chaincode(config, change):
    require(named(config["chaincodes"], change["name"]), BAD_CONFIGURATION)
    config["chaincodes"] = [known for known in config["chaincodes"] if known["name"] != change["name"]]


def set_limits(config, change):
    config["limits"] = change


def revoke(config, change):
    for key in change:
        if key not in config.get("revoked", ()):
            config["revocations"] = formats.with_revoked(
                config.get("revocations", formats.NONE_REVOKED), bytes.fromhex(key))
            config["revoked"] = [*config.get("revoked", ()), key]


def read_authorities(reader):
    return dict(actor=reader.text(), authorities=[der.hex() for der in reader.list(reader.data_)])


def authorities_part(config, change):
    known = named(config["actors"], change["actor"])
    return known and formats.encode_authorities(known["authorities"])


def set_authorities(config, change):
    known = named(config["actors"], change["actor"])
    require(known, BAD_CONFIGURATION)
    known["authorities"] = change["authorities"]


def actor_of(config, name):
    known = named(config["actors"], name)
    require(known, BAD_CONFIGURATION)
    return known


def read_place(reader):
    return dict(name=reader.text(), address=reader.text(), signing_key=reader.take(32).hex())


LABEL = re.compile(r"(?!-)[A-Za-z0-9_-]{1,63}(?<!-)")


def is_address(text):
    """Whether a peer can be found there: a name or an IP, and a port."""
    host, _, port = text.rpartition(":")
    if not re.fullmatch(r"[1-9][0-9]{0,4}", port, re.ASCII) or int(port) > 65535:
        return False
    try:
        ip = ipaddress.IPv6Address(host[1:-1]) if host[:1] == "[" and host[-1:] == "]" else ipaddress.IPv4Address(host)
        return "%" not in host and int(ip) != 0
    except ValueError:
        labels = host.split(".")
        return len(host) <= 253 and all(map(LABEL.fullmatch, labels)) and not re.fullmatch("[0-9]+", labels[-1])


def admit(config, place):
    """The peer at a place, with the next Raft id."""
    require(is_address(place["address"]), BAD_CONFIGURATION)
    number = config["next_raft_id"]
    config["next_raft_id"] = number + 1
    return dict(place, raft_id=number)


def read_new_actor(reader):
    return dict(name=reader.text(), authorities=[der.hex() for der in reader.list(reader.data_)],
                peer=reader.option(lambda: read_place(reader)), votes=bool(reader.tag(2)))


def actor_part(config, change):
    known = named(config["actors"], change["name"])
    return known and formats.encode_actor(known)


def add_actor(config, change):
    require(not named(config["actors"], change["name"]), BAD_CONFIGURATION)
    actor = dict(name=change["name"], authorities=change["authorities"],
                 peer=change["peer"] and admit(config, change["peer"]),
                 suffrage="staging" if change["votes"] else "nonvoter")
    config["actors"] = sorted(config["actors"] + [actor], key=lambda known: known["name"])


def remove_actor(config, change):
    actor_of(config, change["name"])
    config["actors"] = [known for known in config["actors"] if known["name"] != change["name"]]
    voters = sum(known["suffrage"] == "voter" for known in config["actors"])
    if isinstance(config["lifecycle"], dict) and config["lifecycle"]["at_least"] > voters:
        config["lifecycle"] = "all"


def peer_part(config, change):
    known = named(config["actors"], change["actor"])
    return known and formats.encode_peer(known["peer"])


def replace_peer(config, change):
    known = actor_of(config, change["actor"])
    require(not known["peer"] or known["peer"]["name"] != change["peer"]["name"], BAD_CONFIGURATION)
    known["peer"] = admit(config, change["peer"])


def move_peer(config, change):
    known = actor_of(config, change["actor"])
    require(known["peer"] and is_address(change["address"]), BAD_CONFIGURATION)
    known["peer"]["address"] = change["address"]


def vote_part(config, change):
    known = named(config["actors"], change["actor"])
    return known and bytes([formats.SUFFRAGE.index(known["suffrage"])])


def set_vote(config, change):
    known = actor_of(config, change["actor"])
    if not change["votes"]:
        known["suffrage"] = "nonvoter"
    elif known["suffrage"] != "voter":
        known["suffrage"] = "staging"


CHANGES = (
    Variant(Reader.chaincode, chaincode_part, deploy),
    Variant(lambda reader: dict(name=reader.text()), chaincode_part, remove_chaincode),
    Variant(Reader.limits, lambda config, change: formats.encode_limits(config["limits"]), set_limits),
    Variant(Reader.digests, lambda config, change: None, revoke),
    Variant(read_authorities, authorities_part, set_authorities),
    Variant(read_new_actor, actor_part, add_actor),
    Variant(lambda reader: dict(name=reader.text()), lambda config, change: authorities_part(config, dict(actor=change["name"])),
            remove_actor),
    Variant(lambda reader: dict(actor=reader.text(), peer=read_place(reader)), peer_part, replace_peer),
    Variant(lambda reader: dict(actor=reader.text(), address=reader.text()), peer_part, move_peer),
    Variant(lambda reader: dict(actor=reader.text(), votes=bool(reader.tag(2))), vote_part, set_vote),
    Variant(lambda reader: dict(finality=reader.policy(), lifecycle=reader.policy()),
            lambda config, change: formats.encode_policy(config["finality"]) + formats.encode_policy(config["lifecycle"]),
            lambda config, change: config.update(change)),
    Variant(lambda reader: dict(engine=reader.text(), architecture=reader.text(), configuration=reader.hash().hex()),
            lambda config, change: formats.encode_engine(config["engine"]),
            lambda config, change: config.update(engine=change)),
    Variant(Reader.digests,
            lambda config, change: list_(sorted(bytes.fromhex(value) for value in config.get("executables", []))),
            lambda config, change: config.update(executables=change)),
    Variant(Reader.labels, lambda config, change: formats.encode_labels(config),
            lambda config, change: config.update(labels=change)),
)
DEPLOYS, LIMITS, REVOKES, AUTHORITIES, JOINS, LEAVES, LABELS = (CHANGES[tag] for tag in (0, 2, 3, 4, 5, 6, 13))
OF_ONE_PEER = CHANGES[7:9]


def authorities_digest(authorities):
    return digest("config part", formats.encode_authorities(authorities))


def part_digest(part):
    """The digest by which a change names the part of the configuration that it replaces."""
    return bytes(32) if part is None else digest("config part", part)


class Proposal:
    """A governance proposal, and the bytes it came in."""

    def __init__(self, reader):
        def change():
            replaces, variant = reader.hash(), CHANGES[reader.tag(len(CHANGES))]
            return replaces, variant, variant.read(reader)

        (self.changes, self.expires, self.note), self.encoding = reader.span(
            lambda: (reader.list(change), reader.u64(), reader.text()))
        self.id = digest("governance proposal", b"\1" + self.encoding)

    def check_form(self):
        require(1 <= len(self.changes) <= MAX_CHANGES and len(self.encoding) < MAX_BYTES, BAD_PAYLOAD)
        require(len(self.note.encode()) <= MAX_NOTE and len(self.definitions()) <= MAX_CONTRACTS, BAD_PAYLOAD)

    def apply(self, config, start):
        """The configuration that begins at `start` when all its changes are made."""
        changed = copy.deepcopy(config)
        for replaces, variant, change in self.changes:
            require(part_digest(variant.part(config, change)) == replaces, SUPERSEDED)
            require(variant is not JOINS or not named(config["actors"], change["name"]), BAD_CONFIGURATION)
            variant.make(changed, change)
        try:
            in_force = ConfigVersion(changed, start)
        except AssertionError as error:
            raise Refused(BAD_CONFIGURATION) from error
        require(in_force.encoding != formats.encode_config(config), BAD_CONFIGURATION)
        return in_force

    def is_superseded_in(self, config):
        return any(part_digest(variant.part(config, change)) != replaces for replaces, variant, change in self.changes)

    def of(self, kind):
        """Its changes of one kind."""
        return [change for _, variant, change in self.changes if variant is kind]

    def removed_alone(self):
        """Actors that leave by it, if it does nothing else. Its last change may be a revocation."""
        revocations = sum(variant is REVOKES for _, variant, _ in self.changes[-1:])
        leaving = {change["name"] for change in self.of(LEAVES)}
        return leaving if len(self.of(LEAVES)) + revocations == len(self.changes) else set()

    def consenting(self):
        """Actors that it gives other authorities."""
        return {change["actor"] for change in self.of(AUTHORITIES)}

    def may_fail(self):
        """Whether it can fail for what its contracts do when they are migrated or tried."""
        return bool(self.of(DEPLOYS) or self.of(LIMITS) or self.of(LABELS))

    def owner(self):
        """The actor whose peer is all that it changes; None otherwise."""
        if not all(variant in OF_ONE_PEER for _, variant, _ in self.changes):
            return None
        owners = {change["actor"] for _, _, change in self.changes}
        return owners.pop() if len(owners) == 1 else None

    def definitions(self):
        """The contracts that it deploys."""
        return self.of(DEPLOYS)

    def deployed(self):
        """Digests of their components."""
        return [bytes.fromhex(definition["digest"]) for definition in self.definitions()]


# --- Resumes ------------------------------------------------------------------------------------------------
class Resume:
    """The valid resume that a block proposal is, with the configuration `after` it. Another proposal raises Failure."""

    def __init__(self, proposal, before):
        (ordered, encoded), certificates, envelopes, signature = proposal
        self.proposal = digest("proposal", b"\1" + encoded)
        try:
            assert envelopes and all(kind for kind, _ in envelopes)
            self.requests = [request for _, request in envelopes]
            self.certificates = [formats.Certificate(der) for der in certificates]
            _, (_, _, argument), (first, _) = self.requests[0]
            decode(argument, self.read)
            assert [certificate.member[0] for certificate in self.certificates] == list(self.signers)
            leaves = [self.check_approval(request, certificate, argument, before)
                      for request, certificate in zip(self.requests, self.certificates, strict=True)]
            base, _ = self.base
            assert base["next_config_root"] == before.root and self.time >= base["time"] and signature == first
            assert ordered == dict(
                network=base["network"], leader=self.certificates[0].member, term=1, raft_index=base["raft_index"] + 1,
                height=base["height"] + 1, previous=base["proposal"], time=self.time,
                certificates_root=formats.merkle([certificate.digest for certificate in self.certificates]),
                envelopes_root=formats.merkle(leaves), envelopes=len(leaves))
            self.after = self.apply(before)
        except (AssertionError, ValueError, Refused, formats.Failure) as error:
            raise formats.Failure("Resume") from error

    def read(self, reader):
        def signer():
            reader.option(lambda: (reader.u64(), reader.hash()))
            return read_place(reader)

        self.epoch, self.base, self.time = reader.u64(), reader.span(reader.header), reader.i64()
        self.signers, self.dropped, self.revoked = reader.map(signer), list(reader.map(lambda: None)), reader.digests()

    def check_approval(self, request, certificate, argument, before):
        """Returns the digest of its envelope."""
        (statement, encoded), call, (signature, signature_bytes) = request
        (base, _), limits, signed = self.base, formats.bounds(before.config), digest("request", b"\1" + encoded)
        assert call == (NAME, "resume", argument) and statement["call"] == formats.call_digest(call)
        assert len(argument) <= max(limits["argument_max_bytes"], limits["component_max_bytes"] + MAX_BYTES)
        assert (statement["network"], statement["epoch"]) == (base["network"], before.config["epoch"])
        assert statement["expires"] == base["height"] + 1 and certificate.key_digest.hex() not in self.revoked
        assert statement["sender"][0] == certificate.member and certificate.member[1] == ADMIN
        certificate.check_good(before.config, self.time)
        certificate.check_signature(signature, signed)
        return digest("envelope", signed + signature_bytes)

    def apply(self, before):
        assert self.epoch > before.config["epoch"] and self.is_approved_under(before)
        config = copy.deepcopy(before.config) | {"epoch": self.epoch}
        revoke(config, self.revoked)
        for actor, place in self.signers.items():
            assert actor in before.voters and actor not in self.dropped
            assert bytes.fromhex(place["signing_key"]) not in before.keys.values()
            actor_of(config, actor)["peer"] = admit(config, place)
        for actor in self.dropped:
            remove_actor(config, dict(name=actor))
        after = ConfigVersion(config, self.base[0]["height"] + 2)
        assert len(self.signers) >= after.required
        return after

    def is_approved_under(self, version):
        """Whether two thirds of a configuration's voters have approved it, with certificates that are good there."""
        def counts(certificate):
            try:
                certificate.check_good(version.config, self.time)
                return certificate.member[0] in version.voters
            except formats.Failure:
                return False

        return sum(map(counts, self.certificates)) >= version.policy("two_thirds")

    def is_block(self, header):
        return formats.follows(header, self.base) and (header["proposal"], header["next_config_root"]) == (self.proposal, self.after.root)


# --- Records of proposals -----------------------------------------------------------------------------------
OPEN, EXPIRED = b"\0", b"\4"


class Record:
    def __init__(self, proposal, proposer):
        self.proposal, self.proposer, self.votes, self.outcome = proposal, proposer, {}, OPEN

    def is_open(self, height):
        return self.outcome == OPEN and height <= self.proposal.expires

    def is_rejected(self):
        return self.outcome.startswith(b"\2")

    def is_preparing(self):
        return self.outcome.startswith(b"\5")

    def vote(self, caller, approves, in_force, alone):
        """Takes an actor's decision, in place of an earlier one; returns the verdict. `alone` says whether an actor may still decide on its
        own peer alone."""
        if approves or not self.is_preparing():
            require(self.outcome in (OPEN, EXPIRED), CLOSED)
            require(caller.height <= self.proposal.expires, PROPOSAL_EXPIRED)
        require(caller.actor in in_force.voters or caller.actor in self.proposal.consenting(), ROLE)
        earlier = self.votes.get(caller.actor)
        signed = caller.member_bytes + caller.certificate + caller.transaction + struct.pack("<Q", caller.height)
        self.votes[caller.actor] = signed, approves, caller.certificate
        verdict = self.verdict(in_force, alone)
        if not approves and caller.actor == self.proposer.actor and not self.is_preparing():
            verdict = False
        if verdict and not approves:
            verdict = None
        require(not (earlier and earlier[1] and approves) or verdict is not None, ALREADY_DECIDED)
        return verdict

    def said(self, actors, approves):
        """How many of these actors have decided so. Rejecting one's own new authorities does not count, if they are the only change."""
        if not approves and len(self.proposal.changes) == 1:
            actors = set(actors) - self.proposal.consenting()
        return sum(actor in self.votes and self.votes[actor][1] is approves for actor in actors)

    def verdict(self, in_force, alone):
        """True when its policy is met, False when it cannot be any more, None before."""
        owner, consenting = self.proposal.owner(), self.proposal.consenting()
        if alone and owner in in_force.voters and self.said([owner], True):
            return True
        if self.said(consenting, False):
            return False
        verdict = self.by_policy(in_force)
        return None if verdict and self.said(consenting, True) < len(consenting) else verdict

    def by_policy(self, in_force):
        leaving, everyone, said = self.proposal.removed_alone(), list(in_force.voters), self.said
        others = [actor for actor in everyone if actor not in leaving]
        of_others, of_all = in_force.required_of(len(others)), 0
        if leaving:
            of_others, of_all = min(of_others, len(others)), len(everyone) // 2 + 1
        if said(others, True) >= of_others and said(everyone, True) >= of_all:
            return True
        if len(others) - said(others, False) < of_others or len(everyone) - said(everyone, False) < of_all:
            return False
        return None

    def encode(self):
        votes = [text_(actor) + signed + bytes([approves]) for actor, (signed, approves, _) in
                 sorted(self.votes.items(), key=lambda item: item[0].encode())]
        return b"\1" + self.proposal.encoding + self.proposer.member_bytes + list_(votes) + self.outcome


COLLECTOR, MAX_REPLACED = "collector", 16


def collector_component(config):
    known = named(config["chaincodes"], COLLECTOR)
    return known and known["digest"]


def with_replaced_collector(after, before, height, nano):
    """The configuration after a block of this time that may have given the collectors another component."""
    if not after or collector_component(after.config) == collector_component(before.config):
        return after
    config = copy.deepcopy(after.config)
    kept = [known for known in config.get("replaced_collectors", []) if known["until_nano"] >= nano]
    until = nano + config["limits"]["collector_grace_ms"] * 1_000_000
    kept.append(dict(component=collector_component(before.config), until_nano=until))
    config["replaced_collectors"] = kept[-MAX_REPLACED:]
    return ConfigVersion(config, height + 1)


# --- Preparations -------------------------------------------------------------------------------------------
class Preparation:
    """An approved proposal whose contracts prepare themselves."""

    def __init__(self, proposal, approver, transaction):
        self.proposal, self.approver, self.transaction = proposal, approver, transaction
        self.contract, self.phase, self.steps = 0, CLEAR, 0
        # What its steps have written. The state has these numbers under a key of their own.
        self.writes, self.bytes = 0, 0

    def encode(self):
        return (self.proposal + self.approver + self.transaction
                + struct.pack("<IBQ", self.contract, self.phase, self.steps))


def encode_preparations(queue):
    return b"\1" + list_([preparation.encode() for preparation in queue])


def preparing(since, steps):
    return b"\5" + struct.pack("<QQ", since, steps)


def may_prepare(proposal, config, height, prepared):
    """Whether these contracts of a proposal may be prepared under a configuration; raises Refused."""
    after = proposal.apply(config, height + 1).config
    require(named(after["chaincodes"], "collector") == named(config["chaincodes"], "collector"), BAD_CONFIGURATION)
    for definition in prepared:
        version, known = definition["version"], named(config["chaincodes"], definition["name"])
        require(version[:1].isascii() and version[:1].isdigit() and "/" not in version
                and len(version.encode()) <= MAX_VERSION, BAD_CONFIGURATION)
        require(not known or known["version"] != version, BAD_CONFIGURATION)


class Caller:
    """Who calls, and where."""

    def __init__(self, sender, transaction, height, certificate, time=0, expires=None):
        ((self.actor, self.role, self.name), self.member_bytes) = sender
        self.transaction, self.height, self.certificate, self.time = transaction, height, certificate, time
        # The last height of its request; None in a batch.
        self.expires = expires


def peers(config):
    """The name, the signing key and the Raft id of each peer."""
    return {(f"{actor['name']}/peer/{peer['name']}", bytes.fromhex(peer["signing_key"]), peer["raft_id"])
            for actor in config["actors"] if (peer := actor["peer"])}


class Governance:
    """What the state holds of proposals. `put` writes a value of the state, which holds `certificates` by digest."""

    def __init__(self, put, certificates):
        self.put, self.certificates = put, certificates
        # Actors that have left, and the digests of the authorities that they had.
        self.former = {}
        # The peers that were replaced or removed.
        self.former_peers = set()
        # Engines that peers could execute with, and when actors' last changes of their own peers were approved.
        self.engines, self.own_changes = {}, {}
        # The number of each peer's last `can_execute`.
        self.declarations = {}
        self.records, self.components = {}, {}
        self.open, self.closed = set(), []
        # Ids of proposals whose policy this block has met, in order, and actors whose peers are ready.
        self.approved, self.ready = [], []
        # Approved proposals whose contracts are being prepared.
        self.queue = []
        # Digests of the configurations that have been in force.
        self.roots = set()

    def call(self, caller, function, argument, in_force):
        """Makes a call; returns its id's text, or raises Refused, and then nothing has changed."""
        if function == "ready":
            known = named(in_force.config["actors"], caller.actor)
            ready = known and known["suffrage"] == "staging" and known["peer"]["name"] == caller.name
            require(ready and caller.role == PEER, ROLE)
            require(argument == in_force.root, BAD_PAYLOAD)
            self.ready.append(caller.actor)
            return caller.actor
        if function == "can_execute":
            return self.can_execute(caller, argument, in_force)
        require(caller.role == ADMIN, ROLE)
        if function == "propose":
            require(caller.actor in in_force.voters, ROLE)
            return self.propose(caller, argument, in_force)
        require(function in ("approve", "reject"), REJECTED)
        return self.decide(caller, argument, function == "approve", in_force)

    def can_execute(self, caller, argument, in_force):
        require(caller.role == PEER and in_force.voters.get(caller.actor) == caller.name, ROLE)
        try:
            sequence, engines = decode(argument, lambda reader: (reader.u64(), reader.list(
                lambda: dict(engine=reader.text(), architecture=reader.text(), configuration=reader.hash().hex()))))
        except (AssertionError, ValueError) as error:
            raise Refused(BAD_PAYLOAD) from error
        require(len(engines) <= MAX_ENGINES and len(argument) <= MAX_ENGINES_BYTES, BAD_PAYLOAD)
        peer = f"{caller.actor}/peer/{caller.name}"
        last = self.declarations.get(peer, 0)
        require(sequence == last + 1, BAD_PAYLOAD)
        self.engines[peer], self.declarations[peer] = engines, sequence
        self.put(state_key(0, b"engine", peer.encode()), argument)
        return caller.actor

    def propose(self, caller, argument, in_force):
        try:
            proposal, components = decode(argument, lambda reader: (Proposal(reader), reader.list(reader.data_)))
        except (AssertionError, ValueError) as error:
            raise Refused(BAD_PAYLOAD) from error
        proposal.check_form()
        require(proposal.expires >= caller.height, PROPOSAL_EXPIRED)
        longest = PROPOSAL_LIFETIME
        require(proposal.expires <= caller.height + longest, BAD_PAYLOAD)
        self.check_own_authorities(proposal, caller, self.apply(proposal, in_force.config, caller.height + 1))
        require(proposal.id not in self.records, DUPLICATE)
        expired = [key for key in self.open if not self.records[key].is_open(caller.height)]
        still = self.open.difference(expired)
        of_actor = [key for key in still if self.records[key].proposer.actor == caller.actor]
        require(len(still) < MAX_OPEN and len(of_actor) < MAX_OPEN_OF_ACTOR, TOO_MANY)
        brought = self.check_components(proposal, components)
        self.close_expired(caller.height)
        for key, component in brought.items():
            if key not in self.components:
                self.components[key] = component
                self.put(state_key(0, b"component", key), component)
        record = self.records[proposal.id] = Record(proposal, caller)
        verdict = record.vote(caller, True, in_force, self.may_decide_alone(proposal, caller))
        self.open.add(proposal.id)
        self.put_index()
        return self.take_down(record, caller, verdict)

    def apply(self, proposal, config, start):
        """The configuration after a proposal. The name of an actor that has left comes back only with the authorities that it had, and an engine
        comes into force only when a quorum of peers could execute with it."""
        in_force = proposal.apply(config, start)
        engine = in_force.config["engine"]
        if engine != config["engine"]:
            voters = ConfigVersion(config).voters.items()
            able = [actor for actor, peer in voters if engine in self.engines.get(f"{actor}/peer/{peer}", ())]
            require(len(able) >= ConfigVersion(config).required, BAD_CONFIGURATION)
        for change in proposal.of(JOINS):
            authorities = authorities_digest(change["authorities"])
            require(self.former.get(change["name"], authorities) == authorities, BAD_CONFIGURATION)
        for name, key, _ in peers(in_force.config) - peers(config):
            used = self.former_peers | peers(config)
            require(all(name != other and key != its for other, its, _ in used), BAD_CONFIGURATION)
        return in_force

    def check_components(self, proposal, components):
        """Whether what is deployed is on the ledger or comes with the proposal; what peers admit is theirs to say."""
        wanted, brought = set(proposal.deployed()), {}
        for component in components:
            key = digest("chaincode component", component)
            require(key in wanted and key not in brought, BAD_PAYLOAD)
            brought[key] = component
        require(wanted <= {*self.components, *brought}, BAD_PAYLOAD)
        return brought

    def decide(self, caller, argument, approves, in_force):
        try:
            key = decode(argument, Reader.hash)
        except AssertionError as error:
            raise Refused(BAD_PAYLOAD) from error
        require(key in self.records, UNKNOWN)
        record = copy.copy(self.records[key])
        require(key not in self.approved, CLOSED)
        own = self.certificates[caller.certificate].key_digest.hex()
        require(approves or not any(own in keys for keys in record.proposal.of(REVOKES)), ROLE)
        record.votes = {actor: vote for actor, vote in record.votes.items() if self.stands(vote, in_force.config)}
        earlier = record.votes.get(caller.actor)
        if approves and record.is_open(caller.height) and earlier and not earlier[1]:
            (rejected_at,) = struct.unpack("<Q", earlier[0][-8:])
            require(caller.expires >= rejected_at + formats.FIXED["request_lifetime_blocks"] // 2, REJECTED)
        verdict = record.vote(caller, approves, in_force, self.may_decide_alone(record.proposal, caller))
        if approves:
            self.check_own_authorities(record.proposal, caller, self.apply(record.proposal, in_force.config, caller.height + 1))
        self.records[key] = record
        return self.take_down(record, caller, verdict)

    def check_own_authorities(self, proposal, caller, after):
        """An actor's new authorities have issued the certificate, too, that it approves them with."""
        if caller.actor in proposal.consenting():
            try:
                self.certificates[caller.certificate].check_issued(after.config)
            except formats.Failure as failure:
                raise Refused(BAD_CONFIGURATION) from failure

    def stands(self, vote, config):
        """Whether the certificate of a vote is still trusted, expired or not."""
        try:
            self.certificates[vote[2]].check_trusted(config)
            return True
        except formats.Failure:
            return False

    def may_decide_alone(self, proposal, caller):
        times = self.own_changes.get(proposal.owner(), [])
        return len(times) < MAX_OWN_CHANGES or caller.time - times[0] >= OWN_CHANGES_NANO

    def take_down(self, record, caller, verdict):
        key, owner = record.proposal.id, record.proposal.owner()
        if verdict and owner:
            times = self.own_changes[owner] = [*self.own_changes.get(owner, []), caller.time][-MAX_OWN_CHANGES:]
            self.put(state_key(0, b"moved", owner.encode()), b"\1" + list_([struct.pack("<q", time) for time in times]))
        if verdict is None:
            self.mark_expired(caller.height)
        else:
            self.close_expired(caller.height)
            self.close(key)
            self.put_index()
        if verdict is False:
            record.outcome = b"\2" + struct.pack("<Q", caller.height)
        if verdict:
            self.approved.append(key)
        self.put_record(record)
        return key.hex()

    def mark_expired(self, height):
        """Sets the outcome of what has expired, and returns its ids in order."""
        expired = [key for key in sorted(self.open) if not self.records[key].is_open(height)]
        for key in expired:
            self.records[key].outcome = EXPIRED
            self.put_record(self.records[key])
        return expired

    def close_expired(self, height):
        for key in self.mark_expired(height):
            self.close(key)

    def close(self, key):
        if key in self.open:
            self.open.remove(key)
            self.closed = [*self.closed, key][-KEPT_CLOSED:]

    def put_record(self, record):
        self.put(state_key(0, b"proposal", record.proposal.id), record.encode())

    def put_index(self):
        known = lambda key: text_(self.records[key].proposer.actor) + struct.pack("<Q", self.records[key].proposal.expires)
        self.put(state_key(0, b"proposals", b""),
                 b"\1" + list_([key + known(key) for key in sorted(self.open)]) + list_(self.closed))

    # --- Coming into force ----------------------------------------------------------------------------------
    def outcomes(self, in_force, height, nano, prepared, known):
        """All that may come of what this block has approved, and of the preparation that is under way, the likeliest first:
        pairs of the configuration of the next height (None where nothing changes) and of what became of each proposal: "active",
        "preparing" or "failed". A migration may fail, which only its own peers know; each of those that deploy may.
        `prepared` gives the contracts of a proposal that prepare themselves, None where that is not known; `known` says
        whether every step so far is."""
        found = [(None, [])]
        for key in self.approved:
            proposal, longer = self.records[key].proposal, []
            own = prepared(proposal)
            for before, became in found:
                config = (before or in_force).config
                fails = proposal.may_fail() if not own else False
                if not own:
                    try:
                        longer.append((self.apply(proposal, config, height + 1), [*became, (key, "active")]))
                    except Refused:
                        fails = True
                if own is None or own:
                    try:
                        may_prepare(proposal, config, height, own or [])
                        longer.append((before, [*became, (key, "preparing")]))
                    except Refused:
                        fails = True
                if fails:
                    longer.append((before, [*became, (key, "failed")]))
            found = longer[:256]
        found = [outcome for before in found for outcome in self.with_prepared(*before, in_force, height, known)]
        self.roots.add(in_force.root)
        return [(self.unrepeated(with_replaced_collector(self.with_votes(after, in_force, height), in_force, height, nano)), became)
                for after, became in found]

    def unrepeated(self, after):
        """The same configuration, with one Raft id skipped if its configuration has been in force before."""
        if not after or after.root not in self.roots:
            return after
        return ConfigVersion(after.config | {"next_raft_id": after.config["next_raft_id"] + 1}, after.start)

    def with_prepared(self, before, became, in_force, height, known):
        """The same, and then with the first preparation done; with any of them, where steps are not known."""
        queue = [preparation.proposal for preparation in self.queue]
        queue += [key for key, what in became if what == "preparing"]
        found = [(before, became)]
        for key in queue[:1] if known else queue:
            if self.records[key].is_rejected():
                continue
            try:
                after = self.records[key].proposal.apply((before or in_force).config, height + 1)
                found.append((after, [*became, (key, "prepared")]))
            except Refused:
                continue
        return found

    def with_votes(self, after, in_force, height):
        """The configuration after a block in which peers have said that they are ready."""
        for actor in self.ready:
            config = copy.deepcopy((after or in_force).config)
            known = named(config["actors"], actor)
            if known != named(in_force.config["actors"], actor):
                continue
            known["suffrage"] = "voter"
            try:
                after = ConfigVersion(config, height + 1)
            except AssertionError:
                continue
        return after

    def note_former(self, config, after):
        """Records the actors and peers that the configuration `after` lacks, and returns it."""
        for actor in config["actors"]:
            if not named(after["actors"], actor["name"]):
                self.former[actor["name"]] = authorities_digest(actor["authorities"])
                self.put(state_key(0, b"former", actor["name"].encode()), self.former[actor["name"]])
        for name, key, raft_id in peers(config) - peers(after):
            self.former_peers.add((name, key, raft_id))
            self.put(state_key(0, b"former-peer", name.encode()), struct.pack(">Q", raft_id))
            self.put(state_key(0, b"former-key", key), struct.pack(">Q", raft_id))
        return after

    def put_in_force(self, became, config, height, approvers):
        """Notes what came of this block's proposals. `put_failed` stores those that have failed.
        `approvers` gives member and transaction of the call that met a proposal's policy."""
        for key, what in became:
            record = self.records[key]
            if what == "active":
                record.outcome = b"\1" + struct.pack("<Q", height + 1)
                config = self.note_former(config, record.proposal.apply(config, height + 1).config)
            elif what == "preparing":
                record.outcome, record.since = preparing(height, 0), height
                self.queue.append(Preparation(key, *approvers(key)))
                self.put_queue()
            if what in ("active", "preparing"):
                self.put_record(record)
        self.approved, self.ready = [], []

    def close_obsolete(self, before, after, height):
        """Closes the proposals of former voters, and the superseded ones that would fit the next configuration again. Returns their ids."""
        def is_obsolete(record):
            revived = record.proposal.is_superseded_in(before.config) and not record.proposal.is_superseded_in(after.config)
            return record.is_open(height + 1) and (revived or record.proposer.actor not in after.voters)

        obsolete = [key for key in sorted(self.open) if is_obsolete(self.records[key])]
        for key in obsolete:
            self.close(key)
            self.put_index()
        return obsolete

    def can_apply(self, key, config, height):
        """Whether the rules let a proposal come into force after this height. Its contracts are not tried."""
        try:
            self.apply(self.records[key].proposal, config, height + 1)
            return True
        except Refused:
            return False

    def put_failed(self, key, height, exported):
        """Stores a failed proposal. Only the code and the message are taken from its `exported` record."""
        record = self.records[key]
        record.outcome = b"\3" + struct.pack("<Q", height)
        reason = exported[len(record.encode()):]
        record.outcome += reason[:1] + text_(reason[5:].decode())
        assert not exported or exported == record.encode(), f"{key.hex()}.failed is not the record of that proposal"
        self.put_record(record)

    def count_step(self, written, limits):
        """Adds the keys and values of a step to the totals of the running preparation; returns whether they are within the limits."""
        first = self.queue[0]
        first.writes += len(written)
        first.bytes += sum(len(key) + len(value or b"") for key, value in written.items())
        self.put(state_key(0, b"prepared", b""), b"\1" + struct.pack("<QQ", first.writes, first.bytes))
        return first.writes <= limits["migration_writes"] and first.bytes <= limits["migration_write_bytes"]

    def end_preparation(self):
        self.queue.pop(0)
        self.put(state_key(0, b"prepared", b""), None)

    def put_queue(self):
        self.put(state_key(0, b"preparations", b""), encode_preparations(self.queue) if self.queue else None)


# --- The vectors --------------------------------------------------------------------------------------------
STATUS = {"open": lambda outcome: b"\0", "active": lambda outcome: b"\1" + struct.pack("<Q", outcome["from_height"]),
          "rejected": lambda outcome: b"\2" + struct.pack("<Q", outcome["height"]),
          "failed": lambda outcome: b"\3" + struct.pack("<Q", outcome["height"]) + bytes(
              [formats.CODE_NAMES[outcome["code"]]]) + text_(outcome["why"]), "expired": lambda outcome: b"\4",
          "preparing": lambda outcome: preparing(outcome["since"], outcome["steps"])}


def check_vectors(vectors, config, same):
    h = bytes.fromhex
    config = dict(decode(h(vectors["config"]["encoding"]), "config"), revoked=vectors["revoked"])
    same("the configuration, encoded again", digest("config", b"\1" + formats.encode_config(config)),
         ConfigVersion(config).root.hex())
    whole = decode(h(vectors["proposal"]["encoding"]), Proposal)
    same("a proposal's id", whole.id, vectors["proposal"]["digest"])
    after = whole.apply(config, 1)
    same("the configuration after it", b"\1" + after.encoding, vectors["config_after"]["encoding"])
    same("its digest", after.root, vectors["config_after"]["digest"])
    same("the keys that are revoked then", after.config["revoked"], vectors["revoked_after"])
    proposal, components = decode(h(vectors["proposing"]["encoding"]),
                                  lambda reader: (Proposal(reader), reader.list(reader.data_)))
    same("what is proposed", proposal.encoding, whole.encoding.hex())
    same("its components", [digest("chaincode component", component) for component in components], proposal.deployed())
    same("what is decided", decode(h(vectors["decision"]["encoding"]), Reader.hash), whole.id.hex())
    for vector in vectors["alone"]:
        alone = decode(h(vector["encoding"]), Proposal)
        same(f"what {vector['change']} replaces", alone.changes[0][0], vector["replaces"])
        same(f"{vector['change']} alone", alone.apply(config, 1).root, vector["config_root_after"])
    same("one vector for each change", len(vectors["alone"]), len(CHANGES))
    for vector in vectors["refused"]:
        try:
            code = decode(h(vector["encoding"]), Proposal).apply(config, 1) and VALID
        except Refused as refused:
            code = refused.code
        same(f"a proposal of {vector['name']}", code, vector["code"])
    for vector in vectors["records"]:
        member = lambda member: text_(member["actor"]) + bytes([formats.ROLES.index(member["role"])]) + text_(member["name"])
        sender = ("provider", ADMIN, "admin"), text_("provider") + bytes([ADMIN]) + text_("admin")
        proposer = Caller(sender, b"", 0, b"")
        record = Record(whole, proposer)
        for actor, vote in vector["votes"].items():
            signed = member(vote["member"]) + h(vote["certificate"]) + h(vote["transaction"]) + struct.pack("<Q", vote["height"])
            record.votes[actor] = signed, vote["approves"], h(vote["certificate"])
        record.outcome = STATUS[vector["outcome"]["status"]](vector["outcome"])
        same(f"a record that is {vector['outcome']['status']}", record.encode(), vector["encoding"])
    queue = []
    for vector in vectors["preparations"]["queue"]:
        queue.append(Preparation(h(vector["proposal"]), member(vector["approver"]), h(vector["transaction"])))
        queue[-1].contract, queue[-1].steps = vector["contract"], vector["steps"]
        queue[-1].phase = PHASES.index(vector["phase"])
    same("preparations", encode_preparations(queue), vectors["preparations"]["encoding"])
    book = Governance(lambda key, value: same("the index of proposals", value, vectors["index"]["encoding"]), {})
    for key, of in vectors["index"]["open"].items():
        proposer, proposal = SimpleNamespace(actor=of["actor"]), SimpleNamespace(expires=of["expires_at"])
        book.records[h(key)] = SimpleNamespace(proposer=proposer, proposal=proposal)
    book.open, book.closed = set(book.records), [h(key) for key in vectors["index"]["closed"]]
    book.put_index()
