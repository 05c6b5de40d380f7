import type { Clock } from "../../lib/platform/index.ts";
import { TokenBucket } from "../../lib/util/async/token-bucket.ts";
import type { KvWriteOp } from "../../model/index.ts";
import {
  type CommandBodies,
  type CommandType,
  type Growth,
  measureValue,
  type StateStore,
  type WriteOrigin,
} from "../state/index.ts";
import {
  LOW_DISK_GROWTH_BYTES,
  LOW_DISK_LOG_RATE,
  MAX_LOW_DISK_COMMAND_BYTES,
  MAX_SMALL_COMMAND_BYTES,
} from "./limits.ts";

/** Commands that agents and the leader batch, and restores, which check the disk beforehand. */
const UNLIMITED_ON_LOW_DISK: ReadonlySet<CommandType> = new Set([
  "catalog.reap",
  "catalog.remove",
  "catalog.sync",
  "coordinates.update",
  "restore",
  "swarm.report",
]);

/**
 * Decides which commands the leader admits while there is no disk space for a snapshot. The log may
 * then be impossible to compact, so even commands that add nothing to the state are limited.
 */
export class LowDiskPolicy {
  readonly #state: StateStore;
  /** Small commands have a budget of their own, so that large ones cannot starve them. */
  readonly #smallCommands: TokenBucket;
  readonly #largeCommands: TokenBucket;
  /** The smallest size of the state during the current shortage. */
  #startBytes: number | undefined;

  constructor(state: StateStore, clock: Clock) {
    this.#state = state;
    this.#smallCommands = new TokenBucket(LOW_DISK_LOG_RATE, clock);
    this.#largeCommands = new TokenBucket(LOW_DISK_LOG_RATE, clock);
  }

  /** Records that the disks have room. */
  reset(): void {
    this.#startBytes = undefined;
  }

  /** Reports whether a command may be proposed. `usedBytes` includes the pending commands. */
  admits<T extends CommandType>(
    { type, body }: { readonly type: T; readonly body: CommandBodies[T] },
    origin: WriteOrigin,
    usedBytes: number,
  ): boolean {
    const write = type === "kv.write" ? (body as KvWriteOp) : undefined;
    if (write !== undefined && this.#deletesData(write)) return true;
    const growth = this.#state.estimateGrowth(type, body, origin);
    if (!this.#fitsInAllowance(growth, usedBytes)) {
      const { ops = [] } = body as Partial<CommandBodies["txn"]>;
      if (addsData(growth) || (write !== undefined && storesValue(write))) return false;
      if (ops.some((op) => op.kind === "kv" && storesValue(op.op))) return false;
    }
    if (origin !== "client" || UNLIMITED_ON_LOW_DISK.has(type)) return true;
    return this.#spendLogBytes(measureValue(body));
  }

  #deletesData(write: KvWriteOp): boolean {
    const { rows } = this.#state.tables.kv;
    if (write.verb === "delete") return rows.get(write.key) !== undefined;
    if (write.verb !== "delete-tree") return false;
    let isFound = false;
    rows.scan(write.prefix, (key) => {
      isFound = key.startsWith(write.prefix);
      return false;
    });
    return isFound;
  }

  /** Reports whether a registration or an election fits in the growth that a shortage allows. */
  #fitsInAllowance({ bytes, priority }: Growth, usedBytes: number): boolean {
    if (priority !== "registration" && priority !== "election") return false;
    this.#startBytes = Math.min(this.#startBytes ?? usedBytes, usedBytes);
    return usedBytes + bytes <= this.#startBytes + LOW_DISK_GROWTH_BYTES[priority];
  }

  #spendLogBytes(bytes: number): boolean {
    const bucket = bytes <= MAX_SMALL_COMMAND_BYTES ? this.#smallCommands : this.#largeCommands;
    if (bytes > MAX_LOW_DISK_COMMAND_BYTES || bucket.waitMs > 0) return false;
    bucket.spend(bytes);
    return true;
  }
}

/** Reports whether a write grows the state for another purpose than upkeep. */
export function addsData({ bytes, priority }: Growth): boolean {
  return bytes > 0 && priority !== "upkeep";
}

/** Reports whether a KV operation sets a value. Acquiring and releasing a lock do not count. */
function storesValue({ verb }: { readonly verb: string }): boolean {
  return verb === "set" || verb === "cas";
}
