import {
  type Clock,
  ConnectError,
  describeDialError,
  getSystemErrorCode,
  type Logger,
  type Network,
  type RandomSource,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { parseUnmappedIp } from "../../lib/util/net/ip.ts";
import type { GossipAddress, PushPullMessage } from "./core/index.ts";
import type { GossipDriver } from "./driver.ts";
import { formatGossipAddress, toGossipAddress } from "./ip.ts";
import { JOIN_CONCURRENCY, MAX_CONCURRENT_PUSH_PULLS } from "./limits.ts";
import type { GossipMetrics } from "./metrics.ts";
import type { GossipRateLimitedLog } from "./rate-limited-log.ts";
import type { SerfSnapshotState } from "./snapshot.ts";
import type { GossipTransport } from "./transport.ts";
import type { JoinFailure, JoinResult } from "./types.ts";
import { WireError } from "./wire/error.ts";
import { decodeSerfMessage, encodeSerfMessage } from "./wire/serf.ts";

interface PushPullDeps {
  readonly engine: GossipDriver;
  readonly transport: () => GossipTransport;
  readonly clock: Clock;
  readonly network: Network;
  readonly metrics: GossipMetrics;
  readonly log: GossipRateLimitedLog;
  readonly streamTimeoutMs: number;
  /** Returns the port for addresses that specify none. */
  readonly defaultPort: () => number;
}

/** Performs push/pull state exchanges, for joining and for anti-entropy. */
export class PushPullManager {
  readonly #deps: PushPullDeps;
  #inFlight = 0;

  constructor(deps: PushPullDeps) {
    this.#deps = deps;
  }

  /**
   * Joins the pool by contacting every address. The join succeeds if at least one address responds.
   * Failures are returned in the result, so the promise never rejects.
   */
  async join(addresses: readonly string[]): Promise<JoinResult> {
    const errors: JoinFailure[] = [];
    let joined = 0;
    const joinOne = async (address: string): Promise<void> => {
      try {
        for (const target of await this.#targets(address)) {
          await this.exchange(target, { join: true, ignoreOld: true }).then(
            () => void joined++,
            (error: unknown) =>
              void errors.push({
                address,
                message: formatJoinError(error, target),
                resolved: true,
              }),
          );
        }
      } catch (error) {
        errors.push({ address, message: formatLookupError(error, address), resolved: false });
      }
    };
    for (let at = 0; at < addresses.length; at += JOIN_CONCURRENCY)
      await Promise.all(addresses.slice(at, at + JOIN_CONCURRENCY).map(joinOne));
    return { joined, errors };
  }

  /**
   * Performs one push/pull. Rejects if the peer does not respond or its member list is rejected.
   */
  async exchange(
    to: GossipAddress,
    options: { readonly join: boolean; readonly ignoreOld: boolean },
  ): Promise<void> {
    const { transport, clock, metrics, streamTimeoutMs } = this.#deps;
    if (this.#inFlight >= MAX_CONCURRENT_PUSH_PULLS)
      throw new KvorumError(
        "too-many-requests",
        `${MAX_CONCURRENT_PUSH_PULLS} push/pulls are already running`,
      );
    const began = clock.now();
    this.#inFlight++;
    try {
      const response = await transport().request(
        to,
        this.localState(options.join),
        streamTimeoutMs,
      );
      if (response.kind !== "push-pull")
        throw new KvorumError(
          "unavailable",
          `Unexpected "${response.kind}" response to a push/pull`,
        );
      const rejection = this.merge(response, options.join, options.ignoreOld);
      if (rejection !== undefined) throw new KvorumError("conflict", rejection);
      metrics.pushPull.observe(clock.now() - began);
    } finally {
      this.#inFlight--;
    }
  }

  localState(join: boolean): PushPullMessage {
    const { gossip, serf } = this.#deps.engine;
    return {
      kind: "push-pull",
      join,
      nodes: gossip.localState(),
      userState: encodeSerfMessage(serf.localState()),
    };
  }

  /** Merges a peer's state. Returns the reason for rejecting it, or `undefined` on success. */
  merge(message: PushPullMessage, join: boolean, ignoreOld: boolean): string | undefined {
    const { engine, metrics, log } = this.#deps;
    const effects = engine.step({ kind: "merge", join, nodes: message.nodes });
    const rejection = effects.find((effect) => effect.kind === "merge-refused");
    if (rejection !== undefined)
      return `Member "${rejection.name}" is refused: ${rejection.reason}`;
    if (message.userState.length === 0) return undefined;
    try {
      const state = decodeSerfMessage(message.userState);
      if (state.kind === "state") engine.serfStep({ kind: "merge", state, ignoreOld });
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      metrics.badMessages.add(1);
      log.warn("serf", "Failed to decode the Serf state in a push/pull", { error: error.message });
    }
    return undefined;
  }

  async #targets(text: string): Promise<readonly GossipAddress[]> {
    const { network, defaultPort } = this.#deps;
    const { host, port } = splitJoinAddress(text, defaultPort());
    const ips = parseUnmappedIp(host) === undefined ? await network.resolve(host) : [host];
    return ips
      .filter((ip) => parseUnmappedIp(ip) !== undefined)
      .map((ip) => toGossipAddress(ip, port));
  }
}

/** Formats a join failure. Connection errors match Go's messages, as in Consul. */
function formatJoinError(error: unknown, to: GossipAddress): string {
  if (!(error instanceof ConnectError)) return getErrorMessage(error);
  return getSystemErrorCode(error.cause) === ""
    ? `dial tcp ${formatGossipAddress(to)}: i/o timeout`
    : describeDialError(error, formatGossipAddress(to));
}

/** Formats a name resolution failure. Unknown hosts match Go's message, as in Consul. */
function formatLookupError(error: unknown, address: string): string {
  const cause = error instanceof Error ? error.cause : undefined;
  const unknown =
    address.trim() === "" ||
    getSystemErrorCode(cause) === "ENOTFOUND" ||
    getSystemErrorCode(cause) === "EAI_AGAIN";
  const host = address.slice(address.lastIndexOf("/") + 1).replace(/:\d+$/, "");
  return unknown ? `lookup ${host}: no such host` : getErrorMessage(error);
}

/**
 * Parses `ip`, `ip:port`, `host`, `host:port` or `[v6]:port`, with an optional `name/` prefix.
 * Throws an error with code `bad-request`.
 */
export function splitJoinAddress(
  text: string,
  defaultPort: number,
): { readonly host: string; readonly port: number } {
  const address = text.slice(text.lastIndexOf("/") + 1);
  if (parseUnmappedIp(address) !== undefined) return { host: address, port: defaultPort };
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d{1,5}))?$/.exec(address);
  const host = match?.[1] ?? match?.[2];
  const port = match?.[3] === undefined ? defaultPort : Number(match[3]);
  if (host === undefined || port < 1 || port > 65_535)
    throw new KvorumError("bad-request", `Cannot join "${text}": it is not an address`);
  return { host, port };
}

interface RejoinDeps {
  readonly self: string;
  readonly pushPulls: PushPullManager;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly log: Logger;
  readonly retryIntervalMs: number;
  readonly isAlone: () => boolean;
}

/**
 * Rejoins the pool by contacting the members saved in the snapshot, starting with those that were
 * alive. Retries until a member responds or this node learns of another live member.
 */
export async function rejoinGossipPool(
  saved: Pick<SerfSnapshotState, "alive" | "failed">,
  deps: RejoinDeps,
  signal: AbortSignal,
): Promise<void> {
  const { pushPulls, random, log, self } = deps;
  const [alive = [], failed = []] = [saved.alive, saved.failed].map((map) =>
    [...map].filter(([name]) => name !== self),
  );
  const members = alive.length + failed.length;
  const candidates: (readonly [name: string, address: string])[] = [];
  let aliveRemaining = 0;
  while (members > 0 && !signal.aborted && deps.isAlone()) {
    if (candidates.length === 0) {
      candidates.push(...alive, ...failed);
      aliveRemaining = alive.length;
    }
    const [name, address] = candidates.splice(
      random.int(aliveRemaining > 0 ? aliveRemaining-- : candidates.length),
      1,
    )[0] ?? ["", ""];
    try {
      const colon = address.lastIndexOf(":");
      const ip = address.slice(0, colon).replace(/^\[|\]$/g, "");
      const to = toGossipAddress(ip, Number(address.slice(colon + 1)));
      await pushPulls.exchange(to, { join: true, ignoreOld: false });
      return log.info("Rejoined the pool", { by: name, address });
    } catch (error) {
      log.debug("Failed to rejoin through a previously known member", { name, address, error });
    }
    if (candidates.length > 0) continue;
    log.warn("No known member responded; retrying", { members });
    await sleepUnlessAborted(deps.clock, deps.retryIntervalMs, signal);
  }
}
