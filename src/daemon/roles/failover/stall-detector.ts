import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { IdTable } from "../../../lib/util/collections/id-table.ts";
import type { KnownServer } from "../server-list.ts";
import { type ProbeOptions, probeServer, SLOW_PROBE_MS } from "./server-probe.ts";
import { compareHealth, hasLeader, type ServerHealth } from "./server-ranking.ts";

/** A server is probed if it has not answered a call after one to two of these intervals. */
const ROUND_MS = 150;
/**
 * Blocking queries are expected to wait, so their server is probed only while its heartbeats are
 * overdue, and then at this interval. It grows with that of the heartbeats in a large fleet.
 */
const MIN_WATCH_PROBE_INTERVAL_MS = 500;
/** How often an unhealthy server is probed. During an outage, that is as often as for watches. */
const RECHECK_INTERVAL_MS = 10_000;
/** How long after the last call the agent keeps looking for the end of an outage. */
const OUTAGE_RECHECK_MS = 60_000;
/**
 * Limits the failovers in one period, because the calls themselves may be what stalls a server. At
 * the limit, calls stay on their server until the period ends or the leader changes.
 */
const MAX_MOVES_PER_PERIOD = 4;
const MOVE_PERIOD_MS = 4_000;
/**
 * Watches move only once their server has stalled for this long for each of them. That is about
 * what it costs to move them, and also what it costs a server to wake them.
 */
const PATIENCE_PER_WATCH_MS = 0.2;
/** A watch that has moved stays for this long. A silent server's connection closes sooner. */
const WATCH_STAY_MS = 10_000;

interface PendingCall {
  readonly server: KnownServer;
  readonly isBlocking: boolean;
  /** When the call was last interrupted, if it has been. */
  readonly movedAt: number | undefined;
  /** Makes the call move to the next server. It is `undefined` if the call may not move. */
  readonly interrupt: (() => void) | undefined;
}

/** A period in which a server has failed all its probes. */
interface Stall {
  readonly startedAt: number;
  /** The last reply to a call, which shows that a server is busy rather than silent. */
  repliedAt: number;
}

/**
 * Reports the servers' health to the list, and moves calls from a silent, slow or isolated server
 * to one that serves better. Only calls that can be repeated are interrupted, so suspecting a
 * healthy server fails no request.
 */
export class StallDetector {
  readonly #options: ProbeOptions;
  readonly #calls = new IdTable<{ readonly call: PendingCall; readonly round: number }>();
  readonly #watches = new IdTable<PendingCall>();
  #watchProbeIntervalMs = MIN_WATCH_PROBE_INTERVAL_MS;
  #lastId = 0;
  #round = 0;
  #calledAt = Number.NEGATIVE_INFINITY;
  #isRoundScheduled = false;
  #isReviewScheduled = false;
  #recheckedAt = Number.NEGATIVE_INFINITY;
  /** The names of the servers that are being compared with the others. */
  readonly #checked = new Set<string>();
  /** By server name. A stall ends with a good probe, or when its watches have moved. */
  readonly #stalls = new Map<string, Stall>();
  #moveTimes: readonly number[] = [];
  /** The leader that the last healthy server named. */
  #leader = "";

  constructor(options: ProbeOptions) {
    this.#options = options;
  }

  /** Tracks a call until `end` is called with the returned ID. */
  begin(call: PendingCall): number {
    this.#calledAt = this.#options.platform.clock.now();
    if (call.isBlocking) {
      this.#watches.set(++this.#lastId, call);
      this.#scheduleReview(this.#watchProbeIntervalMs);
    } else {
      this.#calls.set(++this.#lastId, { call, round: this.#round });
      this.#scheduleRound();
    }
    return this.#lastId;
  }

  end(id: number): void {
    if (!this.#calls.delete(id)) this.#watches.delete(id);
  }

  recordReply({ name }: KnownServer): void {
    const stall = this.#stalls.get(name);
    if (stall !== undefined) stall.repliedAt = this.#options.platform.clock.now();
  }

  /** Probes a server, and moves its calls if another server is in better health. */
  check(server: KnownServer): void {
    if (this.#checked.has(server.name)) return;
    this.#checked.add(server.name);
    const done = this.#failOverIfStalled(server).finally(() => this.#checked.delete(server.name));
    runInBackground(done, crashOnBug);
  }

  #scheduleRound(): void {
    if (this.#isRoundScheduled) return;
    this.#isRoundScheduled = true;
    this.#options.rpc.deadlines.add(ROUND_MS, () => {
      this.#isRoundScheduled = false;
      const { servers } = this.#options;
      for (const { call, round } of this.#calls.values())
        if (round < this.#round) this.check(call.server);
      this.#round += 1;
      if (this.#calls.size > 0) this.#scheduleRound();
      if (servers.all.some((server) => servers.getHealth(server) !== "healthy"))
        this.#scheduleReview(this.#watchProbeIntervalMs);
    });
  }

  #scheduleReview(afterMs: number): void {
    if (this.#isReviewScheduled) return;
    this.#isReviewScheduled = true;
    this.#options.rpc.deadlines.add(afterMs, () => {
      this.#isReviewScheduled = false;
      this.#review();
    });
  }

  /**
   * Observes the servers from which no prompt reply is due: those of watches, and unhealthy ones.
   */
  #review(): void {
    const { servers, platform } = this.#options;
    const now = platform.clock.now();
    const watched = new Map(this.#watches.values().map(({ server }) => [server.address, server]));
    const delaysMs = [...watched.values()].map((server) => this.#checkHeartbeats(server));
    this.#recheckUnhealthy();
    const awaitsRecovery = servers.isOutage && now - this.#calledAt < OUTAGE_RECHECK_MS;
    if (awaitsRecovery) delaysMs.push(this.#watchProbeIntervalMs);
    if (delaysMs.length > 0) this.#scheduleReview(Math.min(...delaysMs));
  }

  /** Probes a server unless its heartbeats vouch for it. Returns the delay until the next check. */
  #checkHeartbeats(server: KnownServer): number {
    const { rpc, servers, datacenter } = this.#options;
    const heartbeats = rpc.findHeartbeats(server.address, datacenter);
    heartbeats?.follow(() => this.check(server));
    if (heartbeats !== undefined)
      this.#watchProbeIntervalMs = Math.max(MIN_WATCH_PROBE_INTERVAL_MS, heartbeats.intervalMs);
    const remainingMs = heartbeats?.remainingMs ?? 0;
    // A stalled or unhealthy server is probed even if its heartbeats arrive on time.
    const isSuspect = this.#stalls.has(server.name) || servers.getHealth(server) !== "healthy";
    if (remainingMs > 0 && !isSuspect) return remainingMs;
    this.check(server);
    return this.#watchProbeIntervalMs;
  }

  /** Probes the servers that get no calls because of their health, so that they can recover. */
  #recheckUnhealthy(): void {
    const { servers, platform } = this.#options;
    const now = platform.clock.now();
    if (!servers.isOutage && now - this.#recheckedAt < RECHECK_INTERVAL_MS) return;
    for (const server of servers.all) {
      if (servers.getHealth(server) === "healthy") continue;
      this.#recheckedAt = now;
      const recorded = this.#probe(server).then((health) => servers.record(server, { health }));
      runInBackground(recorded, crashOnBug);
    }
  }

  async #failOverIfStalled(server: KnownServer): Promise<void> {
    const { servers, platform } = this.#options;
    const startedAt = platform.clock.now();
    const stall = this.#stalls.get(server.name) ?? { startedAt, repliedAt: startedAt };
    this.#stalls.set(server.name, stall);
    const own = await this.#probeFirst(server);
    const candidates = hasLeader(own.health) ? [] : servers.all;
    const others = candidates
      .filter(({ name }) => name !== server.name)
      .map((other) => this.#startProbe(other));
    if (!hasLeader(own.health)) await this.#waitForBest(own, others);
    // A late answer is good enough if no other server was quicker, as when all are far away.
    if (hasLeader(own.health)) return servers.record(server, { health: "healthy" });
    // The results are recorded together, so that the calls do not move to an untested server.
    for (const probe of [own, ...others]) this.#recordNowAndWhenDone(probe);
    if (!others.some(({ health }) => compareHealth(health, own.health) < 0))
      return this.#waitAtMost(ROUND_MS);
    servers.recordFailure(server);
    this.#moveCalls(server);
    this.#moveWatches(server, own.health === "silent" ? stall.repliedAt : stall.startedAt);
  }

  /** Gives a server its head start, and a second one if this agent was too busy to read an answer. */
  async #probeFirst(server: KnownServer): Promise<Probe> {
    const { clock } = this.#options.platform;
    const startedAt = clock.now();
    const first = this.#startProbe(server);
    await this.#waitAtMost(SLOW_PROBE_MS, first.done);
    if (hasLeader(first.health) || clock.now() - startedAt < SLOW_PROBE_MS + ROUND_MS) return first;
    const second = this.#startProbe(server);
    await this.#waitAtMost(SLOW_PROBE_MS, second.done);
    return second;
  }

  /** Waits for an answer that decides the comparison, or until all probes have ended. */
  async #waitForBest(own: Probe, others: readonly Probe[]): Promise<void> {
    const all = [own, ...others];
    await waitUntil(
      all,
      () => hasLeader(own.health) || others.some(({ health }) => health !== "silent"),
    );
    const foundLeader = waitUntil(all, () => all.some(({ health }) => hasLeader(health)));
    await this.#waitAtMost(ROUND_MS, foundLeader);
  }

  #recordNowAndWhenDone(probe: Probe): void {
    const record = (): void => this.#options.servers.record(probe.server, { health: probe.health });
    record();
    runInBackground(probe.done.then(record), crashOnBug);
  }

  /** Interrupts the calls that should have been answered by now. */
  #moveCalls(server: KnownServer): void {
    const now = this.#options.platform.clock.now();
    const calls = listMovable(
      this.#calls.values().map(({ call }) => call),
      server,
    );
    this.#moveTimes = this.#moveTimes.filter((at) => now - at < MOVE_PERIOD_MS);
    if (calls.length === 0 || this.#moveTimes.length >= MAX_MOVES_PER_PERIOD) return;
    this.#moveTimes = [...this.#moveTimes, now];
    for (const { interrupt } of calls) interrupt?.();
  }

  /** Interrupts a server's watches, if its stall has lasted long enough for their number. */
  #moveWatches(server: KnownServer, stalledSince: number): void {
    const now = this.#options.platform.clock.now();
    const watches = listMovable(this.#watches.values(), server).filter(
      ({ movedAt }) => movedAt === undefined || now - movedAt >= WATCH_STAY_MS,
    );
    if (now - stalledSince < PATIENCE_PER_WATCH_MS * watches.length) return;
    this.#stalls.delete(server.name);
    for (const { interrupt } of watches) interrupt?.();
  }

  #startProbe(server: KnownServer): Probe {
    const probe: Probe = {
      server,
      health: "silent",
      done: this.#probe(server).then((health) => {
        probe.health = health;
      }),
    };
    return probe;
  }

  async #probe(server: KnownServer): Promise<ServerHealth> {
    const { health, leader } = await probeServer(this.#options, server);
    if (leader === undefined) return health;
    this.#stalls.delete(server.name);
    if (leader !== this.#leader) this.#moveTimes = [];
    this.#leader = leader;
    return health;
  }

  #waitAtMost(ms: number, event?: Promise<void>): Promise<void> {
    const { deadlines } = this.#options.rpc;
    return new Promise((resolve, reject) => {
      const deadline = deadlines.add(ms, resolve);
      event?.then(() => resolve(deadlines.cancel(deadline)), reject);
    });
  }
}

function listMovable(calls: readonly PendingCall[], { name }: KnownServer): PendingCall[] {
  return calls.filter(({ server, interrupt }) => server.name === name && interrupt !== undefined);
}

/** A probe that may still be running. Its server counts as silent until it answers. */
interface Probe {
  readonly server: KnownServer;
  health: ServerHealth;
  readonly done: Promise<void>;
}

/** Resolves when a probe's result makes the condition true, or when all probes have ended. */
function waitUntil(probes: readonly Probe[], condition: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    const checks = probes.map(({ done }) => done.then(() => (condition() ? resolve() : undefined)));
    Promise.all(checks).then(() => resolve(), reject);
  });
}
