import type { Clock, Logger } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { ProbeMessage, RaftCore } from "./core/index.ts";
import { DelayWindow } from "./delay-window.ts";
import { DEFAULT_RAFT_MULTIPLIER, TICK_MS } from "./limits.ts";

/** The interval between probes. A setting below the default does not shorten it. */
const ROUND_TICKS = 5;
const WINDOW_ROUNDS = 24;
const HALF_WINDOW_ROUNDS = WINDOW_ROUNDS / 2;
/**
 * These three thresholds are multiples of the probe interval. They are the delay that starts
 * probing, the mean delay at which a leader counts as slow, and the cap on one sample.
 */
const SUSPICIOUS_DELAY_ROUNDS = 1.5;
const BAD_DELAY_ROUNDS = 0.75;
const MAX_DELAY_ROUNDS = 5;
/** How many times quicker than the leader its successor must be. */
const MIN_GAIN_RATIO = 4;
/**
 * How long a new leader keeps the leadership if it is slow too. The load is then the likely cause,
 * and another transfer would not help.
 */
const PROBATION_MS = 120_000;

interface HandoverMonitorOptions {
  readonly id: NodeId;
  readonly core: Pick<
    RaftCore,
    "role" | "term" | "leader" | "configuration" | "peers" | "commitIndex"
  >;
  readonly clock: Clock;
  readonly log: Logger;
  readonly tickMs: number;
  /** Returns when the running disk write began, if there is one. */
  readonly getWriteStart: () => number | undefined;
  readonly send: (to: NodeId, message: ProbeMessage) => void;
  readonly listLowDisks: () => readonly NodeId[];
  readonly transfer: (to: NodeId) => void;
}

/**
 * Transfers leadership to a voter with a much lower commit latency. The README describes the rule.
 */
export class HandoverMonitor {
  readonly #options: HandoverMonitorOptions;
  readonly #roundMs: number;
  readonly #window: DelayWindow;
  /** The last delay that each voter reported to this leader, and the round in which it arrived. */
  readonly #reports = new Map<NodeId, { readonly delayMs: number; readonly round: number }>();
  #timer: Disposable | undefined;
  #dueAt = 0;
  #probesUntil = 0;
  #deferrals = 0;
  /** This leader does not hand over before this time, unless it has served well meanwhile. */
  #staysUntil = 0;
  /** The servers that have led since the probes began, unless this one has served well meanwhile. */
  readonly #triedLeaders = new Set<NodeId>();
  /** The last two samples of the commit index, taken every `HALF_WINDOW_ROUNDS` probe rounds. */
  #commitMarks: readonly [number, number] = [0, 0];

  constructor(options: HandoverMonitorOptions) {
    this.#options = options;
    this.#roundMs = ROUND_TICKS * Math.max(options.tickMs, DEFAULT_RAFT_MULTIPLIER * TICK_MS);
    this.#window = new DelayWindow(WINDOW_ROUNDS, MAX_DELAY_ROUNDS * this.#roundMs);
  }

  /** Starts probing if a timer, disk write or heartbeat response was unusually late. */
  observeDelay(delayMs: number): void {
    if (delayMs > SUSPICIOUS_DELAY_ROUNDS * this.#roundMs && this.#options.core.role === "leader")
      this.#keepProbing();
  }

  receive(from: NodeId, message: ProbeMessage): void {
    const { core, clock, send } = this.#options;
    const { round } = message;
    if (message.kind === "probe-ok") {
      this.#window.recordAnswer(from, round, clock.now());
      if (message.delayMs !== undefined && this.#timer !== undefined)
        this.#reports.set(from, { delayMs: message.delayMs, round: this.#window.lastNumber });
      return;
    }
    if (from === core.leader) {
      this.#keepProbing();
      this.#triedLeaders.add(from);
    }
    const isAsked = from === core.leader && this.#window.size >= HALF_WINDOW_ROUNDS;
    const delayMs = isAsked
      ? Math.round(this.#window.measure(this.#listPeers(), clock.now()))
      : undefined;
    send(from, { kind: "probe-ok", term: core.term, round, delayMs });
  }

  /** Suspends handovers until the result is disposed of, then restarts the measurement. */
  defer(): Disposable {
    this.#deferrals++;
    return {
      [Symbol.dispose]: () => {
        this.#deferrals--;
        this.#window.clear();
      },
    };
  }

  /** Must be called when the leader tells this server to take over. */
  beginProbation(): void {
    if (this.#timer === undefined) return;
    this.#staysUntil = this.#options.clock.now() + PROBATION_MS;
    this.#window.clear();
  }

  stop(): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    this.#staysUntil = 0;
    this.#window.clear();
    this.#reports.clear();
    this.#triedLeaders.clear();
  }

  #keepProbing(): void {
    const { clock } = this.#options;
    this.#probesUntil = clock.now() + WINDOW_ROUNDS * this.#roundMs;
    if (this.#timer !== undefined || this.#listPeers().length === 0) return;
    this.#dueAt = clock.now();
    this.#timer = clock.after(0, () => this.#runRound());
  }

  #listPeers(): NodeId[] {
    const { id: self, core } = this.#options;
    return core.configuration.servers.flatMap(({ id, suffrage }) =>
      suffrage === "voter" && id !== self ? id : [],
    );
  }

  #runRound(): void {
    const { core, clock, send, getWriteStart } = this.#options;
    const now = clock.now();
    if (now > this.#probesUntil) return this.stop();
    for (; this.#dueAt <= now; this.#dueAt += this.#roundMs) {
      this.#window.add(this.#dueAt, now - (getWriteStart() ?? now));
      if (this.#window.lastNumber % HALF_WINDOW_ROUNDS === 0)
        this.#commitMarks = [core.commitIndex, this.#commitMarks[0]];
    }
    this.#timer = clock.after(Math.ceil(this.#dueAt - now) + 1, () => this.#runRound());
    const peers = this.#listPeers();
    const probe = { kind: "probe", term: core.term, round: this.#window.lastNumber } as const;
    for (const id of peers) send(id, probe);
    if (core.role === "leader" && this.#window.size === WINDOW_ROUNDS) this.#judge(peers, now);
  }

  #judge(peers: readonly NodeId[], now: number): void {
    const { log, transfer } = this.#options;
    const halves = [0, HALF_WINDOW_ROUNDS].map((start) =>
      this.#window.measure(peers, now, start, start + HALF_WINDOW_ROUNDS),
    );
    const badMs = BAD_DELAY_ROUNDS * this.#roundMs;
    if (Math.max(...halves) < badMs) {
      this.#staysUntil = 0;
      this.#triedLeaders.clear();
    }
    const delayMs = Math.min(...halves);
    if (delayMs < badMs || now < this.#staysUntil || this.#deferrals > 0) return;
    const successor = this.#findSuccessor();
    if (successor === undefined || successor.delayMs * MIN_GAIN_RATIO > delayMs) return;
    log.warn("Handing over leadership, because another server responds much faster", {
      to: successor.id,
      delayMs: Math.round(delayMs),
      successorDelayMs: successor.delayMs,
    });
    // Writes are refused during a transfer, so pause before retrying one that fails.
    this.#staysUntil = now + HALF_WINDOW_ROUNDS * this.#roundMs;
    transfer(successor.id);
  }

  /** Returns the quickest untried voter that has a recent report and disk space, and is caught up. */
  #findSuccessor(): { readonly id: NodeId; readonly delayMs: number } | undefined {
    const lowDisks = this.#options.listLowDisks();
    const candidates = this.#options.core.peers.flatMap(({ id, state, matchIndex }) => {
      const report = this.#reports.get(id);
      const isCurrent = state === "replicate" && matchIndex >= this.#commitMarks[1];
      const isRecent =
        report !== undefined && this.#window.lastNumber - report.round <= HALF_WINDOW_ROUNDS;
      const isEligible = !lowDisks.includes(id) && !this.#triedLeaders.has(id);
      return isCurrent && isRecent && isEligible ? { id, delayMs: report.delayMs } : [];
    });
    return candidates.sort((a, b) => a.delayMs - b.delayMs)[0];
  }
}
