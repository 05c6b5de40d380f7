// Drives five servers through the requests and faults that a seed chooses.
import {
  buildRaftConfiguration,
  DEFAULT_TIMING,
  findServer,
  type MembershipChange,
  type RaftTiming,
} from "../../src/cluster/raft/core/index.ts";
import { MAX_APPEND_BYTES } from "../../src/cluster/raft/core/limits.ts";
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
  /** The number of large commands that are still to come. They make snapshots expensive. */
  #largeCommands: number;
  #inFlight: (Envelope & { readonly dueAt: number })[] = [];
  /** The tick at which each server's partition, stalled log or stalled snapshot store ends. */
  readonly #isolatedUntil = new Map<string, number>();
  readonly #logStalledUntil = new Map<string, number>();
  readonly #storeStalledUntil = new Map<string, number>();
  #now = 0;
  #commands = 0;

  constructor(seed: number, recorder: Recorder) {
    const random = new SimRandom(seed);
    this.#random = random;
    this.#latePercent = this.#pick([1, 5, 15]);
    this.#largeCommands = this.#pick([0, 4]);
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
        tail: { entries: this.#pick([0, 1, 4]), bytes: 4 * MAX_APPEND_BYTES },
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
      [10, () => this.#propose()],
      [6, () => this.#changeMembers()],
      [8, () => this.#takeSnapshot()],
      [2, () => this.#pickLeader().step({ kind: "transfer", to: id(this.#pick(NAMES)) })],
      [2, () => this.#pickServer().step({ kind: "unreachable", id: id(this.#pick(NAMES)) })],
      [3, () => this.#crash((victim) => victim.restart())],
      [1, () => this.#loseData()],
      [2, suspend(this.#isolatedUntil)],
      [2, suspend(this.#logStalledUntil)],
      [2, suspend(this.#storeStalledUntil)],
    ];
  }

  #propose(): void {
    const leader = this.#pickLeader();
    // Two large commands do not fit into one append, or into one chunk of a snapshot.
    const commands = Array.from({ length: 1 + this.#random.int(2) }, () => {
      const isLarge =
        leader.core.role === "leader" && this.#chance(40) && this.#largeCommands-- > 0;
      return text(`${++this.#commands}`.padEnd(isLarge ? 0.6 * MAX_APPEND_BYTES : 0));
    });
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

  #takeSnapshot(): void {
    const chosen = this.#pickServer();
    const saved = chosen.applied > chosen.core.snapshotIndex ? chosen.snapshot() : undefined;
    if (saved !== undefined) chosen.step(saved);
  }

  /** Loses one server's data, unless the cluster would then need a recovery. */
  #loseData(): void {
    const { servers } = this.#pickLeader().core.configuration;
    const intactVoters = this.#servers.filter(
      ({ name, core }) =>
        servers.some((each) => each.id === name && each.suffrage === "voter") &&
        core.lastIndex > 1 &&
        !core.isRecovering,
    );
    const voterCount = servers.filter(({ suffrage }) => suffrage === "voter").length;
    if (2 * (intactVoters.length - 1) <= voterCount) return;
    if (this.#chance(30)) this.#pickServer().distrustDisk();
    else this.#crash((victim) => victim.loseDisk({ isDamaged: this.#chance(50) }));
  }

  #crash(restart: (victim: TracedServer) => void): void {
    const victim = this.#pickServer();
    // The connections of a process end with it.
    this.#inFlight = this.#inFlight.filter(({ to }) => to !== victim.name);
    restart(victim);
  }

  /** Sends a message, which may be lost, duplicated or late. */
  #post(envelope: Envelope): void {
    if (this.#chance(3)) return;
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
