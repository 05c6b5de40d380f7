import type { Metrics } from "../../lib/platform/index.ts";
import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import type { StateStore } from "../state/index.ts";
import { getReserveBytes } from "./capacity.ts";
import type { SizeLimit } from "./ledger.ts";
import { NEARLY_FULL_RATIO } from "./limits.ts";
import { createPrefixQuotaError } from "./messages.ts";

/** Limits the size of the keys under one prefix. The KV tree already sums the size of any range. */
export class PrefixLimit {
  /** The prefix in the encoding of stored keys. */
  readonly prefix: string;
  readonly name: string;
  readonly #quotaBytes: number;
  readonly #state: StateStore;

  constructor(state: StateStore, name: string, quotaBytes: number) {
    this.prefix = utf8ToByteString(name);
    this.name = name;
    this.#quotaBytes = quotaBytes;
    this.#state = state;
  }

  get #sizeBytes(): number {
    return this.#state.tables.kv.rows.bytesUnder(this.prefix);
  }

  get isNearlyFull(): boolean {
    return this.#sizeBytes >= this.#quotaBytes * NEARLY_FULL_RATIO;
  }

  getLimit(): SizeLimit {
    return {
      id: `prefix ${this.prefix}`,
      roomBytes: this.#quotaBytes - this.#sizeBytes,
      reserveBytes: getReserveBytes(this.#quotaBytes),
      refuse: () => createPrefixQuotaError(this.name, this.#sizeBytes, this.#quotaBytes),
    };
  }

  /** Updates the gauges. A removed limit reports 0, because gauges cannot be unregistered. */
  report(metrics: Metrics, { isRemoved = false } = {}): void {
    const labels = { prefix: this.name };
    const size = metrics.gauge("store.prefix.size_bytes", "Size of a limited key prefix", labels);
    const quota = metrics.gauge("store.prefix.quota_bytes", "Quota of a key prefix", labels);
    size.set(isRemoved ? 0 : this.#sizeBytes);
    quota.set(isRemoved ? 0 : this.#quotaBytes);
  }
}
