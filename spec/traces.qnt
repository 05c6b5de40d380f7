// Compares the state of the real servers with that of raft.qnt, between the actions of a trace.
module traces {
  import raft.* from "./raft"

  /// The floor matters only until the log reaches it.
  pure def pendingFloor(floor: Position, log: Log): Position =
    if (lastOf(log).reaches(floor)) START else floor

  type Observed = { term: int, vote: Id, floor: Position, last: Position }

  def hasMemory(id: Id, real: Observed, role: Role, commit: int): bool = {
    val s = servers.get(id)
    and {
      rule("The term is as specified", real.term == s.term),
      rule("The vote is as specified", real.vote == s.vote),
      rule("The role is as specified", role == s.role),
      rule("The end of the log is as specified", real.last == lastOf(s.log)),
      rule("The floor is as specified", real.floor == pendingFloor(s.floor, s.log)),
      rule("The commit index is as specified", commit == s.commit),
    }
  }

  /// `entries` are the last entries of the real log.
  def hasLog(id: Id, entries: Log, config: Config): bool = {
    val log = servers.get(id).log
    and {
      rule("The entries are as specified",
        entries == log.slice(log.length() - entries.length(), log.length())),
      rule("The configuration is the latest in the log", config == configOf(log)),
    }
  }

  /// `real` is what the server would load if it restarted now.
  def hasDisk(id: Id, real: Observed): bool = {
    val s = servers.get(id)
    val log = s.storedLog()
    and {
      rule("The stored term is as specified", real.term == s.disk.term),
      rule("The stored vote is as specified", real.vote == s.disk.vote),
      rule("The stored log is as specified", real.last == lastOf(log)),
      rule("The stored floor is as specified", real.floor == pendingFloor(s.disk.floor, log)),
    }
  }
}
