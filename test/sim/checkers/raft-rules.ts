import type {
  HardState,
  RaftConfiguration,
  RaftLogEntry,
} from "../../../src/cluster/raft/core/types.ts";
import type { LogWriteBatch, PersistedRaftState } from "../../../src/cluster/raft/index.ts";
import type { LogIndex, NodeId, Term } from "../../../src/lib/util/ids.ts";
import type { SimProcess } from "../engine/process.ts";
import { hashBytes, hashText } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { StorageLedger, StorageWatcher } from "./storage-ledger.ts";

interface Mark {
  readonly term: Term;
  /** Upper bound on the term in which the entry was committed. */
  readonly committedIn: Term;
}

/** A copy of a server's log, including writes in progress. */
interface Mirror {
  hardState: HardState;
  entries: RaftLogEntry[];
  /** Term of the entry preceding `entries`, or `undefined` if unknown. */
  baseTerm: Term | undefined;
  /**
   * The index and digest of each command that the server has applied but the checker has not
   * verified yet.
   */
  applied: (readonly [index: number, digest: number])[];
}

/**
 * Checks the Raft safety properties (Raft paper, figure 3) against storage writes and applied
 * commands.
 */
export class RaftInvariants implements StorageWatcher {
  readonly #scheduler: Scheduler;
  readonly #ledgers: ReadonlyMap<NodeId, StorageLedger>;
  readonly #idOf: (process: SimProcess) => NodeId;
  /** Whether all commands are unique, so that a command identifies its entry. */
  readonly #commandsDiffer: boolean;
  readonly #leaders = new Map<Term, NodeId>();
  readonly #mirrors = new Map<NodeId, Mirror>();
  readonly #entries = new Map<
    string,
    { readonly digest: number; readonly previousTerm: Term | undefined }
  >();
  readonly #committed: (Mark | undefined)[] = [];
  readonly #appliedDigests = new Set<number>();
  readonly #chains = new Map<number, number>();
  /** Highest term persisted by any server. */
  #highestTerm = 0 as Term;
  readonly #activeConfigurations = new Map<NodeId, RaftConfiguration>();

  constructor(parts: {
    readonly scheduler: Scheduler;
    readonly ledgers: ReadonlyMap<NodeId, StorageLedger>;
    readonly idOf: (process: SimProcess) => NodeId;
    readonly commandsDiffer: boolean;
  }) {
    this.#scheduler = parts.scheduler;
    this.#ledgers = parts.ledgers;
    this.#idOf = parts.idOf;
    this.#commandsDiffer = parts.commandsDiffer;
  }

  /** The highest index that any server has applied. */
  get committedUpTo(): number {
    return this.#committed.length - 1;
  }

  /** Reports whether any server has applied a command. Requires that all commands differ. */
  wasApplied(command: Uint8Array): boolean {
    return this.#appliedDigests.has(hashBytes(command));
  }

  /** Number of terms that had a leader. */
  get terms(): number {
    return this.#leaders.size;
  }

  /** Checks election safety: at most one leader per term. Raft paper §5.2. */
  leads(id: NodeId, term: Term): void {
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== id)
      this.#scheduler.fail("election safety", `${other} and ${id} both lead term ${term}`);
    this.#leaders.set(term, id);
  }

  /** Records the server's active configuration. */
  configured(id: NodeId, configuration: RaftConfiguration): void {
    this.#activeConfigurations.set(id, configuration);
  }

  loaded(process: SimProcess, stored: PersistedRaftState): void {
    const first = stored.entries[0];
    const baseTerm =
      first === undefined || first.index === (stored.snapshot?.index ?? 0) + 1
        ? (stored.snapshot?.term ?? (0 as Term))
        : undefined;
    this.#mirrors.set(this.#idOf(process), {
      hardState: stored.hardState,
      entries: [...stored.entries],
      baseTerm,
      applied: [],
    });
  }

  wrote(process: SimProcess, batch: LogWriteBatch): void {
    const id = this.#idOf(process);
    const mirror = this.#mirror(id);
    if (batch.hardState !== undefined) this.#checkHardState(id, mirror, batch.hardState);
    if (batch.truncateFrom !== undefined) this.#checkTruncation(id, mirror, batch.truncateFrom);
    for (const entry of batch.entries) this.#checkAppend(id, mirror, entry);
    if (batch.commitIndex !== undefined) this.#checkStoredCommit(id, mirror, batch.commitIndex);
  }

  /**
   * Checks state machine safety (Raft paper §5.4.3). `chain` hashes either all commands up to
   * `index` or the state that they produce. `digest` hashes only the command at `index`.
   */
  appliedCommand(
    process: SimProcess,
    applied: { readonly index: LogIndex; readonly chain: number; readonly digest: number },
  ): void {
    const { index, chain, digest } = applied;
    const other = this.#chains.get(index);
    if (other !== undefined && other !== chain)
      this.#scheduler.fail(
        "state-machine safety",
        `${process.name} differs at index ${index} from the first server that applied it`,
      );
    this.#chains.set(index, chain);
    if (this.#commandsDiffer) this.#appliedDigests.add(digest);
    this.#mirror(this.#idOf(process)).applied.push([index, digest]);
  }

  /**
   * Marks applied entries as committed. A server may apply an entry before writing it to the log,
   * so a log entry is marked only if it contains the command that was applied. By the log matching
   * property, all earlier entries are then committed too.
   */
  appliedUpTo(process: SimProcess): void {
    const id = this.#idOf(process);
    const mirror = this.#mirror(id);
    const first = mirror.entries[0]?.index ?? 0;
    for (const [index, digest] of mirror.applied) {
      const entry = mirror.entries[index - first];
      if (entry?.kind !== "command" || hashEntry(entry) !== digest) continue;
      for (let at = Math.max(first, Math.min(index, this.#committed.length)); at <= index; at++)
        this.#recordCommit(id, mirror, at);
    }
    mirror.applied = [];
  }

  #mirror(id: NodeId): Mirror {
    const mirror = this.#mirrors.get(id);
    if (mirror === undefined) throw new Error(`${id} wrote before it loaded`);
    return mirror;
  }

  /**
   * Checks that terms never decrease and that a vote never changes within a term. Raft paper §5.2.
   */
  #checkHardState(id: NodeId, mirror: Mirror, next: HardState): void {
    const { hardState } = mirror;
    if (next.term < hardState.term)
      this.#scheduler.fail("terms grow", `${id} goes from term ${hardState.term} to ${next.term}`);
    const changed = hardState.votedFor !== undefined && next.votedFor !== hardState.votedFor;
    if (next.term === hardState.term && changed)
      this.#scheduler.fail(
        "one vote a term",
        `${id} votes for ${hardState.votedFor} and ${next.votedFor} in term ${next.term}`,
      );
    mirror.hardState = next;
    if (next.term > this.#highestTerm) this.#highestTerm = next.term;
  }

  /** Checks that a stored commit index is committed. A restarted server trusts it over its leader. */
  #checkStoredCommit(id: NodeId, mirror: Mirror, index: number): void {
    const entry = mirror.entries[index - (mirror.entries[0]?.index ?? 0)];
    if (entry === undefined || index <= (this.#ledgers.get(id)?.snapshotIndex ?? 0)) return;
    if (this.#committed[index]?.term === entry.term) return;
    const isHeld = (ledger: StorageLedger): boolean => ledger.hasEverStored(entry);
    if (this.#isOnQuorum(id, entry, { isOther: false, isHeld })) return;
    this.#scheduler.fail(
      "stored commit index",
      `${id} stores ${index} of term ${entry.term} as committed before a quorum has synced it`,
    );
  }

  /**
   * Checks that no committed entry is truncated unless a snapshot covers it. Raft paper §5.4, §7.
   */
  #checkTruncation(id: NodeId, mirror: Mirror, from: LogIndex): void {
    const retained = this.#ledgers.get(id)?.snapshotIndex ?? 0;
    for (const entry of mirror.entries) {
      if (
        entry.index >= from &&
        entry.index > retained &&
        this.#committed[entry.index]?.term === entry.term
      )
        this.#scheduler.fail(
          "committed entries stay",
          `${id} removes ${entry.index} of term ${entry.term}`,
        );
    }
    mirror.entries = mirror.entries.filter((entry) => entry.index < from);
  }

  /**
   * Checks log matching: an index and term identify an entry and all entries before it. Raft paper
   * §5.3.
   */
  #checkAppend(id: NodeId, mirror: Mirror, entry: RaftLogEntry): void {
    this.#dropReplacedLog(id, mirror);
    const last = mirror.entries.at(-1);
    if (last !== undefined && last.index + 1 !== entry.index) {
      if (last.index >= entry.index)
        this.#scheduler.fail("log matching", `${id} writes ${entry.index} behind ${last.index}`);
      mirror.entries = [];
      mirror.baseTerm = undefined;
    }
    const previous = mirror.entries.at(-1);
    const seen = {
      digest: hashEntry(entry),
      previousTerm: previous?.term ?? (entry.index === 1 ? (0 as Term) : undefined),
    };
    const key = `${entry.term}.${entry.index}`;
    const known = this.#entries.get(key);
    if (known !== undefined && known.digest !== seen.digest)
      this.#scheduler.fail(
        "log matching",
        `${id} has another entry ${entry.index} of term ${entry.term}`,
      );
    if (
      known?.previousTerm !== undefined &&
      seen.previousTerm !== undefined &&
      known.previousTerm !== seen.previousTerm
    ) {
      this.#scheduler.fail(
        "log matching",
        `${id} has another entry before ${entry.index} of term ${entry.term}`,
      );
    }
    if (known?.previousTerm === undefined) this.#entries.set(key, seen);
    mirror.entries.push(entry);
    if (this.#leaders.get(entry.term) === id) this.#checkLeaderCompleteness(id, mirror, entry);
  }

  /** Forgets a log that has been deleted because its last entry conflicts with a snapshot. */
  #dropReplacedLog(id: NodeId, mirror: Mirror): void {
    const { entries, lastSnapshot } = this.#ledgers.get(id) ?? {};
    const last = mirror.entries.at(-1);
    if (entries?.length !== 0 || last === undefined || last.index !== lastSnapshot?.index) return;
    if (last.term === lastSnapshot.term) return;
    mirror.entries = [];
    mirror.baseTerm = lastSnapshot.term;
  }

  /**
   * Checks leader completeness: a leader has every entry committed in earlier terms. Raft paper
   * §5.4.
   */
  #checkLeaderCompleteness(id: NodeId, mirror: Mirror, own: RaftLogEntry): void {
    const beforeOwn = mirror.entries.at(-2);
    if (beforeOwn === undefined || beforeOwn.term === own.term) return;
    const first = mirror.entries[0]?.index ?? 0;
    for (let index = first; index < this.#committed.length; index++) {
      const mark = this.#committed[index];
      if (mark === undefined || mark.committedIn >= own.term) continue;
      const held = mirror.entries[index - first];
      if (held === undefined || held.term !== mark.term)
        this.#scheduler.fail(
          "leader completeness",
          `${id} leads term ${own.term} without ${index} of term ${mark.term}`,
        );
    }
  }

  #recordCommit(id: NodeId, mirror: Mirror, index: number): void {
    const first = mirror.entries[0]?.index ?? 0;
    const entry = mirror.entries[index - first];
    if (entry === undefined) return;
    const known = this.#committed[index];
    if (known?.term === entry.term) return;
    const isOther = known !== undefined;
    const synced = this.#isOnQuorum(id, entry, {
      isOther,
      isHeld: (ledger) => hasSynced(ledger, entry, !isOther),
    });
    // When commands can repeat, an entry that matches the applied command may still be uncommitted
    // and about to be overwritten. Skip it unless a quorum has synced it.
    if (!synced && !this.#commandsDiffer) return;
    if (known !== undefined)
      this.#scheduler.fail("state-machine safety", `${id} commits another entry at ${index}`);
    if (!synced)
      this.#scheduler.fail(
        "durability",
        `${id} commits ${index} of term ${entry.term} before a quorum has synced it`,
      );
    this.#committed[index] = { term: entry.term, committedIn: this.#highestTerm };
  }

  /**
   * Reports whether a quorum has synced the entry. The quorum may come from the configuration that
   * was active at the entry's index, or from any later configuration. `isOther` is true if a
   * different entry was committed at this index. Snapshots and unknown configurations then do not
   * count as evidence of a quorum.
   */
  #isOnQuorum(
    id: NodeId,
    entry: RaftLogEntry,
    { isOther, isHeld }: { readonly isOther: boolean; isHeld(ledger: StorageLedger): boolean },
  ): boolean {
    const configurations: RaftConfiguration[] = [];
    const unwritten = [...this.#activeConfigurations.values()];
    const changes = this.#mirror(id).entries.filter((one) => one.kind === "config");
    for (const one of changes) {
      if (one.index <= entry.index) configurations.length = 0;
      configurations.push(one.configuration);
    }
    if (configurations.length === 0 && !isOther) return true;
    // If the log has only later configurations, the snapshot has the one that was active.
    const snapshot = this.#ledgers.get(id)?.lastSnapshot;
    const isCompacted = changes.every(({ index }) => index > entry.index);
    if (isCompacted && snapshot !== undefined && snapshot.index <= entry.index)
      configurations.push(snapshot.configuration);
    return [...configurations, ...unwritten].some((configuration) => {
      const voters = configuration.servers.filter((server) => server.suffrage === "voter");
      const holders = voters.flatMap(({ id }) => this.#ledgers.get(id) ?? []).filter(isHeld);
      return holders.length * 2 > voters.length;
    });
  }
}

function hasSynced(ledger: StorageLedger, entry: RaftLogEntry, countsSnapshots: boolean): boolean {
  if (countsSnapshots && ledger.snapshotIndex >= entry.index) return true;
  const first = ledger.entries[0]?.index ?? 0;
  return ledger.entries[entry.index - first]?.term === entry.term;
}

function sortFields(_name: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function hashEntry(entry: RaftLogEntry): number {
  switch (entry.kind) {
    case "command":
      return hashBytes(entry.data);
    case "noop":
      return 1;
    case "config":
      // Storage does not preserve the order of fields.
      return hashText(JSON.stringify(entry.configuration, sortFields));
  }
}
