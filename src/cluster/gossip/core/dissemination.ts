import { MAX_COMPOUND_PARTS, PART_OVERHEAD_BYTES } from "./limits.ts";
import { isSameAddress, type MemberRow } from "./members.ts";
import type { GossipCoreState } from "./state.ts";
import type { GossipAddress } from "./types.ts";

/** First memberlist protocol version that supports datagram checksums. */
const CRC_VERSION = 5;
/** Overhead of a compound message, without its parts. */
const COMPOUND_BYTES = 2;
/** Gossip interval while this node is leaving. */
const LEAVING_INTERVAL_MS = 50;

/**
 * Disseminates broadcasts by gossiping to a few random members each interval and by piggybacking on
 * probes (SWIM §4.1).
 */
export class BroadcastDisseminator {
  readonly #shared: GossipCoreState;
  #gossipAtMs: number;
  #intervalMs: number;

  constructor(shared: GossipCoreState) {
    this.#shared = shared;
    this.#intervalMs = shared.options.timing.gossipIntervalMs;
    this.#gossipAtMs =
      shared.nowMs + 1 + shared.options.random(shared.options.timing.gossipIntervalMs);
  }

  get dueMs(): number {
    return this.#gossipAtMs;
  }

  /** Shortens the gossip interval so that a leave propagates quickly. */
  accelerate(): void {
    this.#intervalMs = Math.min(this.#intervalMs, LEAVING_INTERVAL_MS);
    this.#gossipAtMs = Math.min(this.#gossipAtMs, this.#shared.nowMs + this.#intervalMs);
  }

  tick(): void {
    const { nowMs, options, members, self } = this.#shared;
    if (nowMs < this.#gossipAtMs) return;
    this.#gossipAtMs = nowMs + this.#intervalMs;
    const isTarget = (row: MemberRow): boolean =>
      row !== self &&
      (row.state === "alive" ||
        row.state === "suspect" ||
        (row.state === "dead" && nowMs - row.sinceMs <= options.timing.gossipToTheDeadMs));
    for (const row of members.sample(options.timing.gossipNodes, isTarget)) {
      const messages = this.#broadcasts(options.timing.datagramBytes - COMPOUND_BYTES);
      if (messages.length === 0) return;
      this.#shared.effects.push({
        kind: "send",
        to: { ip: row.ip, port: row.port },
        messages,
        crc: (row.versions?.[1] ?? 0) >= CRC_VERSION,
      });
    }
  }

  /**
   * Sends messages to an address. Queued broadcasts are piggybacked only if `name` is a known
   * member at that address, so that spoofed pings cannot use up the broadcasts' retransmissions.
   */
  send(
    to: GossipAddress,
    messages: readonly Uint8Array[],
    options: { readonly name: string; readonly crc?: boolean },
  ): void {
    const known = this.#shared.members.get(options.name);
    const crc = options.crc ?? false;
    if (known === undefined || !isSameAddress(known, to))
      return void this.#shared.effects.push({ kind: "send", to, messages, crc });
    const used = messages.reduce(
      (sum, message) => sum + message.length + PART_OVERHEAD_BYTES,
      COMPOUND_BYTES,
    );
    const piggybacked = this.#broadcasts(this.#shared.options.timing.datagramBytes - used);
    this.#shared.effects.push({ kind: "send", to, messages: [...messages, ...piggybacked], crc });
  }

  #broadcasts(limitBytes: number): readonly Uint8Array[] {
    const { queue, options } = this.#shared;
    const availableBytes = limitBytes - options.reservedBytes();
    const own = queue.take(availableBytes);
    const left =
      availableBytes - own.reduce((sum, message) => sum + message.length + PART_OVERHEAD_BYTES, 0);
    return [...own, ...options.moreBroadcasts(left)].slice(0, MAX_COMPOUND_PARTS - 2);
  }
}
