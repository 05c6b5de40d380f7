import assert from "node:assert/strict";
import { join } from "node:path";
import { readProjectFile } from "../../architecture/files.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { Machine } from "./machine.ts";
import { type CommandStep, matchesOutput, parseSteps } from "./page.ts";

const RETRY_TIMEOUT_MS = 90_000;
const RETRY_INTERVAL_MS = 500;

/** Machines without a route out, on which a test follows pages of the manual. */
export class Lab implements AsyncDisposable {
  readonly directory: string = createTempDirectory("g");
  readonly machines: readonly Machine[];
  /** A machine for servers outside the cluster. `boot` does not start it. */
  readonly outside: Machine;
  readonly #network: Network;
  #initOutput = "";

  /** `engine` is the command that starts Docker Engine on each machine. */
  constructor(size: number, engine?: readonly string[]) {
    this.#network = new Network(size + 1, { isolated: true });
    const machines = this.#network.hosts.map(
      ({ namespace }, at) =>
        new Machine(at + 1, namespace, join(this.directory, `${at + 1}`), engine),
    );
    this.outside = machines.pop() ?? assert.fail("The network has no hosts");
    this.machines = machines;
  }

  machine(name: string): Machine {
    return this.machines.find(({ host }) => host.name === name) ?? assert.fail(`No ${name}`);
  }

  async boot(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.boot()));
  }

  /** Writes a page's files and runs its commands. Rejects at the first unexpected result. */
  async follow(path: string): Promise<void> {
    const steps = parseSteps(readProjectFile(path));
    assert.notEqual(steps.length, 0, `${path} has no commands`);
    try {
      for (const step of steps) {
        const isForAll = step.kind === "file" || step.target === "all";
        for (const machine of isForAll ? this.machines : [this.machine(step.target)]) {
          if (step.kind === "file") machine.write(step.path, step.text);
          else await this.#runStep(machine, step);
        }
      }
    } catch (error) {
      for (const machine of this.machines)
        console.error(`--- log of ${machine.host.name}\n${machine.readLogTail()}`);
      throw error;
    }
  }

  async #runStep(machine: Machine, step: CommandStep): Promise<void> {
    const title = `${machine.host.name}$ ${step.command}`;
    const command = step.command
      .replace("SWMTKN-1-…", /SWMTKN-1-\S+/.exec(this.#initOutput)?.[0] ?? "")
      .replace("KVORUM_HTTP_TOKEN=…", /KVORUM_HTTP_TOKEN=\S+/.exec(this.#initOutput)?.[0] ?? "");
    const attempt = async (): Promise<true> => {
      const output = await machine.run(step.flags.includes("fails") ? `! ${command}` : command);
      if (command.includes("kvorum init")) this.#initOutput = output;
      const message = `${title}\n${output}\nThe page shows:\n${step.output}`;
      assert.ok(matchesOutput(step, output), message);
      return true;
    };
    if (step.flags.includes("retry"))
      await until(title, attempt, RETRY_TIMEOUT_MS, RETRY_INTERVAL_MS);
    else await attempt();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const machines = [...this.machines, this.outside];
    await Promise.all(machines.map(({ host }) => host[Symbol.asyncDispose]()));
    this.#network[Symbol.dispose]();
    removeDirectory(this.directory);
  }
}
