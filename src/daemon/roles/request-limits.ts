import type { Counter, Logger, Platform } from "../../lib/platform/index.ts";
import { type RateLimit, TokenBucket } from "../../lib/util/async/token-bucket.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { type MethodName, RPC_METHODS } from "../../model/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { REQUEST_LIMIT_BURST_SECONDS, REQUEST_LIMIT_LOG_INTERVAL_MS } from "./limits.ts";

type RequestLimits = RuntimeConfig["requestLimits"];

/** Applies `limits.request_limits` to the requests that a server receives from all agents. */
export class RequestLimiter {
  readonly #platform: Pick<Platform, "clock">;
  readonly #logger: Logger;
  readonly #exceeded: Counter;
  #mode = "disabled";
  #buckets: { readonly read: TokenBucket; readonly write: TokenBucket } | undefined;
  #nextLogAt = 0;

  constructor(limits: RequestLimits, platform: Pick<Platform, "clock" | "log" | "metrics">) {
    this.#platform = platform;
    this.#logger = platform.log.logger.named("server");
    this.#exceeded = platform.metrics.counter(
      "rpc.rate_limit.exceeded",
      "Requests above the rates of limits.request_limits",
    );
    this.configure(limits);
  }

  configure({ mode, readRate, writeRate }: RequestLimits): void {
    const { clock } = this.#platform;
    this.#mode = mode;
    this.#buckets =
      mode === "permissive" || mode === "enforcing"
        ? {
            read: new TokenBucket(toRate(readRate), clock),
            write: new TokenBucket(toRate(writeRate), clock),
          }
        : undefined;
  }

  /** Counts a request, and returns the error with which to reject it, if any. */
  admit(method: MethodName): KvorumError | undefined {
    if (this.#buckets === undefined || RPC_METHODS[method].rateLimits !== "all") return undefined;
    const kind = RPC_METHODS[method].isReadOnly ? "read" : "write";
    if (this.#buckets[kind].take()) return undefined;
    this.#exceeded.add(1);
    const now = this.#platform.clock.now();
    if (now >= this.#nextLogAt) {
      this.#nextLogAt = now + REQUEST_LIMIT_LOG_INTERVAL_MS;
      this.#logger.warn("Request rate limit exceeded", {
        kind,
        method,
        mode: this.#mode,
        see: "kvorum operator load",
      });
    }
    return this.#mode === "enforcing"
      ? new KvorumError("rate-limited", `rate limit exceeded (limits.request_limits.${kind}_rate)`)
      : undefined;
  }
}

function toRate(perSecond: number): RateLimit {
  if (perSecond < 0) return { perSecond: Number.POSITIVE_INFINITY, burst: 1 };
  return { perSecond, burst: Math.ceil(perSecond * REQUEST_LIMIT_BURST_SECONDS) };
}
