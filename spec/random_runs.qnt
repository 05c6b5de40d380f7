// Takes random actions of raft.qnt, so that `quint run` can check its invariants. A uniform choice
// would hardly ever elect a leader, so this module prefers the actions that make progress.
module random_runs {
  import raft.* from "./raft"

  pure val IDS = Set("a", "b", "c", "d")

  /// The messages that have neither arrived nor been lost. Any other may still arrive again.
  var settled: Set[Message]

  action init = {
    nondet voters = Set(Set("a", "b", "c"), IDS).oneOf()
    nondet bootstrapped = Set(Set("a"), voters).oneOf()
    all { bootstrap(IDS, voters, bootstrapped), settled' = Set() }
  }

  def header(id: Id, peer: Id): Header = { sender: id, receiver: peer, term: servers.get(id).term }

  action handle(h: Header, body: Body): bool = match body {
    | RequestVote(last) => grantVote(h, last)
    | Vote(last) => receiveVote(h, last)
    | AppendEntries(a) => acceptEntries(h, a)
    | Ack(index) => receiveAck(h, index)
    | Heartbeat(commit) => acceptHeartbeat(h, commit)
    | ReadProbe(read) => answerReadProbe(h, read)
    | ReadAck(read) => receiveReadAck(h, read)
    | InstallSnapshot(snapshot) => any { storeSnapshot(h, snapshot), skipSnapshot(h, snapshot) }
    | RequestAdmission(nonce) => appendFloor(h, nonce)
    | Admission(floor) => acceptAdmission(h, floor)
  }

  /// Prepares the receiver for a message, which stays in flight.
  action prepare(h: Header, body: Body): bool = {
    val s = servers.get(h.receiver)
    any {
      adoptTerm(h.receiver, h.term),
      match body {
        | RequestVote(last) => joinFirstElection(h, last)
        | AppendEntries(_) => all { s.role == Candidate, s.term == h.term, stepDown(h.receiver) }
        | _ => all { false, stepDown(h.receiver) }
      },
    }
  }

  action deliver(messages: Set[Message]): bool = {
    nondet m = messages.oneOf()
    any {
      all { handle(m._1, m._2), settled' = settled.union(Set(m)) },
      all { prepare(m._1, m._2), settled' = settled },
    }
  }

  action useDisk(id: Id): bool = {
    val s = servers.get(id)
    val written = s.writes.foldl(s.disk.version, (_, pending) => pending.version)
    any {
      all { s.version > written, write(id) },
      sync(id),
      all { s.commit < s.snapshot.length(), installSnapshot(id) },
      all { s.applied < s.commit, apply(id, s.commit) },
      nondet m = s.responses.keys().exclude(sent).oneOf()
      respond(m._1, m._2),
    }
  }

  action replicate(id: Id, peer: Id, previous: int, count: int): bool = {
    val s = servers.get(id)
    val entries = s.log.slice(previous, s.log.length()).upTo(count)
    val a = { previous: lastOf(s.log.upTo(previous)), entries: entries, commit: s.commit }
    all {
      not(sent.contains((header(id, peer), AppendEntries(a)))),
      sendEntries(header(id, peer), a),
    }
  }

  /// Each term neglects another server, so that the logs differ in the next election.
  def isNeglected(id: Id, term: int): bool = id == ["b", "a", "c", "b", "c", "d"][term % 6]

  action lead(id: Id): bool = {
    val s = servers.get(id)
    val config = configOf(s.log)
    nondet peer = config.voters.union(config.learners).union(Set(id)).oneOf()
    val p = servers.get(peer)
    any {
      nondet index = (s.commit + 1).to(s.log.length()).oneOf()
      advanceCommit(id, index),
      all {
        peer != id,
        not(isNeglected(peer, s.term)) or config.voters.size() < 3,
        p.isAdmitted(),
        s.matchOf(peer) < s.log.length(),
        nondet count = Set(1, 2, 100).oneOf()
        replicate(id, peer, s.matchOf(peer), count),
      },
      all { not(p.isAdmitted()), p.nonce == 0, requestAdmission(peer, id, sent.size() + 1) },
      nondet floor = s.floors.oneOf()
      all {
        not(sent.contains((header(id, floor._1), Admission(floor._2)))),
        grantAdmission(header(id, floor._1), floor._2),
      },
    }
  }

  action progress = {
    nondet id = IDS.oneOf()
    val role = servers.get(id).role
    any {
      useDisk(id),
      all { role == Candidate, becomeLeader(id) },
      all { role == Leader, lead(id) },
    }
  }

  /// Promotes, demotes, adds or removes `peer`.
  action reconfigure(id: Id, peer: Id): bool = {
    val config = configOf(servers.get(id).log)
    nondet voters = Set(config.voters.exclude(Set(peer)), config.voters.union(Set(peer))).oneOf()
    nondet learners = Set(Set(), Set(peer)).oneOf()
    val others = config.learners.exclude(Set(peer))
    changeMembers(id, { voters: voters, learners: others.union(learners).exclude(voters) })
  }

  action save(id: Id): bool = {
    val s = servers.get(id)
    val committed = s.log.upTo(s.commit)
    all { s.commit > s.snapshot.length(), takeSnapshot(id, lastOf(committed), configOf(committed)) }
  }

  /// Takes an action that progress does not need.
  action request = {
    nondet id = IDS.filter(id => servers.get(id).role == Leader).oneOf()
    nondet peer = IDS.exclude(Set(id)).oneOf()
    nondet anyone = IDS.oneOf()
    val s = servers.get(id)
    val p = servers.get(peer)
    nondet index = 0.to(s.log.length()).oneOf()
    any {
      propose(id, s.version),
      requestRead(id, s.reads.keys().size() + 1),
      all { s.reads != Map(), sendReadProbe(header(id, peer), s.reads.keys().size()) },
      nondet read = s.reads.keys().oneOf()
      confirmRead(id, read, max(s.reads.get(read).commit, min(index, s.commit))),
      reconfigure(id, anyone),
      reconfigure(id, peer),
      save(anyone),
      all { not(isNeglected(peer, s.term)), replicate(id, peer, index, 2) },
      sendHeartbeat(header(id, peer), min(s.commit, s.matchOf(peer))),
      all { s.snapshot != [], sendSnapshot(header(id, peer), s.snapshot) },
      all { p.isAdmitted(), acknowledgeCommitted(peer, id, p.commit) },
      all { p.nonce != 0, requestAdmission(peer, id, p.nonce) },
    }
  }

  /// Does nothing, so that a run continues if the chosen action is not enabled.
  action idle = become("a", servers.get("a"))

  action disturb = {
    // Quint would try each element of a set with fewer than 100, until an action is enabled.
    nondet roll = 1.to(200).oneOf()
    nondet id = IDS.oneOf()
    val hasLeader = IDS.exists(id => servers.get(id).role == Leader)
    val isQuiet = sent.subseteq(settled) and everyServer(s => s.version == s.disk.version)
    if (roll <= 4) all { idle, settled' = sent }
    else if (roll <= 10) any { deliver(sent), all { idle, settled' = settled } }
    else all {
      settled' = settled,
      if (roll <= 13) restart(id)
      else if (roll == 14) any { loseDisk(id), awaitAdmission(id), idle }
      else if (roll <= 22 or (isQuiet and not(hasLeader))) any { campaign(id), idle }
      else if (roll <= 120) any { request, idle }
      else idle,
    }
  }

  action step = any {
    deliver(sent.exclude(settled)),
    all { progress, settled' = settled },
    all { progress, settled' = settled },
    disturb,
  }

  invariant isSafe = safety

  // `quint run` reports how many runs reach each of these.
  observation hasReplacedLeader = history.committed.keys().size() > 1
  observation hasChangedVoters = history.committed.keys().exists(term => {
    val log = history.committed.get(term)
    configOf(log).voters != configOf(log.upTo(1)).voters
  })
  observation hasReceivedSnapshot = not(everyServer(s => s.log.startsWith(s.snapshot)))
  observation hasAdmitted = not(everyServer(s => s.floor == START or not(s.hasReachedFloor())))
}
