import type {
  LogWriteBatch,
  PersistedRaftState,
  RaftConfiguration,
} from "../../../src/cluster/raft/index.ts";
import type { NodeId } from "../../../src/lib/util/ids.ts";
import type { SimProcess } from "../engine/process.ts";
import { RaftInvariants } from "./raft-rules.ts";
import type { StorageWatcher } from "./storage-ledger.ts";

type Parts = ConstructorParameters<typeof RaftInvariants>[0];

/**
 * Checks Raft's invariants within each epoch. Until an operator has intervened, all servers are
 * checked together, so that a second epoch is a violation.
 */
export class EpochInvariants implements StorageWatcher {
  readonly first: RaftInvariants;
  readonly #parts: Parts;
  readonly #byEpoch = new Map<string | undefined, RaftInvariants>();
  readonly #byServer = new Map<NodeId, RaftInvariants>();
  readonly #hardStates = new Map<NodeId, PersistedRaftState["hardState"]>();
  allowsNewEpochs = false;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.first = new RaftInvariants(parts);
  }

  get terms(): number {
    return this.first.terms;
  }

  get committedUpTo(): number {
    return this.first.committedUpTo;
  }

  /** Returns the invariants of a server's current epoch. */
  of(id: NodeId): RaftInvariants {
    return this.#byServer.get(id) ?? this.first;
  }

  loaded(process: SimProcess, stored: PersistedRaftState): void {
    const id = this.#parts.idOf(process);
    const configured = stored.snapshot ?? stored.entries.find((entry) => entry.kind === "config");
    this.#byServer.set(id, configured ? this.#find(configured.configuration) : this.first);
    this.#hardStates.set(id, stored.hardState);
    this.of(id).loaded(process, stored);
  }

  wrote(process: SimProcess, batch: LogWriteBatch): void {
    const id = this.#parts.idOf(process);
    for (const entry of batch.entries)
      if (entry.kind === "config") this.storesConfiguration(process, entry.configuration);
    if (batch.hardState !== undefined) this.#hardStates.set(id, batch.hardState);
    this.of(id).wrote(process, batch);
  }

  /** Moves a server that started empty to the epoch of its first configuration. */
  storesConfiguration(process: SimProcess, configuration: RaftConfiguration): void {
    const id = this.#parts.idOf(process);
    const rules = this.#find(configuration);
    const hardState = this.#hardStates.get(id);
    if (rules === this.of(id) || hardState === undefined) return;
    this.#byServer.set(id, rules);
    rules.loaded(process, { hardState, snapshot: undefined, entries: [] });
  }

  #find({ epoch }: RaftConfiguration): RaftInvariants {
    const rules =
      this.#byEpoch.get(epoch) ??
      (this.allowsNewEpochs ? new RaftInvariants(this.#parts) : this.first);
    this.#byEpoch.set(epoch, rules);
    return rules;
  }
}
