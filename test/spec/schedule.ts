// Drives five servers through the requests and faults that a seed chooses.
import {
  buildRaftConfiguration,
  DEFAULT_TIMING,
  findServer,
  type MembershipChange,
  type RaftTiming,
} from "../../src/cluster/raft/core/index.ts";
import { SimRandom } from "../sim/engine/random.ts";
import { bootstrapped, emptyDisk, id, server, text } from "../unit/cluster/raft/core/server.ts";
import type { Envelope, Recorder } from "./recorder.ts";
import { TracedServer } from "./traced-server.ts";

const NAMES = ["a", "b", "c", "d", "e"];
/** A run ends at the first of these. Each step costs more as the logs grow. */
const MAX_STEPS = 2500;
const MAX_TICKS = 3000;
/** Short timeouts, so that elections overlap with slow disks and late messages. */
const TIMING: RaftTiming = {
  ...DEFAULT_TIMING,
  heartbeatTicks: 2,
  idleHeartbeatTicks: 2,
  electionTicks: 10,
  electionSpreadTicks: 6,
  withholdTicks: 5,
  maxWithholdTicks: 5,
  leaseTicks: 3,
};

/** Records the run of a seed. Throws if a server does, and `recorder` then has the steps so far. */
export function runSchedule(seed: number, recorder: Recorder): void {
  const schedule = new Schedule(seed, recorder);
  for (let tick = 0; tick < MAX_TICKS && recorder.steps.length < MAX_STEPS; tick++) schedule.tick();
}

class Schedule {
  readonly #random: SimRandom;
  readonly #servers: readonly TracedServer[];
  /** The requests and faults, each with its chance in a tick. Seeds differ in these chances. */
  readonly #events: readonly { readonly percent: number; readonly run: () => void }[];
  readonly #latePercent: number;
  #inFlight: (Envelope & { readonly dueAt: number })[] = [];
  /** The tick at which each server's partition, stalled log or stalled snapshot store ends. */
  readonly #isolatedUntil = new Map<string, number>();
  readonly #logStalledUntil = new Map<string, number>();
  readonly #storeStalledUntil = new Map<string, number>();
  /** The tick until which a server gets no entries, although other messages arrive. */
  readonly #starvedUntil = new Map<string, number>();
  #now = 0;
  #commands = 0;
  #reads = 0;

  constructor(seed: number, recorder: Recorder) {
    const random = new SimRandom(seed);
    this.#random = random;
    this.#latePercent = this.#pick([1, 5, 15]);
    this.#events = this.#listEvents().map(([percent, run]) => ({
      percent: percent * this.#pick([0, 1, 1, 3]),
      run,
    }));

    const voters = NAMES.slice(0, this.#pick([1, 3, 3, 3, 4, 5, 5]));
    const founders = voters.slice(0, this.#pick([1, voters.length]));
    const members = voters.map((name) => server(name));
    const configuration = buildRaftConfiguration(members, { epoch: "cluster.0" });
    recorder.add("bootstrap", new Set(NAMES), new Set(voters), new Set(founders));
    for (const entry of bootstrapped(configuration).entries) recorder.rememberEntry(entry, 0);
    const surroundings = {
      recorder,
      random,
      settings: {
        timing: TIMING,
        tail: { entries: this.#pick([0, 1, 4]), bytes: 1e6 },
        random: (_name: string, below: number) => random.int(below),
      },
      post: (envelope: Envelope) => this.#post(envelope),
    };
    this.#servers = NAMES.map((name) => {
      const disk = founders.includes(name) ? bootstrapped(configuration) : emptyDisk();
      return new TracedServer(name, disk, surroundings);
    });
  }

  tick(): void {
    this.#now++;
    for (const each of this.#servers) each.step({ kind: "tick", elapsed: 1 });
    for (const { percent, run } of this.#events) if (this.#chance(percent)) run();
    this.#deliverDueMessages();
    for (const each of this.#servers) {
      while (each.writes.length > 0 && this.#proceeds(this.#logStalledUntil, each))
        each.completeWrite();
      while (each.results.length > 0 && this.#proceeds(this.#storeStalledUntil, each))
        for (const result of each.results.splice(0, 1)) each.step(result);
    }
  }

  #listEvents(): [percent: number, run: () => void][] {
    const suspend = (until: Map<string, number>) => (): void =>
      void until.set(this.#pickServer().name, this.#now + 5 + this.#random.int(40));
    return [
      [10, () => this.#propose(this.#pickLeader(), 1 + this.#random.int(2))],
      [4, () => this.#pickLeader().step({ kind: "read", batch: ++this.#reads })],
      [6, () => this.#changeMembers()],
      [8, () => this.#pickServer().saveSnapshot()],
      [2, () => this.#pickLeader().step({ kind: "transfer", to: id(this.#pick(NAMES)) })],
      [2, () => this.#pickServer().step({ kind: "unreachable", id: id(this.#pick(NAMES)) })],
      [3, () => this.#provokeSnapshots()],
      [3, () => this.#disconnect(this.#pickServer()).restart()],
      [1, () => this.#stopLeader()],
      [1, () => this.#strandLeader()],
      [2, () => this.#loseData()],
      [5, () => this.#servers.find(({ core }) => core.needsAdmission)?.distrustDisk()],
      [1, suspend(this.#starvedUntil)],
      [2, suspend(this.#isolatedUntil)],
      [2, suspend(this.#logStalledUntil)],
      [2, suspend(this.#storeStalledUntil)],
    ];
  }

  #propose(leader: TracedServer, count: number): void {
    const commands = Array.from({ length: count }, () => text(`${++this.#commands}`));
    leader.step({ kind: "propose", commands });
  }

  #changeMembers(): void {
    const leader = this.#pickLeader();
    const target = server(this.#pick(NAMES));
    const suffrage = findServer(leader.core.configuration, target.id)?.suffrage;
    let kind: Exclude<MembershipChange["kind"], "set-lineage"> = "add-learner";
    if (suffrage === "learner") kind = this.#pick(["promote", "promote", "promote", "remove"]);
    if (suffrage === "voter") kind = this.#pick(["promote", "demote", "remove"]);
    leader.step({ kind: "change", change: { ...target, kind } });
  }

  /** Makes a leader compact and reconnect, so that snapshots race with the appends in flight. */
  #provokeSnapshots(): void {
    const leader = this.#pickLeader();
    leader.saveSnapshot();
    for (const name of NAMES) leader.step({ kind: "unreachable", id: id(name) });
  }

  /** Cuts a leader off, and gives it a tail that its successor must replace. */
  #strandLeader(): void {
    const leader = this.#pickLeader();
    this.#isolatedUntil.set(leader.name, this.#now + 50);
    this.#propose(leader, 6);
  }

  #stopLeader(): void {
    const leader = this.#pickLeader();
    leader.step({ kind: "resign" });
    this.#disconnect(leader).restart();
  }

  /** Loses one server's data, unless the cluster would then need a recovery. */
  #loseData(): void {
    const victim = this.#pickServer();
    const { servers } = this.#pickLeader().core.configuration;
    const voters = servers.filter(({ suffrage }) => suffrage === "voter");
    const intact = this.#servers.filter(
      (each) => each !== victim && each.core.lastIndex > 1 && !each.core.isRecovering,
    );
    const intactVoters = voters.filter((voter) => intact.some(({ name }) => name === voter.id));
    if (2 * intactVoters.length <= voters.length) return;
    if (this.#chance(40)) victim.distrustDisk();
    else this.#disconnect(victim).loseDisk({ isDamaged: this.#chance(50) });
    // Most rules of admission matter only while the log is below its floor.
    if (this.#chance(60)) this.#starvedUntil.set(victim.name, this.#now + 80);
  }

  /** Drops the messages to a server whose process ends. */
  #disconnect(victim: TracedServer): TracedServer {
    this.#inFlight = this.#inFlight.filter(({ to }) => to !== victim.name);
    return victim;
  }

  /** Sends a message, which may be lost, duplicated or late. */
  #post(envelope: Envelope): void {
    const hasEntries = envelope.message.kind === "append" || envelope.message.kind === "snapshot";
    const isStarved = (this.#starvedUntil.get(envelope.to) ?? 0) > this.#now;
    if (this.#chance(3) || (hasEntries && isStarved)) return;
    do {
      const delay = this.#random.int(this.#chance(this.#latePercent) ? 40 : 2);
      this.#inFlight.push({ ...envelope, dueAt: this.#now + delay });
    } while (this.#chance(5));
  }

  #deliverDueMessages(): void {
    const due = this.#inFlight.filter(({ dueAt }) => dueAt <= this.#now);
    this.#inFlight = this.#inFlight.filter(({ dueAt }) => dueAt > this.#now);
    const isIsolated = (name: string): boolean => (this.#isolatedUntil.get(name) ?? 0) > this.#now;
    for (const envelope of due)
      if (!isIsolated(envelope.from) && !isIsolated(envelope.to))
        this.#servers.find(({ name }) => name === envelope.to)?.receive(envelope);
  }

  #proceeds(stalledUntil: ReadonlyMap<string, number>, { name }: TracedServer): boolean {
    return (stalledUntil.get(name) ?? 0) <= this.#now && this.#chance(70);
  }

  /** Picks a leader, or any server if there is none. */
  #pickLeader(): TracedServer {
    const leaders = this.#servers.filter(({ core }) => core.role === "leader");
    return this.#pick(leaders.length > 0 ? leaders : this.#servers);
  }

  /** Picks any server, but prefers a leader. */
  #pickServer(): TracedServer {
    return this.#chance(25) ? this.#pickLeader() : this.#pick(this.#servers);
  }

  #pick<const T>(choices: readonly T[]): T {
    return choices[this.#random.int(choices.length)] as T;
  }

  #chance(percent: number): boolean {
    return this.#random.int(100) < percent;
  }
}
