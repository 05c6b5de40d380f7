import type { MembershipMessageHandler } from "./membership-handler.ts";
import type { Prober } from "./probe.ts";
import type { GossipCoreState } from "./state.ts";
import type { SuspicionTimer } from "./suspicion.ts";
import type { ProbeTarget } from "./types.ts";

interface FinalProbe {
  deadlineMs: number;
  readonly finish: (isReachable: boolean) => void;
}

/**
 * Decides whether a member has failed, by pinging it directly and through relays at the same time.
 * Each suspicion that is not refuted ends with such a probe, which takes one probe timeout.
 */
export class FinalProber {
  readonly #shared: GossipCoreState;
  readonly #rules: MembershipMessageHandler;
  readonly #prober: Prober;
  /** The running probes by sequence number. */
  readonly #probes = new Map<number, FinalProbe>();
  readonly #probed = new WeakSet<SuspicionTimer>();

  constructor(shared: GossipCoreState, rules: MembershipMessageHandler, prober: Prober) {
    this.#shared = shared;
    this.#rules = rules;
    this.#prober = prober;
  }

  get dueMs(): number {
    let due = Number.POSITIVE_INFINITY;
    for (const { deadlineMs } of this.#probes.values()) due = Math.min(due, deadlineMs);
    for (const { suspicion } of this.#shared.members.suspects)
      if (suspicion !== undefined) due = Math.min(due, this.#getStartMs(suspicion));
    return due;
  }

  get isProbing(): boolean {
    return this.#probes.size > 0;
  }

  tick(): void {
    const { members, nowMs } = this.#shared;
    for (const [seqNo, { deadlineMs }] of this.#probes)
      if (deadlineMs <= nowMs) this.#finish(seqNo, false);
    for (const row of members.suspects) {
      const { suspicion } = row;
      if (suspicion === undefined || this.#getStartMs(suspicion) > nowMs) continue;
      this.#probed.add(suspicion);
      this.#start(row, (isReachable) => {
        // The member may have refuted the suspicion or left in the meantime.
        if (row.suspicion !== suspicion) return;
        if (isReachable) members.setState(row, "alive", { nowMs: this.#shared.nowMs });
        else this.#rules.declareDead(row.name);
      });
    }
  }

  /**
   * Probes a member for the caller, and emits `probed`. Only these probes also use TCP, because a
   * suspect would otherwise get a connection from every member at once.
   */
  request(target: ProbeTarget): void {
    const probe = this.#start(target, (isReachable) => {
      this.#shared.effects.push({ kind: "probed", target, isReachable });
    });
    this.#prober.sendStreamPing(target, probe);
  }

  ack(seqNo: number): void {
    this.#finish(seqNo, true);
  }

  postpone(ms: number): void {
    for (const probe of this.#probes.values()) probe.deadlineMs += ms;
  }

  /** Returns when to probe a suspect, so that the probe does not lengthen the suspicion. */
  #getStartMs(suspicion: SuspicionTimer): number {
    const { nowMs, options } = this.#shared;
    if (this.#probed.has(suspicion)) return Number.POSITIVE_INFINITY;
    return suspicion.isReportedDead ? nowMs : suspicion.deadlineMs - options.timing.probeTimeoutMs;
  }

  #start(target: ProbeTarget, finish: FinalProbe["finish"]): { seqNo: number; deadlineMs: number } {
    const { nowMs, options } = this.#shared;
    const seqNo = this.#prober.nextSeqNo();
    const deadlineMs = nowMs + options.timing.probeTimeoutMs;
    this.#probes.set(seqNo, { deadlineMs, finish });
    if (options.timing.plainSwim !== true) {
      this.#prober.sendPing(target, seqNo);
      this.#prober.sendIndirectPings(target, seqNo);
    }
    return { seqNo, deadlineMs };
  }

  #finish(seqNo: number, isReachable: boolean): void {
    const probe = this.#probes.get(seqNo);
    this.#probes.delete(seqNo);
    probe?.finish(isReachable);
  }
}
