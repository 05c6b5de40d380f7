import assert, { AssertionError } from "node:assert/strict";
import { appendFileSync, chmodSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Lock } from "../../src/client.ts";
import { getErrorMessage } from "../../src/lib/util/errors.ts";
import type { VerificationReport } from "../../src/model/index.ts";
import { sleep, untilSucceeds } from "../../test/support/until.ts";
import { endFault, startFault } from "./faults.ts";
import { MIN_JUDGED_MINUTES } from "./growth.ts";
import { createLoads, type Load } from "./load.ts";
import { Patroni } from "./patroni.ts";
import { countCas, planRotations, type Rotation } from "./rotations.ts";
import { SETTLE_TIMEOUT_MS, Site } from "./site.ts";
import { Usage } from "./usage.ts";

const SAMPLE_INTERVAL_MS = 30_000;
/** Longer than the TTL of Patroni's session, so that a fault can cause a failover. */
const MAX_FAULT_MS = 45_000;
const RETRY_INTERVAL_MS = 3_000;

export interface SoakOptions {
  readonly program: string;
  readonly durationMs: number;
  readonly faultIntervalMs: number;
  /** Key updates per second. The other loads of the store are proportional to it. */
  readonly rate: number;
}

/** Runs the soak test, prints its samples and verdict, and returns whether it passed. */
export async function runSoak(options: SoakOptions): Promise<boolean> {
  // Patroni's user must be able to read its configuration.
  process.umask(0o022);
  const directory = mkdtempSync(join(tmpdir(), "kvorum-soak-"));
  chmodSync(directory, 0o755);
  console.log(`Logs and data stay in ${directory}`);
  try {
    const rotations = planRotations(Math.floor(options.durationMs / options.faultIntervalMs));
    const site = await Site.start(options.program, directory, countCas(rotations));
    console.log(await site.run("version"));
    const patroni = new Patroni(site);
    await patroni.start();
    console.log(`PASSED: ${await new Soak(site, patroni, options).run(rotations)}`);
    return true;
  } catch (error) {
    const cause = error instanceof Error && error.cause ? `: ${getErrorMessage(error.cause)}` : "";
    console.log(`FAILED: ${getErrorMessage(error)}${cause}`);
    return false;
  }
}

class Soak {
  readonly #site: Site;
  readonly #patroni: Patroni;
  readonly #options: SoakOptions;
  readonly #usage: Usage;
  readonly #startedAt = performance.now();
  readonly #counts = new Map<string, { succeeded: number; failed: number }>();
  /** Unknown until the last fault has ended, which slow rotations can delay. */
  #endMs = Number.POSITIVE_INFINITY;

  constructor(site: Site, patroni: Patroni, options: SoakOptions) {
    this.#site = site;
    this.#patroni = patroni;
    this.#options = options;
    this.#usage = new Usage(site.agents);
  }

  /** Returns the verdict, or rejects at the first broken guarantee. */
  async run(rotations: readonly Rotation[]): Promise<string> {
    const loads = await this.#createLoads();
    const names = this.#site.agents.map(({ name }) => name).join(" ");
    console.log(`Resources are those of ${names}. Operations are succeeded/failed.`);
    const steps = loads.map((load) => this.#repeat(load));
    await Promise.all([this.#disturb(rotations, loads), this.#takeSamples(), ...steps]);
    const growth = this.#usage.listGrowth();
    console.log("Medians of the middle and the last third:");
    for (const { name, middle, last } of growth) console.log(`  ${name}: ${middle}, ${last}`);
    await this.#verify(loads);
    const verdict = "no acknowledged write was lost";
    if (this.#options.durationMs < MIN_JUDGED_MINUTES * 60_000)
      return `${verdict}. Growth is judged only in runs of ${MIN_JUDGED_MINUTES} minutes or more`;
    const growing = growth.filter(({ isLevel }) => !isLevel).map(({ name }) => name);
    assert(growing.length === 0, `${verdict}, but these still grow: ${growing.join(", ")}`);
    return `${verdict}, and memory, descriptors and disk use leveled off`;
  }

  async #createLoads(): Promise<Load[]> {
    const { clients } = this.#site;
    const rate = this.#options.rate / clients.length;
    const holders = new Set<Lock>();
    const loads = clients.map((agent) =>
      createLoads(this.#site.connect(agent), { node: agent.name, rate }, holders),
    );
    return [...(await Promise.all(loads)).flat(), this.#patroni];
  }

  /** Repeats a step until the run is over and the last step has succeeded. */
  async #repeat(load: Load): Promise<void> {
    const counts = this.#counts.get(load.name) ?? { succeeded: 0, failed: 0 };
    this.#counts.set(load.name, counts);
    let succeededAtMs = 0;
    while (succeededAtMs < this.#endMs) {
      const pause = sleep(load.intervalMs);
      const beganAtMs = this.#elapsedMs;
      try {
        await load.step();
        counts.succeeded++;
        succeededAtMs = this.#elapsedMs;
      } catch (error) {
        if (error instanceof AssertionError) throw error;
        counts.failed++;
        const line = `${new Date().toISOString()} ${load.name}: ${getErrorMessage(error)}\n`;
        appendFileSync(join(this.#site.directory, "errors.log"), line);
        if (beganAtMs - succeededAtMs > load.intervalMs + MAX_FAULT_MS + SETTLE_TIMEOUT_MS)
          throw new Error(`The load "${load.name}" has not recovered`, { cause: error });
      }
      await pause;
    }
  }

  /**
   * Starts a rotation at the beginning of each interval, and a fault in its middle. Each waits for
   * the other to end, because a rotation must reach every agent.
   */
  async #disturb(rotations: readonly Rotation[], loads: readonly Load[]): Promise<void> {
    const { durationMs, faultIntervalMs } = this.#options;
    for (const [number, rotation] of rotations.entries()) {
      await sleep(Math.max(0, number * faultIntervalMs - this.#elapsedMs));
      await this.#rotate(rotation, loads);
      await sleep(Math.max(0, (number + 0.5) * faultIntervalMs - this.#elapsedMs));
      this.#print(`Fault ${number + 1}: ${await startFault(this.#site, this.#patroni, number)}`);
      await sleep(Math.min(MAX_FAULT_MS, faultIntervalMs / 2));
      endFault(this.#site);
      this.#print(`Fault ${number + 1} has ended`);
      await this.#passLeadership(number);
    }
    this.#endMs = Math.max(durationMs, this.#elapsedMs);
  }

  /**
   * Lets the servers lead in turn, so that each does in every third of the run. A leader needs more
   * memory, so a server that first led late in the run would appear to grow.
   */
  async #passLeadership(turn: number): Promise<void> {
    const { servers } = this.#site;
    const server = servers[turn % servers.length];
    assert(server !== undefined);
    await this.#site.transferLeadership(server);
    this.#print(`${server.name} leads`);
  }

  async #rotate({ name, run }: Rotation, loads: readonly Load[]): Promise<void> {
    const countFailures = (): number =>
      [...this.#counts.values()].reduce((sum, { failed }) => sum + failed, 0);
    const failuresBefore = countFailures();
    this.#print(`Rotating ${name}`);
    await run(this.#site, loads);
    this.#print(`Rotated ${name}. Failed operations: ${countFailures() - failuresBefore}`);
  }

  async #takeSamples(): Promise<void> {
    while (this.#elapsedMs < this.#endMs) {
      await sleep(SAMPLE_INTERVAL_MS);
      const counts = [...this.#counts].map(
        ([name, { succeeded, failed }]) => `${name} ${succeeded}/${failed}`,
      );
      this.#print(`${this.#usage.sample()} | ${counts.join(" ")}`);
    }
  }

  async #verify(loads: readonly Load[]): Promise<void> {
    for (const load of loads) {
      const what = `the final state of ${load.name}`;
      await untilSucceeds(what, () => load.verify(), SETTLE_TIMEOUT_MS, RETRY_INTERVAL_MS);
    }
    const report = await this.#site.run("operator verify -format=json");
    const { Servers }: VerificationReport = JSON.parse(report);
    const intact = Servers.filter(({ Result }) => Result === "ok");
    assert.equal(intact.length, this.#site.servers.length, `A replica is not intact: ${report}`);
    const promotions = await this.#patroni.countPromotions();
    this.#print(`The data is correct on all servers. Patroni's promotions: ${promotions}`);
    console.log(await this.#site.run("backup verify"));
    // The faults can leave warnings, so the status is no part of the verdict.
    console.log(await this.#site.run("status").catch(getErrorMessage));
  }

  get #elapsedMs(): number {
    return performance.now() - this.#startedAt;
  }

  #print(text: string): void {
    console.log(`${(this.#elapsedMs / 60_000).toFixed(1).padStart(5)} min  ${text}`);
  }
}
