import { LruCache } from "../lib/util/collections/lru-cache.ts";
import { KvorumError } from "../lib/util/errors.ts";
import type { RestoreReport } from "../model/index.ts";

/** Only a request that is still in the network can arrive after its restore was settled. */
const MAX_REMEMBERED_RESTORES = 64;

/** The restores that this server runs, has recently completed or has ruled out, by their IDs. */
export class RestoreAttempts {
  readonly #reports = new LruCache<string, Promise<RestoreReport | undefined>>(
    MAX_REMEMBERED_RESTORES,
  );
  readonly #settled = new LruCache<string, true>(MAX_REMEMBERED_RESTORES);

  /** Runs a restore, unless its agent has been told that it will not take effect. */
  run(id: string, restore: () => Promise<RestoreReport>): Promise<RestoreReport> {
    if (this.#settled.get(id)) throw new KvorumError("conflict", "This restore has been given up");
    const report = restore();
    // The caller gets the error.
    this.#reports.set(
      id,
      report.catch(() => undefined),
    );
    return report;
  }

  /** Waits for a restore that runs here, or else rules it out. Returns its report if it succeeded. */
  async settle(id: string): Promise<RestoreReport | undefined> {
    this.#settled.set(id, true);
    return this.#reports.get(id);
  }
}
