import assert from "node:assert/strict";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import type { SimRandom } from "../../engine/random.ts";
import type { World, WorldAgent } from "../interfaces.ts";
import { Instance } from "./instance.ts";
import { isGood, type ReleaseKind, TRIAL_MS } from "./program.ts";
import { RolloutRules } from "./rules.ts";

const TICK_MS = 200;
/** A new leader waits 30 s for the agents, which need some of that time to reach it. */
const LOST_CONTACT_MS = 25_000;

export interface FleetOptions {
  readonly name: string;
  /** The machine of each instance. */
  readonly agents: readonly WorldAgent[];
  readonly token: string;
  readonly batch?: number | undefined;
  /** Numbers the disk of each instance. Without it, the instances have no cache files. */
  readonly allocateDisk?: () => number;
  /** Reports whether a partition has cut an agent off from the leader. */
  readonly isIsolated?: (agent: WorldAgent) => boolean;
}

/** The instances of one program, which run under `kvorum env` and follow one document. */
export class Fleet {
  readonly name: string;
  readonly key: string;
  readonly instances: readonly Instance[];
  readonly rules: RolloutRules;
  /** Runs when an instance has begun to stop its program for a change. */
  onRestart: ((instance: Instance) => void) | undefined;
  /** The release that a leader last had. It is empty if there is no such key. */
  stored = "";
  readonly #world: World;
  readonly #options: FleetOptions;
  readonly #reachedAtMs = new Map<Instance, number>();
  #releases = 0;

  constructor(world: World, random: SimRandom, options: FleetOptions) {
    const { name, agents, batch } = options;
    this.#world = world;
    this.#options = options;
    this.name = name;
    this.key = `rollouts/${name}`;
    this.instances = agents.map((agent, at) => this.#createInstance(agent, at, random));
    this.rules = new RolloutRules(world.scheduler, this.instances, { batch, first: "good-1" });
  }

  /** The instances that neither have died nor hang. */
  get live(): readonly Instance[] {
    return this.instances.filter(({ program }) => program !== undefined);
  }

  /** Returns the document of a new release. The first one must be good. */
  createDocument(kind: ReleaseKind): string {
    return JSON.stringify({ release: `${kind}-${++this.#releases}` });
  }

  /** Starts the instances, and resolves once they have proved the first release. */
  async start(): Promise<void> {
    this.#tick();
    const hasStarted = (): boolean =>
      this.live.length === this.instances.length && this.findUnsettled() === undefined;
    assert.ok(await this.#world.until(hasStarted, 60_000), this.findUnsettled());
  }

  /** Describes an instance that has not come to rest with the stored release, or a working one. */
  findUnsettled(): string | undefined {
    const { stored } = this;
    if (!isGood(stored) && this.rules.listFailures(stored).length === 0)
      return `no instance has tried ${stored}`;
    for (const { name, program, savedRelease } of this.live) {
      const { release = "", readySinceMs = Number.POSITIVE_INFINITY } = program ?? {};
      if (isGood(stored) ? release !== stored : !isGood(release))
        return `${name} runs ${release}, and the store has ${stored}`;
      if (this.#world.scheduler.now - readySinceMs < TRIAL_MS) return `${name} has just started`;
      if (this.#options.allocateDisk !== undefined && isGood(stored) && savedRelease !== stored)
        return `${name} has not saved ${stored}`;
    }
    return undefined;
  }

  /** Updates `stored` from the leader's memory. */
  readStore(): void {
    const state = this.#world.leader()?.server?.state;
    if (state === undefined) return;
    const value = state.kv.get(utf8ToByteString(this.key)).value?.value;
    const stored = value ? String(JSON.parse(Buffer.from(value).toString()).release) : "";
    if (stored !== this.stored) this.rules.noteStored(stored);
    this.stored = stored;
  }

  #createInstance(agent: WorldAgent, at: number, random: SimRandom): Instance {
    const { name, token, batch, allocateDisk } = this.#options;
    const { scheduler } = this.#world;
    const instance: Instance = new Instance(this.#world, random, {
      name: `${name}-${at + 1}`,
      agent,
      token,
      args: [`-from=${this.key}`, `-name=${name}`, ...(batch ? [`-batch=${batch}`] : [])],
      diskNumber: allocateDisk?.(),
      observer: {
        onRestart: () => {
          this.rules.checkRestart(instance);
          this.onRestart?.(instance);
        },
        onStart: (release) => {
          scheduler.trace(`${instance.name} on ${agent.name} starts with ${release}`);
          this.readStore();
          this.rules.checkStart(instance, release);
        },
        onCrash: (release) => this.rules.noteCrash(instance, release),
        onCommandExit: () => this.rules.checkCommandExit(instance),
      },
    });
    return instance;
  }

  #tick(): void {
    const { scheduler } = this.#world;
    const { now } = scheduler;
    this.readStore();
    for (const instance of this.instances) {
      const { agent } = instance;
      instance.supervise();
      const isUp = agent.running !== undefined && agent.run?.process.stalled === false;
      if (isUp && !this.#options.isIsolated?.(agent)) this.#reachedAtMs.set(instance, now);
      else if (now - (this.#reachedAtMs.get(instance) ?? now) > LOST_CONTACT_MS)
        this.rules.noteUnreachable(instance);
    }
    if (this.#options.allocateDisk !== undefined) this.rules.checkSavedCopies();
    scheduler.scheduleGlobal(TICK_MS, () => this.#tick());
  }
}
