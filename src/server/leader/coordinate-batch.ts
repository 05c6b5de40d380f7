import type { Deadline } from "../../cluster/rpc/index.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { labelUpkeep, type NodeCoordinate, SAFE_TO_REPEAT } from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";

/** The flush interval, batch size and queue limit for coordinate updates. These match Consul. */
const COORDINATE_FLUSH_INTERVAL_MS = 5_000;
const COORDINATE_BATCH_SIZE = 128;
const MAX_PENDING_COORDINATES = 640 * 64;

/**
 * Batches coordinate updates and periodically writes the latest one for each node. Coordinates
 * change constantly and need not be exact, so writing every update would be wasteful. See Consul's
 * `CoordinateUpdatePeriod`.
 */
export class CoordinateUpdateBatcher {
  readonly #context: ServerContext;
  readonly #pending = new Map<string, NodeCoordinate>();
  #deadline: Deadline | undefined;
  #running = false;

  constructor(context: ServerContext) {
    this.#context = context;
  }

  start(term: Scope): void {
    this.#running = true;
    term.defer(() => {
      this.#running = false;
      this.#pending.clear();
      if (this.#deadline !== undefined) this.#context.rpc.deadlines.cancel(this.#deadline);
      this.#deadline = undefined;
    });
  }

  /** Queues an update. Drops it if the queue is full, since the node will report again soon. */
  add(update: NodeCoordinate): void {
    const key = `${update.node.toLowerCase()}\0${update.segment}`;
    if (
      !this.#running ||
      (!this.#pending.has(key) && this.#pending.size >= MAX_PENDING_COORDINATES)
    )
      return;
    this.#pending.set(key, update);
    this.#deadline ??= this.#context.rpc.deadlines.add(
      this.#context.settings.coordinatePeriodMs ?? COORDINATE_FLUSH_INTERVAL_MS,
      () => this.#flush(),
    );
  }

  #flush(): void {
    this.#deadline = undefined;
    const updates = [...this.#pending.values()];
    this.#pending.clear();
    for (let at = 0; at < updates.length; at += COORDINATE_BATCH_SIZE) {
      const batch = { updates: updates.slice(at, at + COORDINATE_BATCH_SIZE) };
      const label = labelUpkeep("cluster", "coordinates");
      const written = propose(this.#context, "coordinates.update", batch, SAFE_TO_REPEAT, label);
      runInBackground(written, (error) =>
        this.#context.logger.warn("Failed to write coordinates", { error }),
      );
    }
  }
}
