// Shows why each safety rule of raft.qnt is there. Each run takes a step that the rules under
// "Without" forbid, and ends in a state that violates an invariant. `npm run spec` checks both.
module directed_runs {
  import raft.* from "./raft"

  // ---- Steps ----

  def term(id: Id): int = servers.get(id).term
  def log(id: Id): Log = servers.get(id).log
  def end(id: Id): Position = lastOf(log(id))
  def via(sender: Id, receiver: Id): Header =
    { sender: sender, receiver: receiver, term: term(sender) }
  pure def during(t: int, sender: Id, receiver: Id): Header =
    { sender: sender, receiver: receiver, term: t }
  def prefix(id: Id, index: int): Append =
    { previous: START, entries: log(id).upTo(index), commit: servers.get(id).commit }

  run flush(id: Id): bool = write(id).then(sync(id))
  action follow(id: Id, t: int): bool = if (term(id) == t) stepDown(id) else adoptTerm(id, t)
  run stand(id: Id): bool = campaign(id).then(flush(id))
  run ask(id: Id, voter: Id): bool = respond(via(id, voter), RequestVote(end(id)))
  run grant(voter: Id, id: Id): bool =
    grantVote(via(id, voter), end(id))
      .then(flush(voter))
      .then(respond(via(voter, id), Vote(end(id))))
  run count(id: Id, voter: Id): bool = grant(voter, id).then(receiveVote(via(voter, id), end(id)))
  run collect(id: Id, voter: Id): bool =
    ask(id, voter).then(follow(voter, term(id))).then(count(id, voter))

  /// Makes `id` the leader of a new term.
  run elect(id: Id, voters: List[Id]): bool =
    follow(id, history.term)
      .then(stand(id))
      .then(voters.length().reps(at => collect(id, voters[at])))
      .then(becomeLeader(id))
      .then(flush(id))

  run deliver(h: Header, a: Append): bool = sendEntries(h, a).then(acceptEntries(h, a))
  run acknowledge(peer: Id, id: Id, index: int): bool =
    respond(via(peer, id), Ack(index)).then(receiveAck(via(peer, id), index))
  run copyUpTo(id: Id, peer: Id, index: int): bool =
    follow(peer, term(id))
      .then(deliver(via(id, peer), prefix(id, index)))
      .then(flush(peer))
      .then(acknowledge(peer, id, index))
  run copy(id: Id, peer: Id): bool = copyUpTo(id, peer, log(id).length())

  /// Commits the leader's whole log with these peers.
  run commit(id: Id, peers: List[Id]): bool =
    flush(id)
      .then(peers.length().reps(at => copy(id, peers[at])))
      .then(advanceCommit(id, log(id).length()))

  run setVoters(id: Id, voters: Set[Id]): bool =
    changeMembers(id, { voters: voters, learners: Set() })
  run save(id: Id): bool = takeSnapshot(id, end(id), configOf(log(id)))
  run probe(id: Id, peer: Id, read: int): bool =
    sendReadProbe(via(id, peer), read)
      .then(answerReadProbe(via(id, peer), read))
      .then(receiveReadAck(via(peer, id), read))

  /// Server b asks a for admission, and a appends its floor.
  run request(nonce: int): bool =
    requestAdmission("b", "a", nonce).then(appendFloor(during(0, "b", "a"), nonce))
  run admit(floor: Floor): bool =
    grantAdmission(via("a", "b"), floor).then(acceptAdmission(via("a", "b"), floor))

  // ---- Situations ----

  pure val ABC = Set("a", "b", "c")
  pure val ALL = ABC.union(Set("d"))

  /// Server a leads term 2, and has committed its no-op at index 2 on b and c.
  run begin = bootstrap(ALL, ABC, ABC).then(elect("a", ["b", "c"])).then(commit("a", ["b", "c"]))

  /// Only a has entry 3.
  run uncommitted = begin.then(propose("a", 1)).then(flush("a"))

  /// Entry 3 is committed, but c lacks it.
  run lagging = uncommitted.then(commit("a", ["b"]))

  /// Server c leads term 3, and has committed another entry 3 with b. Server a knows nothing of it.
  run deposed = uncommitted.then(elect("c", ["b"])).then(commit("c", ["b"]))

  /// The voters are now a, b and d, which c has missed. Server b has lost its disk, and is admitted.
  run forgotten = begin
    .then(changeMembers("a", { voters: Set("a", "b"), learners: Set("d") }))
    .then(commit("a", ["b"]))
    .then(requestAdmission("d", "a", 9))
    .then(appendFloor(during(0, "d", "a"), 9))
    .then(commit("a", ["b"]))
    .then(grantAdmission(via("a", "d"), { nonce: 9, index: 4 }))
    .then(acceptAdmission(via("a", "d"), { nonce: 9, index: 4 }))
    .then(copy("a", "d"))
    .then(setVoters("a", Set("a", "b", "d")))
    .then(loseDisk("b"))
    .then(request(1))
    .then(commit("a", ["d"]))
    .then(admit({ nonce: 1, index: 6 }))

  /// Server b was admitted with the floor 3, and has helped to commit entry 4. It then loses its disk
  /// again.
  run lostTwice = begin
    .then(loseDisk("b"))
    .then(request(1))
    .then(commit("a", ["c"]))
    .then(admit({ nonce: 1, index: 3 }))
    .then(propose("a", 1))
    .then(commit("a", ["b"]))
    .then(loseDisk("b"))

  /// Server c stores a snapshot of term 3 and crashes, while an append of term 2 is on its way.
  run snapshotBeforeTerm = begin
    .then(propose("a", 1))
    .then(sendEntries(via("a", "c"), prefix("a", 3)))
    .then(restart("a"))
    .then(elect("b", ["a"]))
    .then(commit("b", ["a"]))
    .then(save("b"))
    .then(sendSnapshot(via("b", "c"), log("b")))
    .then(adoptTerm("c", 3))
    .then(storeSnapshot(via("b", "c"), log("b")))
    .then(restart("c"))

  // ---- Messages and disks ----

  /// Without: A message arrives only if it was sent
  /// Violates: Leader Completeness
  run inventedVote = lagging
    .then(stand("c"))
    .then(receiveVote(during(3, "a", "c"), end("c")))
    .then(becomeLeader("c"))

  /// Without: A server acts only on requests of its current term
  /// Violates: Leader Completeness
  run outdatedAppend = deposed.then(deliver(via("a", "b"), prefix("a", 3))).then(elect("a", ["b"]))

  /// Without: Only the leader of a term acts as its leader
  /// Violates: Log Matching
  run followerProposes = uncommitted.then(propose("b", 2))

  /// Without: A server responds as it has decided
  /// Violates: Leader Completeness
  run inventedAck = uncommitted
    .then(acknowledge("b", "a", 3))
    .then(advanceCommit("a", 3))
    .then(elect("c", ["b"]))

  /// Without: A response waits until the state that it promises is on disk
  /// Violates: Leader Completeness
  run unsyncedAck = uncommitted
    .then(deliver(via("a", "b"), prefix("a", 3)))
    .then(acknowledge("b", "a", 3))
    .then(advanceCommit("a", 3))
    .then(restart("b"))
    .then(elect("c", ["b"]))

  /// A candidate counts a vote for entries that it has lost in a crash.
  /// Without: A response waits until the state that it promises is on disk
  /// Violates: Leader Completeness
  run lateVote = lagging
    .then(deliver(via("a", "c"), prefix("a", 3)))
    .then(campaign("c"))
    .then(ask("c", "b"))
    .then(follow("b", 3))
    .then(grant("b", "c"))
    .then(restart("c"))
    .then(stand("c"))
    .then(receiveVote(via("b", "c"), { term: 2, index: 3 }))
    .then(becomeLeader("c"))

  // ---- Elections ----

  /// Without: A term never decreases
  /// Violates: Leader Completeness
  run earlierTerm = deposed.then(commit("a", ["b"]))

  /// Without: A server votes for one candidate in a term
  /// Violates: Election Safety
  run twoVotes = begin
    .then(elect("b", ["a"]))
    .then(stand("c"))
    .then(collect("c", "a"))
    .then(becomeLeader("c"))

  /// Without: A candidate's log is at least as up to date as its voter's
  /// Violates: Leader Completeness
  run laggingCandidate = lagging.then(elect("c", ["b"]))

  /// Without: Only a candidate wins an election
  /// Violates: Election Safety
  run earlierVotes = begin.then(elect("b", ["c"])).then(follow("a", 3)).then(becomeLeader("a"))

  /// Without: A leader has the stored votes of a majority of the voters
  /// Violates: Election Safety
  run unsyncedOwnVote = begin
    .then(campaign("b"))
    .then(collect("b", "a"))
    .then(becomeLeader("b"))
    .then(restart("b"))
    .then(stand("c"))
    .then(collect("c", "b"))
    .then(becomeLeader("c"))

  /// An empty server forgets its vote in the first election.
  /// Without: The first election is unanimous
  /// Violates: Election Safety
  run twoFirstLeaders = bootstrap(ALL, ABC, ABC)
    .then(elect("a", ["b"]))
    .then(loseDisk("b"))
    .then(stand("c"))
    .then(ask("c", "b"))
    .then(joinFirstElection(via("c", "b"), end("c")))
    .then(count("c", "b"))
    .then(becomeLeader("c"))

  // ---- Replication ----

  /// Without: An append is a part of the leader's log
  /// Violates: Log Matching
  run inventedEntry = uncommitted.then(deliver(via("a", "b"),
    { previous: end("b"), entries: [{ term: 2, content: Command(2) }], commit: 2 }))

  /// Without: An append carries at most the leader's commit index
  /// Violates: State Machine Safety
  run earlyCommitInAppend =
    uncommitted.then(deliver(via("a", "b"), { ...prefix("a", 3), commit: 3 }))

  /// Without: A follower has the entry that precedes an append
  /// Violates: Log Matching
  run gap = uncommitted.then(propose("a", 2)).then(deliver(via("a", "b"),
    { previous: { term: 2, index: 3 }, entries: [log("a")[3]], commit: 2 }))

  /// Figure 8 of the paper.
  /// Without: A leader counts replicas only for an entry of its own term
  /// Violates: Leader Completeness
  run earlierTermsEntry = uncommitted
    .then(elect("b", ["c"]))
    .then(elect("a", ["c"]))
    .then(copyUpTo("a", "c", 3))
    .then(advanceCommit("a", 3))
    .then(elect("b", ["c"]))

  /// Without: A committed entry is on the disks of a majority
  /// Violates: Leader Completeness
  run unsyncedLeader = begin
    .then(propose("a", 1))
    .then(copy("a", "b"))
    .then(advanceCommit("a", 3))
    .then(restart("a"))
    .then(elect("c", ["a"]))

  /// Without: A heartbeat carries at most the leader's commit index
  /// Violates: State Machine Safety
  run earlyCommitInHeartbeat = uncommitted
    .then(copy("a", "b"))
    .then(sendHeartbeat(via("a", "b"), 3))
    .then(acceptHeartbeat(via("a", "b"), 3))

  /// Without: A heartbeat commits only what its receiver has acknowledged
  /// Violates: State Machine Safety
  run unmatchedHeartbeat = deposed
    .then(follow("a", 3))
    .then(sendHeartbeat(via("c", "a"), 3))
    .then(acceptHeartbeat(via("c", "a"), 3))

  /// Without: A server applies only committed entries
  /// Violates: State Machine Safety
  run earlyApply = deposed.then(apply("a", 3))

  // ---- Reads ----

  /// Without: A majority confirms the leadership after a read has arrived
  /// Violates: Linearizable Reads
  run unconfirmedRead = deposed.then(requestRead("a", 1)).then(confirmRead("a", 1, 2))

  /// Without: A read waits for an entry of the leader's term
  /// Violates: Linearizable Reads
  run readAtNewLeader = lagging
    .then(elect("b", ["c"]))
    .then(requestRead("b", 1))
    .then(probe("b", "c", 1))
    .then(confirmRead("b", 1, 2))

  /// Without: A read sees what the leader had committed when it arrived
  /// Violates: Linearizable Reads
  run earlyReadIndex =
    lagging.then(requestRead("a", 1)).then(probe("a", "b", 1)).then(confirmRead("a", 1, 2))

  run replaceLeaderAndRead(read: int): bool =
    elect("c", ["b"])
      .then(commit("c", ["b"]))
      .then(requestRead("a", read))
      .then(confirmRead("a", read, 2))

  /// Without: A heartbeat names only a read that has arrived
  /// Violates: Linearizable Reads
  run earlyProbe = begin.then(probe("a", "b", 1)).then(replaceLeaderAndRead(1))

  /// Without: Each read has a higher number
  /// Violates: Linearizable Reads
  run reusedReadNumber =
    begin.then(requestRead("a", 1)).then(probe("a", "b", 1)).then(replaceLeaderAndRead(1))

  // ---- Membership ----

  /// Two leaders each remove one of four voters, and their majorities have no server in common.
  /// Without: A leader commits an entry of its term before it changes the members
  /// Violates: Leader Completeness
  run rivalChanges = bootstrap(ALL, ALL, ALL)
    .then(elect("a", ["b", "c", "d"]))
    .then(commit("a", ["b", "c", "d"]))
    .then(copy("a", "b"))
    .then(setVoters("a", ABC))
    .then(elect("b", ["c", "d"]))
    .then(setVoters("b", Set("b", "c", "d")))
    .then(commit("b", ["d"]))
    .then(elect("a", ["c"]))

  /// Without: A change waits until the previous one is committed
  /// Violates: Leader Completeness
  run overlappingChanges = begin
    .then(setVoters("a", Set("a", "b")))
    .then(setVoters("a", Set("a")))
    .then(flush("a"))
    .then(advanceCommit("a", 4))
    .then(elect("b", ["c"]))

  /// Without: A change adds or removes at most one voter
  /// Violates: Leader Completeness
  run doubleChange = begin
    .then(setVoters("a", Set("a")))
    .then(flush("a"))
    .then(advanceCommit("a", 3))
    .then(elect("b", ["c"]))

  // ---- Snapshots ----

  /// Without: A snapshot has only committed entries
  /// Violates: State Machine Safety
  run earlySnapshot = deposed.then(save("a"))

  /// Without: A snapshot waits until its entries are on disk
  /// Violates: Stored Term
  run snapshotBeforeLog = deposed
    .then(follow("a", 3))
    .then(deliver(via("c", "a"), prefix("c", 3)))
    .then(save("a"))

  /// Without: A leader sends only a snapshot that it has stored
  /// Violates: State Machine Safety
  run inventedSnapshot = uncommitted
    .then(sendSnapshot(via("a", "b"), log("a")))
    .then(storeSnapshot(via("a", "b"), log("a")))

  /// Without: A follower stores a snapshot only once the leader's term is on its disk
  /// Violates: Stored Term
  run crashAfterSnapshot = snapshotBeforeTerm

  /// Without: A follower stores a snapshot only once the leader's term is on its disk
  /// Without: An append never replaces a committed entry
  /// Violates: State Machine Safety
  run lateAppend = snapshotBeforeTerm.then(acceptEntries(during(2, "a", "c"), {
    previous: START,
    entries: log("a").upTo(2).append({ term: 2, content: Command(1) }),
    commit: 2,
  }))

  /// Without: A follower skips only a snapshot that its log has
  /// Violates: State Machine Safety
  run skippedSnapshot = deposed
    .then(save("c"))
    .then(follow("a", 3))
    .then(sendSnapshot(via("c", "a"), log("c")))
    .then(skipSnapshot(via("c", "a"), log("c")))

  /// Without: Without a comparison, a follower acknowledges only committed entries
  /// Violates: Leader Completeness
  run uncomparedAck = uncommitted
    .then(acknowledgeCommitted("b", "a", 3))
    .then(acknowledge("b", "a", 3))
    .then(advanceCommit("a", 3))
    .then(elect("c", ["b"]))

  // ---- Admission ----

  /// Without: A server that waits for admission keeps its term
  /// Violates: Leader Completeness
  run emptyVoter = lagging.then(loseDisk("b")).then(elect("c", ["b"]))

  /// Without: A candidate's log reaches its voter's floor
  /// Violates: Leader Completeness
  run voteBelowFloor = forgotten.then(elect("c", ["b"]))

  /// Without: A server campaigns only with a log that reaches its floor
  /// Violates: Leader Completeness
  run campaignBelowFloor = forgotten.then(copyUpTo("a", "b", 2)).then(elect("b", ["c"]))

  /// A deposed leader admits a server that has forgotten the next one.
  /// Without: A floor is committed
  /// Violates: Leader Completeness
  run uncommittedFloor = deposed
    .then(loseDisk("b"))
    .then(request(1))
    .then(admit({ nonce: 1, index: 4 }))
    .then(commit("a", ["b"]))

  /// Without: A floor was appended in this term and for this request
  /// Violates: Leader Completeness
  run earlierFloor = lagging
    .then(loseDisk("b"))
    .then(requestAdmission("b", "a", 1))
    .then(admit({ nonce: 1, index: 2 }))
    .then(elect("c", ["b"]))

  run acceptEarlierAdmission(nonce: int): bool =
    requestAdmission("b", "a", nonce)
      .then(acceptAdmission(via("a", "b"), { nonce: 1, index: 3 }))
      .then(elect("c", ["b"]))

  /// Without: A nonce is chosen after the loss
  /// Violates: Leader Completeness
  run reusedNonce = lostTwice.then(acceptEarlierAdmission(1))

  /// Without: An admission answers the current request
  /// Violates: Leader Completeness
  run lateAdmission = lostTwice.then(acceptEarlierAdmission(2))

  /// Without: An admission does not lower the term
  /// Violates: Leader Completeness
  run admissionOfEarlierTerm = begin
    .then(request(1))
    .then(commit("a", ["c"]))
    .then(elect("c", ["b"]))
    .then(commit("c", ["b"]))
    .then(admit({ nonce: 1, index: 3 }))
    .then(propose("a", 1))
    .then(commit("a", ["b"]))

  /// Without: A server that joins without admission has forgotten no promise
  /// Violates: Leader Completeness
  run lateFirstElection = lagging
    .then(loseDisk("b"))
    .then(joinFirstElection(during(2, "a", "b"), { term: 1, index: 1 }))
    .then(elect("c", ["b"]))

  /// The core cannot check the second rule, and relies on the first.
  /// Without: Only the first election needs no admission
  /// Without: A server that joins without admission has forgotten no promise
  /// Violates: Leader Completeness
  run laterElection = lagging
    .then(loseDisk("b"))
    .then(stand("c"))
    .then(ask("c", "b"))
    .then(joinFirstElection(via("c", "b"), end("c")))
    .then(count("c", "b"))
    .then(becomeLeader("c"))
}
