import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { ReceiverRow } from "../../model/index.ts";
import { Courier, type CourierDeps } from "./courier.ts";
import type { Scan } from "./planner.ts";

/** Runs one courier for each receiver, so that a slow receiver delays no other. */
export class CourierPool implements AsyncDisposable {
  readonly #deps: CourierDeps;
  #couriers = new Map<string, Courier>();
  /** Each courier has at most one unfinished call. */
  readonly #running = new Set<Promise<void>>();

  constructor(deps: CourierDeps) {
    this.#deps = deps;
  }

  /** Passes a scan to the courier of each receiver, without waiting for deliveries. */
  advance(receivers: readonly ReceiverRow[], scan: Scan): void {
    const couriers = new Map<string, Courier>();
    for (const receiver of receivers) {
      // A receiver that was deleted and created again has none of its predecessor's history.
      const key = `${receiver.id} ${receiver.createIndex}`;
      const courier = this.#couriers.get(key) ?? new Courier(this.#deps);
      couriers.set(key, courier);
      const sightings = selectSightings(receiver, scan);
      const running = courier
        .advance(receiver, { ...scan, sightings })
        .catch((error: unknown) => {
          crashOnBug(error);
          this.#deps.logger.debug("Failed to process notifications; retrying", {
            receiver: receiver.id,
            error: getErrorMessage(error),
          });
        })
        .finally(() => this.#running.delete(running));
      this.#running.add(running);
    }
    this.#couriers = couriers;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#running);
  }
}

/** Returns the problems that concern a receiver, in the detail that it has asked for. */
function selectSightings({ id, spec }: ReceiverRow, { sightings }: Scan): Scan["sightings"] {
  if (spec.type === "heartbeat") return [];
  const selected = sightings.filter(
    ({ problem }) => problem.code !== "receiver-failing" || problem.subject !== id,
  );
  if (spec.includesLogs !== true) return selected;
  return selected.map((sighting) =>
    sighting.withCheckOutput ? { ...sighting, problem: sighting.withCheckOutput } : sighting,
  );
}
