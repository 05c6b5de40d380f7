import { envCommand } from "../../../../src/cli/env/command.ts";
import { prepareLayers } from "../../../../src/cli/env/layer-source.ts";
import { parseRolloutOptions } from "../../../../src/cli/env/readiness.ts";
import { FlagSet, parseFlags } from "../../../../src/cli/flags.ts";
import { loadSettings } from "../../../../src/cli/tool-config/load.ts";
import { readEnvironmentRules } from "../../../../src/cli/tool-config/program-environment.ts";
import type { ToolProgram } from "../../../../src/cli/tool-config/tool-program.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { memoizeByObject } from "../../../../src/lib/util/memoize.ts";
import { SimDisk } from "../../disk/disk.ts";
import type { SimFile } from "../../disk/file.ts";
import { SimProcess } from "../../engine/process.ts";
import type { SimRandom } from "../../engine/random.ts";
import { NO_FAULTS } from "../../fault-profile.ts";
import type { World, WorldAgent } from "../interfaces.ts";
import { LocalClient } from "./local-client.ts";
import { FakeProgram, type ProgramObserver, TRIAL_MS } from "./program.ts";

const RESTART_DELAY_MS = 1_000;

/** A save replaces the file. Its second line is the document's entry. */
const readRelease = memoizeByObject((file: SimFile): string => {
  const { Value } = JSON.parse(file.read().toString().split("\n")[1] ?? "");
  return JSON.parse(Buffer.from(Value, "base64").toString()).release;
});

export interface InstanceOptions {
  readonly name: string;
  readonly agent: WorldAgent;
  readonly token: string;
  /** The options of `kvorum env` that all instances share. */
  readonly args: readonly string[];
  /** The number of the disk for its cache file, if it has one. A rebuild keeps that disk. */
  readonly diskNumber: number | undefined;
  readonly observer: ProgramObserver & { onCommandExit(): void };
}

/** One run of `kvorum env`. */
interface Command {
  readonly program: FakeProgram;
  readonly client: LocalClient;
  readonly process: SimProcess;
}

/** Runs the code of `kvorum env -from` with a fake program, under a service manager. */
export class Instance {
  readonly name: string;
  readonly agent: WorldAgent;
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #options: InstanceOptions;
  readonly #disk: SimDisk | undefined;
  #command: Command | undefined;
  #startsAtMs = 0;

  constructor(world: World, random: SimRandom, options: InstanceOptions) {
    const { name, agent, diskNumber } = options;
    this.name = name;
    this.agent = agent;
    this.#world = world;
    this.#random = random;
    this.#options = options;
    if (diskNumber !== undefined) this.#disk = new SimDisk(diskNumber, random, NO_FAULTS);
  }

  /** The program of the current command, unless that has died or hangs. */
  get program(): FakeProgram | undefined {
    const { program, client } = this.#command ?? {};
    return client?.isMuted || program?.isUnkillable ? undefined : program;
  }

  /** The release in the cache file, if there is one. */
  get savedRelease(): string | undefined {
    const disk = this.#disk;
    const path = `${disk?.dataDir}/settings.json`;
    if (disk?.tree.find(path) === undefined) return undefined;
    return readRelease(disk.tree.getFile(path));
  }

  /** Ends the command after a power cut, and starts it when that is due. Call it periodically. */
  supervise(): void {
    if (this.#command?.client.hasLostPower) this.reboot();
    const isDue = this.#world.scheduler.now >= this.#startsAtMs;
    if (this.#command === undefined && isDue && this.agent.run !== undefined) this.#start();
  }

  /** Kills the command and its program, which then start again. */
  reboot(): void {
    this.kill();
    this.#disk?.losePower();
    this.#startsAtMs = 0;
  }

  /** Kills the command and its program, until `reboot`. */
  kill(): void {
    const command = this.#command;
    this.#command = undefined;
    this.#startsAtMs = Number.POSITIVE_INFINITY;
    command?.client[Symbol.dispose]();
    command?.program.kill();
    command?.process.kill();
  }

  /** Makes the command and its program hang, until `reboot`. */
  freeze(): void {
    this.#command?.client.mute();
    this.blockExit();
  }

  /** Makes the program hang when it is told to exit, while the command keeps reporting. */
  blockExit(): void {
    if (this.#command !== undefined) this.#command.program.isUnkillable = true;
  }

  #start(): void {
    const { scheduler, mounts } = this.#world;
    const { token, observer } = this.#options;
    const command = {
      program: new FakeProgram(scheduler, this.#random, observer),
      client: new LocalClient(this.agent, token),
      process: new SimProcess(scheduler, this.name, 0),
    };
    this.#command = command;
    if (this.#disk !== undefined) mounts.attach({ disk: this.#disk, process: command.process });
    const restart = (): void => {
      if (this.#command !== command) return;
      observer.onCommandExit();
      this.kill();
      this.#startsAtMs = scheduler.now + RESTART_DELAY_MS;
    };
    this.#run(command).then(restart, (error: unknown) => {
      if (!(error instanceof KvorumError)) return scheduler.failWith(this.name, error);
      scheduler.trace(`${this.name} fails: ${error.message}`);
      restart();
    });
  }

  async #run({ program, client }: Command): Promise<number> {
    const cache = this.#disk ? [`-cache-file=${this.#disk.dataDir}/settings.json`] : [];
    const flags = new FlagSet(
      parseFlags(envCommand.flags ?? [], [...this.#options.args, ...cache]),
    );
    const settings = await loadSettings("env", flags, {});
    const probe = async (): Promise<string | undefined> =>
      program.readySinceMs === undefined ? "it is starting" : undefined;
    const { run } = prepareLayers({
      flags,
      settings,
      env: {},
      inherited: {},
      rules: readEnvironmentRules(settings, "exec.env"),
      buildEnvironment: (variables) => Object.fromEntries(variables),
      log: (message) => client.isMuted || this.#world.scheduler.trace(`${this.name}: ${message}`),
      rollout: {
        ...parseRolloutOptions(flags, []),
        instance: this.name,
        createRules: () => ({ trialMs: TRIAL_MS, createProbe: () => probe }),
      },
    });
    // The fake has the part of a program that `-from` uses.
    return run(client, program as unknown as ToolProgram);
  }
}
