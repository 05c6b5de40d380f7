import type { RpcTransport } from "../../cluster/rpc/index.ts";
import { type RateLimit, TokenBucket } from "../../lib/util/async/token-bucket.ts";
import type { RpcBackend } from "../../model/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { NodePlatform } from "./options.ts";
import { RateLimitedBackend } from "./rate-limit.ts";

/** Holds a node's current configuration and applies its reloadable settings. */
export class ReloadableSettings {
  #config: RuntimeConfig;
  readonly #bucket: TokenBucket;
  readonly #rpc: RpcTransport;
  readonly #platform: NodePlatform;

  constructor(config: RuntimeConfig, platform: NodePlatform, rpc: RpcTransport) {
    this.#config = config;
    this.#platform = platform;
    this.#rpc = rpc;
    this.#bucket = new TokenBucket(getRpcRate(config), platform.clock);
  }

  get config(): RuntimeConfig {
    return this.#config;
  }

  /**
   * Wraps a backend to enforce `limits.rpc_rate`. The agent's own requests and those of its API
   * clients count toward the same limit.
   */
  withRateLimit(backend: RpcBackend): RpcBackend {
    return new RateLimitedBackend(backend, this.#bucket, this.#platform.metrics);
  }

  /** Applies the reloadable settings. The listeners' settings are applied separately. */
  change(fresh: RuntimeConfig): void {
    const { log, telemetry, limits, nodeMeta, dataKeyFile, agent } = fresh;
    this.#platform.setLogLevel?.(log.level);
    this.#platform.setMetricRules?.({
      passByDefault: telemetry.filterDefault,
      rules: telemetry.prefixFilter,
    });
    this.#bucket.setRate(getRpcRate(fresh));
    this.#rpc.limitConnections(limits.rpcMaxConnsPerClient);
    const now = this.#config;
    this.#config = {
      ...now,
      nodeMeta,
      dataKeyFile,
      requestLimits: fresh.requestLimits,
      log: { ...now.log, level: log.level },
      telemetry: {
        ...now.telemetry,
        filterDefault: telemetry.filterDefault,
        prefixFilter: telemetry.prefixFilter,
      },
      limits: {
        ...now.limits,
        storeQuotaBytes: limits.storeQuotaBytes,
        kvPrefixQuotaBytes: limits.kvPrefixQuotaBytes,
        rpcRate: limits.rpcRate,
        rpcMaxBurst: limits.rpcMaxBurst,
        rpcMaxConnsPerClient: limits.rpcMaxConnsPerClient,
        httpMaxConnsPerClient: limits.httpMaxConnsPerClient,
        httpMaxRequestsPerClient: limits.httpMaxRequestsPerClient,
        httpMaxBytesPerClient: limits.httpMaxBytesPerClient,
      },
      dns: {
        ...fresh.dns,
        listen: now.dns.listen,
        domain: now.dns.domain,
        altDomain: now.dns.altDomain,
      },
      agent: { ...now.agent, discardCheckOutput: agent.discardCheckOutput },
      services: fresh.services,
      checks: fresh.checks,
      watches: fresh.watches,
    };
  }
}

function getRpcRate({ limits: { rpcRate, rpcMaxBurst } }: RuntimeConfig): RateLimit {
  return { perSecond: rpcRate < 0 ? Number.POSITIVE_INFINITY : rpcRate, burst: rpcMaxBurst };
}
