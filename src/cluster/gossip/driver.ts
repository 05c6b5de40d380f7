import type { Clock } from "../../lib/platform/index.ts";
import {
  GossipCore,
  type GossipEffect,
  type GossipEvent,
  type GossipOptions,
  SerfCore,
  type SerfEffect,
  type SerfEvent,
  type SerfOptions,
} from "./core/index.ts";

/**
 * Maximum event-loop ticks spent draining datagrams after a stall, at about 32 datagrams per tick.
 */
const MAX_UDP_BACKLOG_DRAIN_TICKS = 64;
/**
 * Thresholds for detecting an event-loop stall. A late timer counts as a stall if the delay exceeds
 * both `MIN_EVENT_LOOP_STALL_MS` and `STALL_TO_PROBE_TIMEOUT_RATIO` of the probe timeout. Shorter
 * delays cannot cause false suspicions.
 */
const MIN_EVENT_LOOP_STALL_MS = 50;
const STALL_TO_PROBE_TIMEOUT_RATIO = 0.25;

export interface GossipDriverHooks {
  /**
   * Performs an action that the gossip state machine requested. The driver has already notified
   * Serf of any membership change.
   */
  gossip(effect: GossipEffect): void;
  serf(effect: SerfEffect): void;
  stalled(ms: number): void;
  /** Called after each tick with its duration. */
  ticked(ms: number): void;
}

/**
 * Drives the gossip and Serf cores: feeds them events, dispatches their effects, schedules their
 * timers and detects event-loop stalls.
 */
export class GossipDriver implements Disposable {
  readonly gossip: GossipCore;
  readonly serf: SerfCore;
  readonly #clock: Clock;
  readonly #hooks: GossipDriverHooks;
  readonly #stallMs: number;
  #timer: Disposable | undefined;
  #wakeAtMs = Number.POSITIVE_INFINITY;
  /**
   * True while the driver reads the datagrams that queued up during an event-loop stall. No ticks
   * run during that time.
   */
  #draining = false;
  /** True if the last turn of a drain was slow, and no timer has been on time since. */
  #isSlow = false;
  #arrived = 0;
  #closed = false;

  constructor(options: {
    readonly gossip: Omit<GossipOptions, "moreBroadcasts">;
    readonly serf: Omit<SerfOptions, "poolSize">;
    readonly clock: Clock;
    readonly hooks: GossipDriverHooks;
  }) {
    const now = options.clock.now();
    this.#clock = options.clock;
    this.#hooks = options.hooks;
    this.#stallMs = Math.max(
      MIN_EVENT_LOOP_STALL_MS,
      options.gossip.timing.probeTimeoutMs * STALL_TO_PROBE_TIMEOUT_RATIO,
    );
    this.gossip = new GossipCore(
      { ...options.gossip, moreBroadcasts: (limitBytes) => this.serf.broadcasts(limitBytes) },
      now,
    );
    this.serf = new SerfCore({ ...options.serf, poolSize: () => this.gossip.size }, now);
  }

  /** Starts the engine with this node as the only member. */
  start(): void {
    const self = this.gossip.members()[0];
    if (self !== undefined) this.serfStep({ kind: "member", change: "join", member: self });
  }

  step(event: GossipEvent): readonly GossipEffect[] {
    if (this.#closed) return [];
    const now = this.#clock.now();
    this.#detectStall(now);
    if (event.kind === "datagram") this.#arrived++;
    const effects = this.gossip.step(event, now);
    this.#perform(effects);
    this.#arm();
    return effects;
  }

  serfStep(event: SerfEvent): void {
    if (this.#closed) return;
    for (const effect of this.serf.step(event, this.#clock.now())) {
      if (effect.kind === "forget") this.#perform(this.gossip.step(effect, this.#clock.now()));
      this.#hooks.serf(effect);
    }
    this.#arm();
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #perform(effects: readonly GossipEffect[]): void {
    for (const effect of effects) {
      if (effect.kind === "member") this.serfStep(effect);
      this.#hooks.gossip(effect);
    }
  }

  #arm(): void {
    if (this.#closed || this.#draining) return;
    const { intents, queries, events } = this.serf.queued;
    const gossipDue = intents + queries + events > 0 ? this.gossip.dueMs : this.gossip.quietDueMs;
    // The due time may be in the past if idle gossip rounds were skipped. Clamp it to the current
    // time, because a late timer would be mistaken for an event-loop stall.
    const now = this.#clock.now();
    const due = Math.max(now, Math.min(gossipDue, this.serf.dueMs));
    // Also postpone the timer, so that an acknowledged probe's timeout causes no wakeup.
    // An overdue timer stays, because its delay is the measure of a stall.
    if (due === this.#wakeAtMs || now >= this.#wakeAtMs) return;
    this.#timer?.[Symbol.dispose]();
    this.#wakeAtMs = due;
    this.#timer = this.#clock.after(Math.max(1, Math.ceil(due - now)), () => this.#wake());
  }

  #wake(): void {
    if (this.#closed) return;
    this.#detectStall(this.#clock.now());
    if (this.#draining) return;
    this.#isSlow = false;
    this.#tick();
  }

  #tick(): void {
    const began = this.#clock.now();
    // Measure lateness from the start of the tick. Otherwise a stall during the tick would go
    // unnoticed, and the probe that the tick has just sent would time out.
    this.#wakeAtMs = began;
    this.#perform(this.gossip.step({ kind: "tick" }, began));
    this.serfStep({ kind: "tick" });
    this.#hooks.ticked(this.#clock.now() - began);
    this.#detectStall(this.#clock.now());
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
    this.#arm();
  }

  /**
   * Detects a stall and, if there was one, drains pending datagrams before any timeout can fire.
   */
  #detectStall(now: number): void {
    const lateMs = now - this.#wakeAtMs;
    if (this.#draining || lateMs < this.#stallMs) return;
    this.#draining = true;
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
    this.#timer?.[Symbol.dispose]();
    this.#reportStall(lateMs, now);
    this.#drainSockets(0);
  }

  #reportStall(ms: number, now: number): void {
    this.#hooks.stalled(ms);
    this.#perform(this.gossip.step({ kind: "stalled", ms }, now));
  }

  #drainSockets(ticks: number): void {
    const before = this.#arrived;
    const began = this.#clock.now();
    this.#clock.soon(() => {
      if (this.#closed) return;
      const now = this.#clock.now();
      // No timer is armed during a drain, so only this check can detect a second stall. A series of
      // slow turns is overload, and extending the probes for each would keep them from ever ending.
      const wasSlow = this.#isSlow;
      this.#isSlow = now - began >= this.#stallMs;
      if (this.#isSlow && !wasSlow) this.#reportStall(now - began, now);
      if (this.#arrived !== before && ticks < MAX_UDP_BACKLOG_DRAIN_TICKS)
        return this.#drainSockets(ticks + 1);
      this.#draining = false;
      this.#tick();
    });
  }
}
