import type { Logger } from "../../lib/platform/index.ts";
import { ALARM_HYSTERESIS_RATIO, NEARLY_FULL_RATIO } from "./limits.ts";
import { describeQuotaUsage, type QuotaUsage } from "./messages.ts";

export type QuotaLevel = "ok" | "nearly-full" | "full";

/** Tracks how full the store is, and logs each change of level. */
export class QuotaAlarm {
  readonly #logger: Logger;
  #level: QuotaLevel = "ok";
  /** The size at which a write was last refused, until the store has shrunk below it. */
  #refusedAtBytes = Number.POSITIVE_INFINITY;
  #quotaBytes = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get level(): QuotaLevel {
    return this.#level;
  }

  /**
   * Updates the level. A refused write makes a nearly full store full, because the size itself
   * stops just short of the quota.
   */
  update(usage: QuotaUsage, wasRefused = false): void {
    const { sizeBytes, quotaBytes } = usage;
    const marginBytes = quotaBytes * ALARM_HYSTERESIS_RATIO;
    if (quotaBytes !== this.#quotaBytes || sizeBytes < this.#refusedAtBytes - marginBytes)
      this.#refusedAtBytes = Number.POSITIVE_INFINITY;
    this.#quotaBytes = quotaBytes;
    const nearlyFullBytes =
      quotaBytes * NEARLY_FULL_RATIO - (this.#level === "ok" ? 0 : marginBytes);
    const isNearlyFull = sizeBytes >= nearlyFullBytes;
    if (sizeBytes >= quotaBytes || (wasRefused && isNearlyFull))
      this.#refusedAtBytes = Math.min(sizeBytes, quotaBytes);
    const isFull = this.#refusedAtBytes !== Number.POSITIVE_INFINITY;
    const level = isFull ? "full" : isNearlyFull ? "nearly-full" : "ok";
    if (level !== this.#level) this.#log(level, usage);
    this.#level = level;
  }

  #log(level: QuotaLevel, usage: QuotaUsage): void {
    const fields = { size: usage.sizeBytes, quota: usage.quotaBytes };
    if (level === "full")
      this.#logger.warn(
        `Store quota reached; refusing writes that add data: the ${describeQuotaUsage(usage)}`,
      );
    else if (this.#level === "full") this.#logger.info("Store quota alarm cleared", fields);
    else if (level === "ok") this.#logger.info("Store is no longer near its quota", fields);
    else this.#logger.warn(`Store is nearing its quota: the ${describeQuotaUsage(usage)}`);
  }
}
