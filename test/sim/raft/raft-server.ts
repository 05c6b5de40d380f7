import type { RaftNode, RaftStorage, StateMachine } from "../../../src/cluster/raft/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import { asNodeId, type NodeId } from "../../../src/lib/util/ids.ts";
import type { RaftInvariants } from "../checkers/raft-rules.ts";
import { StorageLedger } from "../checkers/storage-ledger.ts";
import { SimDisk } from "../disk/disk.ts";
import { addMasterKey } from "../disk/key-file.ts";
import type { MountTable } from "../disk/mounts.ts";
import { openSimStorage } from "../disk/open-storage.ts";
import { SimProcess } from "../engine/process.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { FaultProfile } from "../fault-profile.ts";
import type { FaultTarget } from "../faults.ts";
import type { DatagramNet } from "../platform/raft-transport.ts";
import { openSimRaft } from "./open-raft.ts";
import { RegisterMachine } from "./register-machine.ts";

/** The shutdown timeout. It is long enough to cover a slow disk and an event-loop stall. */
const STOP_WITHIN_MS = 15_000;
const ENCRYPTED_SHARE = 0.25;

/** Hooks for injecting bugs into Raft's storage or state machine. */
export interface RaftBugHooks {
  readonly storage?: (storage: RaftStorage, process: SimProcess) => RaftStorage;
  readonly machine?: (machine: StateMachine, process: SimProcess) => StateMachine;
}

export interface RaftServerDeps {
  readonly scheduler: Scheduler;
  readonly net: DatagramNet;
  readonly random: SimRandom;
  readonly raftMultiplier: number;
  readonly weather: FaultProfile;
  readonly rules: RaftInvariants;
  readonly ledgers: Map<NodeId, StorageLedger>;
  readonly mounts: MountTable;
  readonly plants: RaftBugHooks;
}

/** A simulated Raft server whose disk persists across restarts. */
export class RaftServer implements FaultTarget {
  readonly number: number;
  readonly disk: SimDisk;
  readonly #deps: RaftServerDeps;
  #generation = 0;
  #id: NodeId;
  #process: SimProcess | undefined;
  #node: RaftNode | undefined;
  #machine: RegisterMachine | undefined;

  constructor(number: number, parts: RaftServerDeps) {
    this.number = number;
    this.#deps = parts;
    this.disk = new SimDisk(number, parts.random.fork(`disk ${number}`), parts.weather);
    if (this.disk.random.chance(ENCRYPTED_SHARE)) addMasterKey(this.disk);
    this.#id = this.#newId();
  }

  get id(): NodeId {
    return this.#id;
  }

  get name(): string {
    return this.#id;
  }

  /** Network address. Each host runs one server. */
  get host(): string {
    return `10.0.0.${this.number}:8300`;
  }

  get process(): SimProcess | undefined {
    return this.#process;
  }

  /** The server's Raft node, or `undefined` while the server is down or starting. */
  get node(): RaftNode | undefined {
    return this.#node;
  }

  get machine(): RegisterMachine | undefined {
    return this.#machine;
  }

  start(): void {
    if (this.#process !== undefined) return;
    const { scheduler } = this.#deps;
    const process = new SimProcess(scheduler, this.#id, this.number);
    this.#process = process;
    scheduler.trace(`${this.#id} starts`);
    process.schedule(1, "io", () => {
      this.#boot(process).catch((error: unknown) => this.#onStartFailed(process, error));
    });
  }

  crash(powerLoss: boolean): void {
    if (this.#process !== undefined && !powerLoss)
      this.#deps.net.notifyUnreachable(this.#id, this.host);
    this.#process?.kill();
    if (powerLoss) this.disk.losePower();
    this.#process = undefined;
    this.#node = undefined;
    this.#machine = undefined;
  }

  restart(): boolean {
    const process = this.#process;
    const node = this.#node;
    if (process === undefined || node === undefined) return false;
    const { scheduler } = this.#deps;
    scheduler.trace(`${this.#id} is stopped`);
    this.#node = undefined;
    process.schedule(0, "io", () => {
      node[Symbol.asyncDispose]().then(
        () => this.#stopped(process, "stopped"),
        (error: unknown) => scheduler.fail("stop", String(error)),
      );
    });
    scheduler.scheduleGlobal(STOP_WITHIN_MS, () => {
      if (this.#process === process)
        scheduler.fail("stop", `${this.#id} did not stop within ${STOP_WITHIN_MS} ms`);
    });
    return true;
  }

  reset(): boolean {
    if (this.#process === undefined) return false;
    this.#deps.net.notifyUnreachable(this.#id, this.host);
    return true;
  }

  /** Replaces the server with a new machine that has an empty disk and a new ID. */
  wipe(): void {
    this.crash(true);
    this.#deps.ledgers.delete(this.#id);
    this.disk.wipe();
    this.#id = this.#newId();
  }

  #newId(): NodeId {
    this.#generation++;
    return asNodeId(`n${this.number}${this.#generation > 1 ? `.${this.#generation}` : ""}`);
  }

  #onStartFailed(process: SimProcess, error: unknown): void {
    if (!process.alive) return;
    if (error instanceof KvorumError && error.code === "disk")
      this.#stopped(process, error.message);
    else
      this.#deps.scheduler.fail(
        "start",
        `${this.#id}: ${error instanceof Error ? error.stack : String(error)}`,
      );
  }

  async #boot(process: SimProcess): Promise<void> {
    const { scheduler, net, rules, random, plants, ledgers } = this.#deps;
    const id = this.#id;
    const own = new RegisterMachine(
      {
        appliedCommand: (applied) => rules.appliedCommand(process, applied),
        appliedUpTo: () => rules.appliedUpTo(process),
      },
      64,
    );
    const { disk } = this;
    const ledger = ledgers.get(id) ?? new StorageLedger(scheduler, disk);
    ledgers.set(id, ledger);
    const storage = await openSimStorage(this.#deps, { disk, process });
    const honest = ledger.observe(storage, process, rules);
    const node = await openSimRaft({
      scheduler,
      process,
      id,
      random: random.fork(`raft ${id}`),
      raftMultiplier: this.#deps.raftMultiplier,
      storage: plants.storage?.(honest, process) ?? honest,
      transport: net.transport(process, id, this.host),
      machine: plants.machine?.(own, process) ?? own,
      stopped: (why) => this.#stopped(process, why),
    });
    node.onLeadership((view) => {
      if (view.role === "leader") rules.leads(id, view.term);
    });
    rules.configured(id, node.status().configuration);
    node.onConfiguration((configuration) => rules.configured(id, configuration));
    this.#node = node;
    this.#machine = own;
  }

  /** Restarts a stopped server after a delay, as a supervisor would. */
  #stopped(process: SimProcess, why: string): void {
    if (this.#process !== process) return;
    const { scheduler, random } = this.#deps;
    scheduler.trace(`${this.#id} gives up: ${why}`);
    scheduler.scheduleGlobal(0, () => {
      if (this.#process !== process) return;
      this.crash(true);
      scheduler.scheduleGlobal(random.between(50, 500), () => this.start());
    });
  }
}
