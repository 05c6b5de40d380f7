import type { FileResource, FileRoom } from "../../../lib/platform/index.ts";
import { SerialQueue } from "../../../lib/util/async/serial-queue.ts";
import { formatMebibytes } from "../../../lib/util/byte-size.ts";
import { NodeFullError } from "./errors.ts";
import { LARGE_DEMAND_BYTES, NODE_RESERVE_FACTOR, NODE_RESERVE_RATIO } from "./limits.ts";

const PAGE_BYTES = 4096;
/** The approximate kernel memory of an inode and its directory entry. */
const INODE_BYTES = 1024;
/** The engine, the runtime and the program each hold copies of a container's variables. */
const ENVIRONMENT_COPIES = 4;

/** The resources that a set of files needs. */
export class FileDemand implements Record<FileResource, number> {
  space = 0;
  inodes = 0;

  get memory(): number {
    return this.space + this.inodes * INODE_BYTES;
  }

  /** Adds a file. `inodes` includes its links and parent directories. */
  add(bytes: number, inodes: number): void {
    this.space += Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;
    this.inodes += inodes;
  }
}

/**
 * Keeps the files and variables of all tasks from exhausting the node. It measures what is free
 * instead of keeping totals, which also covers other programs and earlier runs of the agent. Each
 * queue holds at most one entry for each container on the node.
 */
export class NodeRoomGuard {
  readonly #measure: () => Promise<readonly FileRoom[]>;
  readonly #smallFiles = new SerialQueue(Number.POSITIVE_INFINITY);
  readonly #largeFiles = new SerialQueue(Number.POSITIVE_INFINITY);
  readonly #largeWrites: { readonly memory: number; run(): Promise<void> }[] = [];
  readonly #environments = new SerialQueue(Number.POSITIVE_INFINITY);

  constructor(measure: () => Promise<readonly FileRoom[]>) {
    this.#measure = measure;
  }

  /**
   * Runs writes one at a time, so that the `checkFiles` call of each sees the earlier files. Small
   * writes do not wait for large ones, and among the large ones the smallest goes first.
   */
  enqueueWrite<T>({ memory }: FileDemand, write: () => Promise<T>): Promise<T> {
    if (memory <= LARGE_DEMAND_BYTES) return this.#smallFiles.run(write);
    return new Promise((resolve, reject) => {
      this.#largeWrites.push({ memory, run: () => write().then(resolve, reject) });
      this.#largeWrites.sort((one, other) => one.memory - other.memory);
      void this.#largeFiles.run(async () => this.#largeWrites.shift()?.run());
    });
  }

  /** Rejects with `NodeFullError` if the files do not fit. */
  checkFiles(demand: FileDemand): Promise<void> {
    return this.#check("secret and config files", demand);
  }

  /**
   * Creates a container whose variables take `bytes`. Large ones are created one at a time, and are
   * rejected with `NodeFullError` if they do not fit.
   */
  admitEnvironment(bytes: number, create: () => Promise<void>): Promise<void> {
    const memory = bytes * ENVIRONMENT_COPIES;
    if (memory <= LARGE_DEMAND_BYTES) return create();
    return this.#environments.run(async () => {
      // The container runtime stores the variables in /run, which is usually the file system that
      // also holds the tasks' files.
      await this.#check("environment variables", { memory, space: bytes, inodes: 0 });
      await create();
    });
  }

  async #check(subject: string, demand: Readonly<Record<FileResource, number>>): Promise<void> {
    for (const { resource, path, free, capacity } of await this.#measure()) {
      const needed = demand[resource];
      const reserve = Math.min(capacity * NODE_RESERVE_RATIO, needed * NODE_RESERVE_FACTOR);
      if (needed === 0 || needed + reserve <= free) continue;
      // The message omits the free amount, because each new message is a write to the store.
      const amount = resource === "inodes" ? needed : `${formatMebibytes(needed)} of`;
      const place = resource === "memory" ? "" : ` in ${path}`;
      throw new NodeFullError(
        `the node cannot spare ${amount} ${resource}${place} for the task's ${subject}; ` +
          "make them smaller, or run fewer such tasks on this node",
      );
    }
  }
}
