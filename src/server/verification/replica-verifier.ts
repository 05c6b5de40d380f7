import type { RaftNode, StorageRepair } from "../../cluster/raft/index.ts";
import { type Platform, TimeSlicer } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex } from "../../lib/util/ids.ts";
import type { DataCondition, MethodRequest, ReplicaCheck } from "../../model/index.ts";
import type { StateTables } from "../state/index.ts";
import type { StateEventPublisher } from "../state-events.ts";
import { hashTables } from "./table-hashes.ts";
import { LOG_DIFFERENCE } from "./verdict.ts";

/** How long a server waits for a checkpoint, and keeps its tables for the leader's request. */
const CHECKPOINT_WAIT_MS = 15_000;

export interface ReplicaVerifierOptions {
  readonly platform: Pick<Platform, "clock" | "log">;
  readonly raft: RaftNode;
  readonly hub: StateEventPublisher;
  /** Restarts this server without its data. Absent if it cannot do that. */
  readonly refill: ((reason: string) => void) | undefined;
}

interface Checkpoint {
  readonly id: string;
  readonly epoch: string;
  readonly index: number;
  readonly logHash: number | undefined;
}

/** Checks this server's replica and files for the leader, and remembers what is wrong with them. */
export class ReplicaVerifier implements Disposable {
  readonly #options: ReplicaVerifierOptions;
  readonly #subscription: Disposable;
  #checkpoint: Checkpoint | undefined;
  /** The checkpoint's tables. They hold replaced rows in memory, so they are not kept for long. */
  #frozen: { readonly tables: StateTables; readonly expiry: Disposable } | undefined;
  /** The checkpoint whose hashes this server last returned. */
  #checked: MethodRequest<"Status.CheckReplica"> | undefined;
  /** The log index at which this replica last agreed with a majority. */
  #verifiedAt = 0;
  #differingTables: readonly string[] = [];
  #failure: string | undefined;
  /** A repair is a problem until a later check has found the files intact. */
  #confirmedRepair: StorageRepair | undefined;

  constructor(options: ReplicaVerifierOptions) {
    this.#options = options;
    this.#subscription = options.hub.onEvents(([event]) => {
      if (event?.kind === "checkpoint") this.#freeze(event.id);
    });
  }

  /** The last checkpoint that this server has applied. */
  get checkpoint(): Checkpoint | undefined {
    return this.#checkpoint;
  }

  get condition(): DataCondition | undefined {
    const { fault, lastRepair } = this.#options.raft;
    if (fault !== undefined && fault.kind !== "refilling") return fault;
    if (this.#differingTables.length > 0)
      return { kind: "mismatch", tables: this.#differingTables };
    if (this.#failure !== undefined) return { kind: "unrepaired", damage: this.#failure };
    if (lastRepair === undefined || lastRepair === this.#confirmedRepair) return undefined;
    return { kind: fault === undefined ? "repaired" : "damaged", damage: lastRepair.damage };
  }

  /** Rejects with code `unavailable` or `timeout` if this server has not applied the checkpoint. */
  async check({ id, logIndex }: MethodRequest<"Status.CheckReplica">): Promise<ReplicaCheck> {
    const { raft, platform } = this.#options;
    await raft.waitApplied(asLogIndex(logIndex), CHECKPOINT_WAIT_MS);
    const tables = this.#frozen?.tables;
    if (this.#checkpoint?.id !== id || tables === undefined)
      throw new KvorumError("unavailable", "The server was catching up, and missed the checkpoint");
    this.#release();
    const origin = {
      logHash: this.#checkpoint.logHash,
      copiedAt: raft.copiedAt,
      verifiedAt: this.#verifiedAt,
    };
    const hashes = await new TimeSlicer(platform.clock).drive(hashTables(tables));
    this.#checked = { id, logIndex };
    const earlierRepair = raft.lastRepair;
    try {
      const repaired = await raft.checkStorage();
      this.#failure = undefined;
      this.#confirmedRepair = earlierRepair;
      return { hashes, repaired, ...origin };
    } catch (error) {
      crashOnBug(error);
      this.#failure = getErrorMessage(error);
      return { hashes, repaired: [], failure: this.#failure, ...origin };
    }
  }

  acceptVerdict({ id, tables, hasMajority }: MethodRequest<"Status.ReplicaVerdict">): void {
    // Agreement with only a minority does not disprove an earlier mismatch.
    if (id !== this.#checked?.id || (tables.length === 0 && !hasMajority)) return;
    this.#differingTables = tables;
    const { platform, refill, raft } = this.#options;
    // A snapshot would spread a wrong replica to this server's files and to other servers.
    raft.suspendSnapshots(tables.length > 0);
    if (tables.length === 0) {
      this.#verifiedAt = this.#checked.logIndex;
      return;
    }
    const names = tables.join(", ");
    platform.log.logger.error("This server's data differs from another's", { tables: names });
    if (!hasMajority) return;
    // If the logs differ, this replica may have writes that the majority lacks, so keep its files.
    if (tables.includes(LOG_DIFFERENCE)) raft.markReplaced("divergence");
    else refill?.(`its tables differed from those of the majority: ${names}`);
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.#release();
  }

  #freeze(id: string): void {
    const { hub, platform } = this.#options;
    const { tables, epoch, lastIndex } = hub.state.freeze();
    this.#release();
    this.#checkpoint = { id, logHash: hub.state.logHash, epoch, index: lastIndex };
    this.#frozen = {
      tables,
      expiry: platform.clock.after(CHECKPOINT_WAIT_MS, () => this.#release()),
    };
  }

  #release(): void {
    this.#frozen?.expiry[Symbol.dispose]();
    this.#frozen = undefined;
  }
}
