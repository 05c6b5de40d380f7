import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterOverview, ReportedProblem } from "../../../../src/model/index.ts";
import type { RunningProgram } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { Lab } from "../../guides/lab.ts";
import type { Machine } from "../../guides/machine.ts";
import { buildBusyboxArchive, engineProgram } from "../daemon.ts";
import { DATA_DIRECTORY, type Roles, VOLUME_DIRECTORY } from "./faults.ts";

const RECOVERY_TIMEOUT_MS = 240_000;
const RECENT_VISITS = 9;

interface Alert {
  readonly ID: string;
  readonly Severity: string;
  readonly Headline: string;
  readonly Details: readonly string[];
}

interface OutsideRecord {
  readonly at: number;
  readonly status?: number;
  readonly message?: { readonly Problems: readonly Alert[]; readonly Resolved: readonly Alert[] };
}

/** A Compose site on three servers after `kvorum init`, with visitors and a receiver of alerts. */
export class WatchedSite implements AsyncDisposable {
  readonly lab: Lab = new Lab(3, [engineProgram()]);
  readonly first: Machine = this.lab.machine("node-1");
  #outside: RunningProgram | undefined;
  #token = "";

  async start(): Promise<void> {
    const { lab, first } = this;
    const image = join(lab.directory, "image.tar");
    await Promise.all([lab.boot(), lab.outside.boot(), buildBusyboxArchive(image)]);
    await Promise.all(lab.machines.map(({ host }) => host.engine("import", image, "shop:1")));
    const addDisk = (machine: Machine, path: string) =>
      machine.run(`mkdir -p ${path} && mount -t tmpfs -o size=256m,mode=700 tmpfs ${path}`);
    await addDisk(lab.machine("node-3"), VOLUME_DIRECTORY);
    await Promise.all(lab.machines.map((machine) => addDisk(machine, DATA_DIRECTORY)));
    await Promise.all(lab.machines.map((machine) => machine.startAgent()));
    this.#token = await lab.formCluster();
    first.write("compose.yaml", readFileSync(join(import.meta.dirname, "compose.yaml"), "utf8"));
    await first.run("kvorum compose up --wait");
    const addresses = lab.machines.map(({ host }) => host.address);
    const program = join(import.meta.dirname, "outside.mjs");
    this.#outside = lab.outside.host.spawn("outside", [process.execPath, program, ...addresses]);
    const url = `http://${lab.outside.host.address}:9000/`;
    await first.run(`kvorum notify set ops --type webhook --url ${url} --delay 5s`);
    await this.waitUntilHealthy();
  }

  /** Reads what `kvorum status` prints, without the cost of starting it. */
  async readOverview(machine = this.first): Promise<ClusterOverview> {
    const options = { token: this.#token, timeoutMs: 20_000 };
    const { status, body } = await machine.request("GET", "/v1/internal/ui/overview", options);
    assert.equal(status, 200, body);
    return JSON.parse(body);
  }

  async findRoles(): Promise<Roles> {
    const { Nodes, Quorum } = await this.readOverview();
    const web = Nodes.find(
      ({ Tasks }) => Tasks.map(({ Service }) => Service).join() === "shop_web",
    );
    return {
      database: this.lab.machine("node-3"),
      web: this.lab.machine(web?.Name ?? "node with only web"),
      follower: this.lab.machine(Quorum.Servers.find(({ Leader }) => !Leader)?.Name ?? "follower"),
    };
  }

  /** Writes a key, as the site's applications do. A fault may make the write fail. */
  async writeKey(machine: Machine): Promise<void> {
    const options = { token: this.#token, json: { at: Date.now() }, timeoutMs: 2_000 };
    await machine.request("PUT", "/v1/kv/shop/visit", options).catch(() => undefined);
  }

  async listProblems(machine = this.first): Promise<readonly ReportedProblem[]> {
    return (await this.readOverview(machine)).Problems.filter(({ Recovered }) => !Recovered);
  }

  /** Lists the alerts that the receiver got after a time, in Unix milliseconds. */
  listAlerts(since: number): readonly Alert[] {
    return this.#readRecords(since).flatMap(({ message }) => message?.Problems ?? []);
  }

  /** Lists the HTTP status of each visit after a time. A visit without a response has 0. */
  listVisits(since: number): readonly number[] {
    return this.#readRecords(since).flatMap(({ status }) => status ?? []);
  }

  /** Waits until visits succeed, no problem or alert is left, and a server may fail. */
  async waitUntilHealthy(): Promise<void> {
    const since = Date.now();
    const check = async (): Promise<boolean> => {
      const { Problems, Quorum, Nodes } = await this.readOverview();
      assert.deepEqual(
        Problems.filter(({ Recovered }) => !Recovered),
        [],
      );
      assert.deepEqual(
        this.listVisits(since).slice(-RECENT_VISITS),
        Array(RECENT_VISITS).fill(200),
      );
      assert.deepEqual(this.#listOpenAlerts(), []);
      return Quorum.FailureTolerance === 1 && Nodes.every(({ Condition }) => Condition === "ready");
    };
    await until("the site is healthy", check, RECOVERY_TIMEOUT_MS, 1_000);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.lab[Symbol.asyncDispose]();
  }

  #listOpenAlerts(): readonly string[] {
    const open = new Set<string>();
    for (const { message } of this.#readRecords(0)) {
      for (const { ID } of message?.Resolved ?? []) open.delete(ID);
      for (const { ID } of message?.Problems ?? []) open.add(ID);
    }
    return [...open];
  }

  #readRecords(since: number): readonly OutsideRecord[] {
    const lines = this.#outside?.log().match(/^\{.*\n/gm) ?? [];
    return lines.map((line): OutsideRecord => JSON.parse(line)).filter(({ at }) => at >= since);
  }
}
