// Kvorum's Raft: elections, replication, asynchronous disks, crashes, membership changes, snapshots,
// reads and admission. "Paper" is Ongaro and Ousterhout (2014), and "thesis" is Ongaro (2014).
//
// An action may happen whenever its rules hold. Timeouts, pre-votes, CheckQuorum, transfers,
// rejections and flow control only choose among these actions, so they do not appear here.
module raft {
  // ---- Logs ----

  type Id = str
  type Config = { voters: Set[Id], learners: Set[Id] }
  type Content = Noop | Command(int) | Members(Config)
  type Entry = { term: int, content: Content }
  /// A log from index 1. It includes the compacted entries, for which a snapshot stands.
  type Log = List[Entry]
  type Position = { term: int, index: int }

  pure val NOBODY = ""
  pure val START: Position = { term: 0, index: 0 }
  /// The floor of a server that waits for admission. No log reaches it.
  pure val UNKNOWN: Position = { term: 2 ^ 48 - 1, index: 0 }
  pure val NO_MEMBERS: Config = { voters: Set(), learners: Set() }

  pure def min(a: int, b: int): int = if (a < b) a else b
  pure def max(a: int, b: int): int = if (a > b) a else b

  pure def termAt(log: Log, index: int): int = if (index == 0) 0 else log[index - 1].term
  pure def lastOf(log: Log): Position = { term: log.termAt(log.length()), index: log.length() }
  pure def upTo(log: Log, index: int): Log = log.slice(0, min(index, log.length()))
  pure def startsWith(log: Log, prefix: Log): bool = log.upTo(prefix.length()) == prefix
  pure def has(log: Log, at: Position): bool =
    at.index <= log.length() and log.termAt(at.index) == at.term

  /// Whether a log that ends at `a` is at least as up to date as one at `b` (paper §5.4.1).
  pure def reaches(a: Position, b: Position): bool =
    a.term > b.term or (a.term == b.term and a.index >= b.index)

  /// The latest configuration, which is in effect even if it is uncommitted (thesis §4.1).
  pure def configOf(log: Log): Config =
    log.foldl(NO_MEMBERS, (config, entry) => match entry.content {
      | Members(changed) => changed
      | _ => config
    })

  pure def isMajority(ids: Set[Id], voters: Set[Id]): bool =
    2 * ids.intersect(voters).size() > voters.size()

  // ---- Messages ----

  type Header = { sender: Id, receiver: Id, term: int }
  type Append = { previous: Position, entries: Log, commit: int }
  type Floor = { nonce: int, index: int }
  type Body =
    | RequestVote(Position)  // The end of the candidate's log
    | Vote(Position)         // The end of the log in the request, which no server sees
    | AppendEntries(Append)
    | Ack(int)               // The sender's log matches the leader's up to this index
    | Heartbeat(int)         // A commit index
    | ReadProbe(int)         // The part of a heartbeat that names the latest read
    | ReadAck(int)           // The sender still followed the leader after that read had arrived
    | InstallSnapshot(Log)
    | RequestAdmission(int)  // A nonce
    | Admission(Floor)
  type Message = (Header, Body)

  // ---- State ----

  type Role = Follower | Candidate | Leader

  /// What a server writes to its disk. `version` counts the changes to the other fields.
  type Durable = { term: int, vote: Id, floor: Position, log: Log, version: int }

  /// A read at a leader. `required` is the highest index that any server had committed by then.
  type Read = { commit: int, required: int }

  type Server = {
    // These survive a crash.
    disk: Durable,
    snapshot: Log,
    // The latest values of the durable state. The disk may lag.
    term: int,
    vote: Id,
    floor: Position,
    log: Log,
    version: int,
    writes: List[Durable],       // Writes that are not synced yet, the oldest first
    responses: Message -> int,   // Messages that wait for the disk, and the version each promises
    role: Role,
    commit: int,
    applied: int,
    votes: Set[Id],              // On a candidate: the other servers that have voted for it
    matched: Id -> int,          // On a leader: the highest index that each peer has acknowledged
    floors: Set[(Id, Floor)],    // On a leader: the floors that it has appended for its peers
    reads: int -> Read,          // On a leader: the reads of its term, by their rising numbers
    readAcks: Set[(Id, int)],    // On a leader: the reads that its peers have answered
    nonce: int,                  // Identifies the current request for admission, or 0
  }

  var servers: Id -> Server
  /// Every message that was ever sent. It may arrive late, repeatedly or never.
  var sent: Set[Message]
  /// What no server knows: the highest term, each term's leader and committed log, and whether a
  /// read has missed a write.
  var history: { term: int, leaders: Set[(int, Id)], committed: int -> Log, hasStaleRead: bool }

  def longestCommitted: Log = history.committed.keys().fold([], (best, term) =>
    if (history.committed.get(term).length() > best.length()) history.committed.get(term) else best)

  /// A log that lacks a snapshot's entries gives way to the snapshot (paper, figure 13).
  pure def orSnapshot(log: Log, snapshot: Log): Log =
    if (log.startsWith(snapshot)) log else snapshot
  pure def storedLog(s: Server): Log = s.disk.log.orSnapshot(s.snapshot)

  /// A server that has just started with these files.
  pure def boot(disk: Durable, snapshot: Log): Server = {
    val log = disk.log.orSnapshot(snapshot)
    {
      disk: { ...disk, log: log }, snapshot: snapshot,
      term: disk.term, vote: disk.vote, floor: disk.floor, log: log, version: disk.version,
      writes: [], responses: Map(), role: Follower,
      commit: snapshot.length(), applied: snapshot.length(),
      votes: Set(), matched: Map(), floors: Set(), reads: Map(), readAcks: Set(), nonce: 0,
    }
  }

  pure val EMPTY_DISK: Durable = { term: 0, vote: NOBODY, floor: START, log: [], version: 0 }

  /// Whether the server may vote and replicate. One without any state may have lost it.
  pure def isAdmitted(s: Server): bool = s.term > 0 and s.floor != UNKNOWN
  pure def hasReachedFloor(s: Server): bool = lastOf(s.log).reaches(s.floor)
  pure def matchOf(s: Server, id: Id): int =
    if (s.matched.keys().contains(id)) s.matched.get(id) else 0

  /// Marks a change to the durable state.
  pure def changed(s: Server): Server = { ...s, version: s.version + 1 }
  pure def appended(s: Server, content: Content): Server =
    changed({ ...s, log: s.log.append({ term: s.term, content: content }) })
  pure def inTerm(s: Server, term: int): Server =
    changed({ ...s, role: Follower, term: term, vote: if (term == s.term) s.vote else NOBODY })
  /// Holds a response until the current state is on disk.
  pure def responding(s: Server, id: Id, receiver: Id, body: Body): Server = {
    val message = ({ sender: id, receiver: receiver, term: s.term }, body)
    if (s.responses.keys().contains(message)) s
    else { ...s, responses: s.responses.put(message, s.version) }
  }

  /// The rules that do not apply. The tests of directed_runs.qnt replace this value.
  pure val WAIVED: Set[str] = Set()

  /// Names a precondition. A rejected trace reports the name.
  pure def rule(name: str, holds: bool): bool = holds or WAIVED.contains(name)

  action become(id: Id, s: Server): bool =
    all { servers' = servers.set(id, s), sent' = sent, history' = history }

  action send(h: Header, body: Body): bool =
    all { servers' = servers, sent' = sent.union(Set((h, body))), history' = history }

  def wasSent(h: Header, body: Body): bool =
    rule("A message arrives only if it was sent", sent.contains((h, body)))

  /// Whether the receiver may act on a request of a candidate or a leader.
  def isAcceptable(h: Header, body: Body): bool = {
    val s = servers.get(h.receiver)
    and {
      wasSent(h, body),
      rule("A server that waits for admission ignores requests", s.isAdmitted()),
      rule("A server acts only on requests of its current term", h.term == s.term),
      rule("Only a follower votes for others or follows a leader", s.role == Follower),
    }
  }

  def leads(id: Id, term: int): bool = {
    val s = servers.get(id)
    rule("Only the leader of a term acts as its leader", s.role == Leader and s.term == term)
  }

  /// Starts a cluster. The bootstrapped voters share a first entry, and other servers are empty.
  action bootstrap(ids: Set[Id], voters: Set[Id], bootstrapped: Set[Id]): bool = {
    val first = { term: 1, content: Members({ voters: voters, learners: Set() }) }
    val disk = { ...EMPTY_DISK, term: 1, log: [first] }
    all {
      servers' = ids.mapBy(id => boot(if (bootstrapped.contains(id)) disk else EMPTY_DISK, [])),
      sent' = Set(),
      history' = { term: 1, leaders: Set(), committed: Map(), hasStaleRead: false },
    }
  }

  // ---- Disks and crashes ----

  /// Starts to write all changes since the last write, and does not wait (thesis §10.2.1).
  action write(id: Id): bool = {
    val s = servers.get(id)
    val state = { term: s.term, vote: s.vote, floor: s.floor, log: s.log, version: s.version }
    become(id, { ...s, writes: s.writes.append(state) })
  }

  /// Completes the oldest write. Writes are atomic and ordered (ours).
  action sync(id: Id): bool = {
    val s = servers.get(id)
    all { s.writes != [], become(id, { ...s, disk: s.writes.head(), writes: s.writes.tail() }) }
  }

  /// Sends a vote or an acknowledgement (paper, figure 2: "before responding to RPCs"), or a request
  /// for a vote (ours).
  action respond(h: Header, body: Body): bool = {
    val s = servers.get(h.sender)
    val isDecided = s.responses.keys().contains((h, body))
    all {
      rule("A server responds as it has decided", isDecided),
      rule("A response waits until the state that it promises is on disk",
        isDecided implies s.responses.get((h, body)) <= s.disk.version),
      send(h, body),
    }
  }

  /// Crashes and restarts a server, which loses all that is not synced (thesis §3.8).
  action restart(id: Id): bool = {
    val s = servers.get(id)
    become(id, boot(s.disk, s.snapshot))
  }

  // ---- Elections ----

  /// Becomes a follower in a later term that a message has shown (paper §5.1).
  action adoptTerm(id: Id, term: int): bool = {
    val s = servers.get(id)
    all {
      rule("A server that waits for admission keeps its term", s.isAdmitted()),
      rule("A term never decreases", term > s.term),
      rule("Only an election begins a term, and a pre-vote does not", term <= history.term),
      become(id, s.inTerm(term)),
    }
  }

  /// Gives up an election or the leadership, and keeps the vote (paper §5.2, thesis §6.2).
  action stepDown(id: Id): bool = become(id, { ...servers.get(id), role: Follower })

  /// Starts an election (paper §5.2). A voter may campaign until its removal is committed, because
  /// it may have the only copy of it (thesis §4.2.2). The requests wait for the log to be on disk,
  /// but not for the term (ours). After a crash, the server can campaign in the same term again and
  /// count a late vote, but never one for entries that it has lost.
  action campaign(id: Id): bool = {
    val s = servers.get(id)
    val term = s.term + 1
    val voters = configOf(s.log).voters
    val isVoter = (s.commit.to(s.log.length())).exists(index =>
      configOf(s.log.upTo(index)).voters.contains(id))
    val requests = voters.exclude(Set(id)).map(voter =>
      ({ sender: id, receiver: voter, term: term }, RequestVote(lastOf(s.log))))
    val candidate = { ...s.inTerm(term), role: Candidate, vote: id, votes: Set() }
    val isLogStored = s.writes.foldl(s.storedLog() == s.log, (isStored, pending) =>
      isStored and pending.log.orSnapshot(s.snapshot) == s.log)
    val promised = if (isLogStored) 0 else candidate.version
    val responses = requests.fold(s.responses, (held, request) => held.put(request, promised))
    all {
      rule("A server campaigns only with a log that reaches its floor",
        s.isAdmitted() and s.hasReachedFloor()),
      rule("Only a voter campaigns", isVoter),
      servers' = servers.set(id, { ...candidate, responses: responses }),
      sent' = sent,
      history' = { ...history, term: max(history.term, term) },
    }
  }

  /// Votes for a candidate (paper §5.2, §5.4.1). The floor stands for lost entries (ours).
  action grantVote(h: Header, last: Position): bool = {
    val s = servers.get(h.receiver)
    val voted = if (s.vote == h.sender) s else changed({ ...s, vote: h.sender })
    all {
      isAcceptable(h, RequestVote(last)),
      rule("A server votes for one candidate in a term", s.vote == NOBODY or s.vote == h.sender),
      rule("A candidate's log is at least as up to date as its voter's",
        last.reaches(lastOf(s.log))),
      rule("A candidate's log reaches its voter's floor", last.reaches(s.floor)),
      become(h.receiver, voted.responding(h.receiver, h.sender, Vote(last))),
    }
  }

  /// Counts a vote of the current election (paper §5.2).
  action receiveVote(h: Header, last: Position): bool = {
    val s = servers.get(h.receiver)
    val counts = s.role == Candidate and h.term == s.term
    all {
      wasSent(h, Vote(last)),
      become(h.receiver, if (counts) { ...s, votes: s.votes.union(Set(h.sender)) } else s),
    }
  }

  /// Wins an election, and appends a no-op (paper §5.2, §8). The first one is unanimous (ours).
  action becomeLeader(id: Id): bool = {
    val s = servers.get(id)
    val voters = configOf(s.log).voters
    val isOwnVoteStored = s.disk.term == s.term and s.disk.vote == id
    val votes = if (isOwnVoteStored) s.votes.union(Set(id)) else s.votes
    val leader =
      { ...s, role: Leader, matched: Map(), floors: Set(), reads: Map(), readAcks: Set() }
    all {
      rule("Only a candidate wins an election", s.role == Candidate),
      rule("A leader has the stored votes of a majority of the voters", votes.isMajority(voters)),
      rule("The first election is unanimous", s.log.length() > 1 or voters.subseteq(votes)),
      servers' = servers.set(id, leader.appended(Noop)),
      sent' = sent,
      history' = { ...history, leaders: history.leaders.union(Set((s.term, id))) },
    }
  }

  // ---- Replication ----

  /// Appends a client's command (paper §5.3).
  action propose(id: Id, command: int): bool = {
    val s = servers.get(id)
    all { leads(id, s.term), become(id, s.appended(Command(command))) }
  }

  /// Sends any part of the log, even if it is not on the leader's disk yet (thesis §10.2.1).
  action sendEntries(h: Header, a: Append): bool = {
    val s = servers.get(h.sender)
    all {
      leads(h.sender, h.term),
      rule("An append is a part of the leader's log", s.log.has(a.previous)
        and s.log.slice(a.previous.index, s.log.length()).startsWith(a.entries)),
      rule("An append carries at most the leader's commit index", a.commit <= s.commit),
      send(h, AppendEntries(a)),
    }
  }

  /// Stores a leader's entries. Only a conflict removes entries, and the commit index advances only
  /// over entries that this message has confirmed (paper §5.3, figure 2).
  action acceptEntries(h: Header, a: Append): bool = {
    val s = servers.get(h.receiver)
    val confirmed = s.log.upTo(a.previous.index).concat(a.entries)
    val stored = if (s.log.startsWith(confirmed)) s else changed({ ...s, log: confirmed })
    val updated = { ...stored, commit: max(s.commit, min(a.commit, confirmed.length())) }
    all {
      isAcceptable(h, AppendEntries(a)),
      rule("A follower has the entry that precedes an append", s.log.has(a.previous)),
      rule("An append never replaces a committed entry",
        stored.log.startsWith(s.log.upTo(s.commit))),
      become(h.receiver, updated.responding(h.receiver, h.sender, Ack(confirmed.length()))),
    }
  }

  /// Records how much of the log a peer has stored in this term (paper §5.3).
  action receiveAck(h: Header, index: int): bool = {
    val s = servers.get(h.receiver)
    val counts = s.role == Leader and h.term == s.term
    val matched = s.matched.put(h.sender, max(index, s.matchOf(h.sender)))
    all {
      wasSent(h, Ack(index)),
      become(h.receiver, if (counts) { ...s, matched: matched } else s),
    }
  }

  /// Commits the log up to `index` (paper §5.3, §5.4.2). The leader counts itself only if it is a
  /// voter (thesis §4.2.2), and only for the entries on its disk (thesis §10.2.1).
  action advanceCommit(id: Id, index: int): bool = {
    val s = servers.get(id)
    val committed = s.log.upTo(index)
    val voters = configOf(s.log).voters
    val holders = voters.filter(voter =>
      if (voter == id) s.storedLog().startsWith(committed) else s.matchOf(voter) >= index)
    all {
      leads(id, s.term),
      index > s.commit,
      rule("A leader counts replicas only for an entry of its own term",
        s.log.has({ term: s.term, index: index })),
      rule("A committed entry is on the disks of a majority", holders.isMajority(voters)),
      servers' = servers.set(id, { ...s, commit: index }),
      sent' = sent,
      history' = { ...history, committed: history.committed.put(s.term, committed) },
    }
  }

  /// Sends a commit index without entries, so the receiver cannot compare the logs (ours).
  action sendHeartbeat(h: Header, commit: int): bool = {
    val s = servers.get(h.sender)
    all {
      leads(h.sender, h.term),
      rule("A heartbeat carries at most the leader's commit index", commit <= s.commit),
      rule("A heartbeat commits only what its receiver has acknowledged",
        commit <= s.matchOf(h.receiver)),
      send(h, Heartbeat(commit)),
    }
  }

  /// Takes a heartbeat's commit index, unless that may rest on a lost acknowledgement (ours).
  action acceptHeartbeat(h: Header, commit: int): bool = {
    val s = servers.get(h.receiver)
    all {
      isAcceptable(h, Heartbeat(commit)),
      rule("A heartbeat commits nothing in a log below its floor", s.hasReachedFloor()),
      become(h.receiver, { ...s, commit: max(s.commit, min(commit, s.log.length())) }),
    }
  }

  /// Hands entries to the state machine (paper, figure 2).
  action apply(id: Id, index: int): bool = {
    val s = servers.get(id)
    all {
      rule("A server applies only committed entries", index <= s.commit),
      become(id, { ...s, applied: max(s.applied, index) }),
    }
  }

  // ---- Reads (thesis §6.4) ----

  /// Receives a batch of linearizable reads.
  action requestRead(id: Id, read: int): bool = {
    val s = servers.get(id)
    val arrival = { commit: s.commit, required: longestCommitted.length() }
    all {
      leads(id, s.term),
      rule("Each read has a higher number", s.reads.keys().forall(earlier => earlier < read)),
      become(id, { ...s, reads: s.reads.put(read, arrival) }),
    }
  }

  /// Asks a peer whether it still follows this leader.
  action sendReadProbe(h: Header, read: int): bool = all {
    leads(h.sender, h.term),
    rule("A heartbeat names only a read that has arrived",
      servers.get(h.sender).reads.keys().contains(read)),
    send(h, ReadProbe(read)),
  }

  /// Answers without waiting for the disk, because a crash takes back no vote for a later leader.
  action answerReadProbe(h: Header, read: int): bool = all {
    isAcceptable(h, ReadProbe(read)),
    send({ ...h, sender: h.receiver, receiver: h.sender }, ReadAck(read)),
  }

  /// Records an answer of the current term, which also covers the earlier reads.
  action receiveReadAck(h: Header, read: int): bool = {
    val s = servers.get(h.receiver)
    val counts = s.role == Leader and h.term == s.term
    val acks = s.readAcks.union(Set((h.sender, read)))
    all {
      wasSent(h, ReadAck(read)),
      become(h.receiver, if (counts) { ...s, readAcks: acks } else s),
    }
  }

  /// Lets a read see the state at `index` or later.
  action confirmRead(id: Id, read: int, index: int): bool = {
    val s = servers.get(id)
    val arrival = s.reads.get(read)
    val witnesses = s.readAcks.filter(ack => ack._2 >= read).map(ack => ack._1).union(Set(id))
    all {
      leads(id, s.term),
      rule("A read waits for an entry of the leader's term",
        s.log.has({ term: s.term, index: index })),
      rule("A read sees what the leader had committed when it arrived", index >= arrival.commit),
      rule("A majority confirms the leadership after a read has arrived",
        witnesses.isMajority(configOf(s.log).voters)),
      servers' = servers,
      sent' = sent,
      history' = { ...history, hasStaleRead: history.hasStaleRead or index < arrival.required },
    }
  }

  // ---- Membership ----

  /// Appends a configuration, which takes effect at once (thesis §4.1, §4.2.1).
  action changeMembers(id: Id, config: Config): bool = {
    val s = servers.get(id)
    val current = configOf(s.log)
    val promoted = config.voters.exclude(current.voters)
    val demoted = current.voters.exclude(config.voters)
    all {
      leads(id, s.term),
      rule("A leader commits an entry of its term before it changes the members",
        s.log.termAt(s.commit) == s.term),
      rule("A change waits until the previous one is committed",
        (s.commit.to(s.log.length())).forall(index => configOf(s.log.upTo(index)) == current)),
      rule("A change adds or removes at most one voter", promoted.size() + demoted.size() <= 1),
      rule("A voter remains", config.voters != Set()),
      rule("A new voter was a learner", promoted.subseteq(current.learners)),
      rule("A new voter has acknowledged an entry of the leader's term",
        promoted.forall(voter => s.log.has({ term: s.term, index: s.matchOf(voter) }))),
      become(id, s.appended(Members(config))),
    }
  }

  // ---- Snapshots ----

  /// Stores a snapshot of the log up to `last`, with the configuration there (paper §7).
  action takeSnapshot(id: Id, last: Position, config: Config): bool = {
    val s = servers.get(id)
    val snapshot = s.log.upTo(last.index)
    all {
      rule("A snapshot has only committed entries", last.index <= s.commit),
      rule("A snapshot waits until its entries are on disk", s.storedLog().startsWith(snapshot)),
      rule("A snapshot has the term and the configuration of its last entry",
        lastOf(snapshot) == last and configOf(snapshot) == config),
      become(id, { ...s, snapshot: snapshot }),
    }
  }

  /// Discards entries (paper §7). The state does not change, because a `Log` keeps them.
  action compact(id: Id, index: int): bool = {
    val s = servers.get(id)
    all {
      rule("A stored snapshot covers the compacted entries", index <= s.snapshot.length()),
      become(id, s),
    }
  }

  /// Sends the latest snapshot or an earlier one (paper §7). Its chunks count as one message.
  action sendSnapshot(h: Header, snapshot: Log): bool = all {
    leads(h.sender, h.term),
    rule("A leader sends only a snapshot that it has stored",
      servers.get(h.sender).snapshot.startsWith(snapshot)),
    send(h, InstallSnapshot(snapshot)),
  }

  /// Stores a leader's snapshot, regardless of the log's pending writes (paper, figure 13, step 5).
  action storeSnapshot(h: Header, snapshot: Log): bool = {
    val s = servers.get(h.receiver)
    all {
      isAcceptable(h, InstallSnapshot(snapshot)),
      rule("A follower stores only a snapshot that its log lacks", not(s.log.startsWith(snapshot))),
      rule("A follower stores a snapshot only once the leader's term is on its disk",
        s.disk.term == h.term),
      become(h.receiver, { ...s, snapshot: snapshot }),
    }
  }

  /// Continues from the stored snapshot. A log that has its entries stays (figure 13, steps 6, 7).
  action installSnapshot(id: Id): bool = {
    val s = servers.get(id)
    val log = s.log.orSnapshot(s.snapshot)
    become(id, { ...s, log: log, commit: max(s.commit, s.snapshot.length()) })
  }

  /// Commits a snapshot's entries without the transfer, if the log has them (figure 13, step 6).
  action skipSnapshot(h: Header, snapshot: Log): bool = {
    val s = servers.get(h.receiver)
    all {
      isAcceptable(h, InstallSnapshot(snapshot)),
      rule("A follower skips only a snapshot that its log has", s.log.has(lastOf(snapshot))),
      become(h.receiver, { ...s, commit: max(s.commit, snapshot.length()) }),
    }
  }

  /// Acknowledges committed entries, which need no comparison with the leader's. A follower does so
  /// after a snapshot, and if it has compacted the entry that precedes an append (ours).
  action acknowledgeCommitted(id: Id, leader: Id, index: int): bool = {
    val s = servers.get(id)
    all {
      rule("Without a comparison, a follower acknowledges only committed entries",
        index <= s.commit),
      become(id, s.responding(id, leader, Ack(index))),
    }
  }

  // ---- Admission (ours) ----
  //
  // A server that may have forgotten a vote or an entry stays silent until a leader of term T has
  // committed a new entry F, the server's floor. F was created after the loss, so a majority Q
  // without the server stored it. Any later leader that was elected before the loss had a voter in
  // Q, which would have refused F. So there was none, and each entry that the server helped to
  // commit precedes F. A forgotten vote in a term after T went to a candidate that lacks F. That
  // candidate cannot get a vote from Q, so a second vote in its term elects no second leader.

  /// Restarts a server without any of its files (ours).
  action loseDisk(id: Id): bool = become(id, boot(EMPTY_DISK, []))

  /// Withdraws a server that has found damage, or suspects an old copy of its disk (ours).
  action awaitAdmission(id: Id): bool =
    become(id, changed({ ...servers.get(id), role: Follower, floor: UNKNOWN, nonce: 0 }))

  /// Asks a leader for admission, or repeats the request (ours). The term plays no part.
  action requestAdmission(id: Id, leader: Id, nonce: int): bool = {
    val s = servers.get(id)
    val body = RequestAdmission(nonce)
    all {
      rule("A nonce is chosen after the loss",
        nonce == s.nonce or sent.forall(message => message._2 != body)),
      servers' = servers.set(id, { ...s, nonce: nonce }),
      sent' = sent.union(Set(({ sender: id, receiver: leader, term: 0 }, body))),
      history' = history,
    }
  }

  /// Forgets what a peer has acknowledged, and appends a no-op as its floor (ours).
  action appendFloor(h: Header, nonce: int): bool = {
    val s = servers.get(h.receiver)
    val floor = { nonce: nonce, index: s.log.length() + 1 }
    all {
      wasSent(h, RequestAdmission(nonce)),
      leads(h.receiver, s.term),
      become(h.receiver, {
        ...s.appended(Noop),
        matched: s.matched.put(h.sender, 0),
        floors: s.floors.union(Set((h.sender, floor))),
      }),
    }
  }

  /// Admits a peer (ours).
  action grantAdmission(h: Header, floor: Floor): bool = {
    val s = servers.get(h.sender)
    all {
      leads(h.sender, h.term),
      rule("A floor was appended in this term and for this request",
        s.floors.contains((h.receiver, floor))),
      rule("A floor is committed", floor.index <= s.commit),
      send(h, Admission(floor)),
    }
  }

  /// Adopts the leader's term and the floor. The vote of that term counts as cast (ours).
  action acceptAdmission(h: Header, floor: Floor): bool = {
    val s = servers.get(h.receiver)
    val follower = s.inTerm(h.term)
    all {
      wasSent(h, Admission(floor)),
      rule("An admission answers the current request", floor.nonce == s.nonce),
      rule("An admission does not lower the term", h.term >= s.term),
      become(h.receiver, {
        ...follower,
        vote: if (follower.vote == NOBODY) h.sender else follower.vote,
        floor: { term: h.term, index: floor.index },
        nonce: 0,
      }),
    }
  }

  /// Lets an empty server vote in the first election, when there is no leader to admit it (ours).
  /// That election is unanimous, so it cannot succeed once any voter has a later entry. The core
  /// relies on timing for the last rule: see the assumption in README.md.
  action joinFirstElection(h: Header, last: Position): bool = {
    val s = servers.get(h.receiver)
    val hasForgotten = sent.exists(message => message._1.sender == h.receiver and match message._2 {
      | Vote(candidate) => candidate.index > 1
      | Ack(_) => true
      | _ => false
    })
    all {
      s.term == 0,
      wasSent(h, RequestVote(last)),
      rule("Only the first election needs no admission", last.index == 1),
      rule("A damaged server always needs admission", s.floor != UNKNOWN),
      rule("A server that joins without admission has forgotten no promise", not(hasForgotten)),
      become(h.receiver, s.inTerm(h.term)),
    }
  }

  // ---- Invariants (paper, figure 3, unless they say otherwise) ----

  def everyServer(holds: Server => bool): bool = servers.keys().forall(id => holds(servers.get(id)))

  /// A term has at most one leader.
  val electionSafety = history.leaders.map(leader => leader._1).size() == history.leaders.size()

  /// Two logs that have an entry with the same index and term are identical up to that entry.
  val logMatching = tuples(servers.keys(), servers.keys()).forall(pair => {
    val a = servers.get(pair._1).log
    val b = servers.get(pair._2).log
    a.startsWith(b) or b.startsWith(a) or 1.to(min(a.length(), b.length())).forall(index =>
      a.termAt(index) != b.termAt(index) or a.startsWith(b.upTo(index)))
  })

  /// A leader has every entry that was committed in its term or an earlier one.
  val leaderCompleteness = everyServer(s => s.role != Leader or
    history.committed.keys().forall(term =>
      term > s.term or s.log.startsWith(history.committed.get(term))))

  /// All that any server has ever committed, applied or saved in a snapshot belongs to one log.
  val stateMachineSafety = {
    val longest = longestCommitted
    and {
      history.committed.keys().forall(term => longest.startsWith(history.committed.get(term))),
      everyServer(s => s.commit <= s.log.length() and longest.startsWith(s.log.upTo(s.commit))),
      everyServer(s => longest.startsWith(s.log.upTo(s.applied))),
      everyServer(s => longest.startsWith(s.snapshot)),
    }
  }

  /// A read sees every write that was committed before it arrived (thesis §6.4).
  val linearizableReads = not(history.hasStaleRead)

  /// No server restarts in a term before that of its log (ours).
  val storedTerm = everyServer(s => s.disk.term >= lastOf(s.storedLog()).term)

  val safety = and {
    rule("Election Safety", electionSafety),
    rule("Log Matching", logMatching),
    rule("Leader Completeness", leaderCompleteness),
    rule("State Machine Safety", stateMachineSafety),
    rule("Linearizable Reads", linearizableReads),
    rule("Stored Term", storedTerm),
  }
}
