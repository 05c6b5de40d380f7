// Runs Helm against kube-apiserver. The test replaces the controllers and the kubelet: it starts an
// agent for each pod of the StatefulSet, on a new loopback address, and reports the rollout.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { Scope } from "../../../src/lib/util/scope.ts";
import { UPGRADE_HOLD_KEY } from "../../../src/model/features.ts";
import { ROOT } from "../../architecture/files.ts";
import { inNamespace } from "../../support/in-namespace.ts";
import { API_SERVER_TOOLS, startApiServer } from "../../support/kube-apiserver.ts";
import {
  buildOldRelease,
  type OldBuild,
  oldProgram,
  PREVIOUS_BUILD,
} from "../../support/old-builds.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until, untilSucceeds } from "../../support/until.ts";

const CHART = "packaging/helm/kvorum";
const [HELM = "helm", KUBECTL = "kubectl"] = ["helm", "kubectl"].map((name) =>
  findCurrentProgram(name),
);
const TOOLS = [HELM, KUBECTL, ...API_SERVER_TOOLS];
const SERVERS = [2, 1, 0];
/** The last build whose chart installs a release without a gossip key. */
const KEYLESS_CHART_BUILD: OldBuild = "0.8.0";

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly secretKeyRef?: { readonly name: string; readonly key: string } };
}

let directory = "";
let lastAddress = 1;

async function run(program: string, args: readonly string[]): Promise<string> {
  const env = { HOME: directory, KUBECONFIG: join(directory, "config") };
  return (await promisify(execFile)(program, args, { env })).stdout;
}

/** A release of the chart, with its running servers. */
class Release implements AsyncDisposable {
  readonly #name: string;
  readonly #pods = new Map<number, { readonly address: string; readonly agent: RunningProgram }>();
  readonly #written: string[] = [];

  constructor(name: string) {
    this.#name = name;
  }

  helm(command: string, ...args: readonly string[]): Promise<string> {
    return run(HELM, [command, this.#name, ...args]);
  }

  upgrade(...args: readonly string[]): Promise<string> {
    return this.helm("upgrade", join(ROOT, CHART), ...args);
  }

  async readSecret(name = `${this.#name}-gossip`, key = "key"): Promise<string> {
    return atob(await run(KUBECTL, ["get", "secret", name, `-o=jsonpath={.data.${key}}`]));
  }

  /** Returns the servers' settings, with their variables expanded. */
  async readConfig(): Promise<Record<string, unknown>> {
    const { spec } = await this.#readStatefulSet();
    const env: readonly Variable[] = spec.template.spec.containers[0].env;
    let text = env.at(-1)?.value ?? "";
    for (const { name, valueFrom } of env) {
      const source = valueFrom?.secretKeyRef;
      if (source)
        text = text.replaceAll(`$(${name})`, await this.readSecret(source.name, source.key));
    }
    return JSON.parse(text);
  }

  async start(program: string): Promise<void> {
    const config = await this.readConfig();
    for (const pod of SERVERS) this.#startPod(pod, program, config);
    await this.#checkServers();
    await this.reportRollout();
  }

  /** Replaces one server at a time, and writes while each is down. */
  async roll(program: string): Promise<void> {
    const config = await this.readConfig();
    for (const pod of SERVERS) {
      await this.#pods.get(pod)?.agent.terminate();
      this.#pods.delete(pod);
      // Gossip is slow to accept a new address while it considers the old one alive.
      await this.#checkServers();
      this.#startPod(pod, program, config);
      await this.#checkServers();
    }
    await this.reportRollout();
  }

  async holdUpgrade(): Promise<void> {
    const url = `http://${this.#listAddresses()[0]}:8500/v1/kv/${UPGRADE_HOLD_KEY}`;
    assert((await fetch(url, { method: "PUT", body: "yes" })).ok);
  }

  /** Reports whether an agent without the key can join the servers. */
  async admitsWithoutKey(): Promise<boolean> {
    const { address, agent } = this.#startAgent(`stranger-${lastAddress}`, PROGRAM, {});
    try {
      const url = `http://${address}:8500/v1/agent/join/${this.#listAddresses()[0]}`;
      return (await untilSucceeds("the agent responds", () => fetch(url, { method: "PUT" }))).ok;
    } finally {
      await agent.terminate();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { agent } of this.#pods.values()) await agent.kill();
  }

  #listAddresses(): readonly string[] {
    return [...this.#pods.values()].map(({ address }) => address);
  }

  #startPod(pod: number, program: string, config: object): void {
    const settings = { ...config, retry_join: this.#listAddresses() };
    this.#pods.set(pod, this.#startAgent(`${this.#name}-${pod}`, program, settings));
  }

  #startAgent(name: string, command: string, config: object) {
    const address = `127.0.0.${++lastAddress}`;
    const path = join(directory, name);
    const addresses = { bind_addr: address, advertise_addr: address, client_addr: address };
    writeFileSync(`${path}.json`, JSON.stringify({ ...config, ...addresses }));
    const args = ["agent", `-node=${name}`, `-data-dir=${path}`, `-config-file=${path}.json`];
    return { address, agent: new RunningProgram({ command, args, logFile: `${path}.log` }) };
  }

  async #write(): Promise<void> {
    const key = `key-${this.#written.length}`;
    const url = `http://${this.#listAddresses()[0]}:8500/v1/kv/${key}`;
    await until("a write", async () => (await fetch(url, { method: "PUT" })).ok);
    this.#written.push(key);
  }

  /** Waits until every server is ready, sees the others, and has all writes. */
  async #checkServers(): Promise<void> {
    await this.#write();
    for (const { address, agent } of this.#pods.values()) {
      const get = (path: string) => fetch(`http://${address}:8500${path}`);
      await untilSucceeds(`${address} is ready`, async () => {
        assert((await get("/readyz")).ok, agent.log());
        const members = (await (await get("/v1/agent/members")).json()) as Record<
          string,
          unknown
        >[];
        const alive = members.filter(({ Status }) => Status === 1).map(({ Addr }) => Addr);
        assert.deepEqual(alive.sort(), this.#listAddresses().toSorted(), agent.log());
        assert.deepEqual(
          await (await get("/v1/kv/key-?keys&stale")).json(),
          this.#written.toSorted(),
        );
      });
    }
  }

  async #readStatefulSet() {
    return JSON.parse(await run(KUBECTL, ["get", "statefulset", this.#name, "-o=json"]));
  }

  /** Reports that the first server is down, while the last, which an update replaces first, is up. */
  async reportFirstServerDown(): Promise<void> {
    const pod = `${this.#name}-2`;
    await run(KUBECTL, ["create", "serviceaccount", "default"]);
    await run(KUBECTL, ["run", pod, "--image=kvorum"]);
    const status = { conditions: [{ type: "Ready", status: "True" }] };
    const patch = ["--subresource=status", "--type=merge", "-p", JSON.stringify({ status })];
    await run(KUBECTL, ["patch", "pod", pod, ...patch]);
    await this.reportRollout(2);
  }

  async reportRollout(readyReplicas = 3): Promise<void> {
    const observedGeneration = (await this.#readStatefulSet()).metadata.generation;
    const status = { observedGeneration, replicas: 3, readyReplicas, updatedReplicas: 3 };
    const patch = ["--subresource=status", "--type=merge", "-p", JSON.stringify({ status })];
    await run(KUBECTL, ["patch", "statefulset", this.#name, ...patch]);
  }
}

// The namespace has no route to the registry.
for (const build of [KEYLESS_CHART_BUILD, PREVIOUS_BUILD]) await buildOldRelease(build);

inNamespace("the chart manages the gossip key", { file: import.meta.url, tools: TOOLS }, () =>
  describe("the chart's gossip key", { timeout: 800_000 }, () => {
    const scope = new Scope();
    before(async () => {
      directory = createTempDirectory("chart");
      scope.defer(() => removeDirectory(directory));
      await startApiServer(directory, scope);
      await untilSucceeds("kube-apiserver", () => run(KUBECTL, ["get", "namespace", "default"]));
    });
    after(() => scope[Symbol.asyncDispose]());

    it("is generated for each release, enforced, and kept", async () => {
      await using release = new Release("new");
      assert.doesNotMatch(await release.upgrade("--install"), /WARNING/);
      const key = await release.readSecret();
      await release.start(PROGRAM);
      assert.equal(await release.admitsWithoutKey(), false);
      await release.upgrade("--set=clients.enabled=true");
      assert(!(await run(KUBECTL, ["get", "statefulset,daemonset", "-o=json"])).includes(key));
      await release.helm("uninstall");
      await release.upgrade("--install");
      assert.equal((await release.readConfig())["encrypt"], key);
      const other = new Release("other");
      await other.upgrade("--install");
      assert.notEqual(await other.readSecret(), key);
    });

    it("is not rolled out by default if that would cost the quorum", async () => {
      const release = new Release("quorum");
      await release.upgrade("--install");
      await release.reportFirstServerDown();
      await assert.rejects(release.upgrade(), /Only 2 of 3 servers are ready/);
      await release.upgrade("--set=checkQuorum=false");
      await release.reportRollout();
      await release.upgrade("--reset-values");
    });

    it("is not generated for servers that use another", async () => {
      const release = new Release("own");
      await release.upgrade("--install", "--set=gossip.secretName=mine");
      await assert.rejects(release.upgrade("--reset-values"), /not in the Secret own-gossip/);
    });

    it("keeps its step until the client agents have it too", async () => {
      await using release = new Release("clients");
      await release.upgrade("--install", "--set=gossip.step=1,clients.enabled=true");
      await release.start(PROGRAM);
      await assert.rejects(release.upgrade("--set=gossip.step=2"), /DaemonSet clients-agent/);
      const status = {
        observedGeneration: 1,
        desiredNumberScheduled: 2,
        updatedNumberScheduled: 2,
      };
      const patch = ["--subresource=status", "--type=merge", "-p", JSON.stringify({ status })];
      await run(KUBECTL, ["patch", "daemonset", "clients-agent", ...patch]);
      await release.upgrade("--set=gossip.step=2");
    });

    it("is added to a release without one in three steps, and the first can be undone", async (t) => {
      const previous = await oldProgram(t, PREVIOUS_BUILD);
      const keyless = await oldProgram(t, KEYLESS_CHART_BUILD);
      if (previous === undefined || keyless === undefined) return;
      await using release = new Release("old");
      await release.helm("install", join(dirname(dirname(keyless)), CHART));
      await release.start(previous);
      await release.holdUpgrade();
      await assert.rejects(release.upgrade("--set=gossip.step=3"), /gossip.step=1 first/);
      assert.match(await release.upgrade(), /not enforced yet.*gossip.step=2/s);
      await assert.rejects(release.upgrade("--set=gossip.step=2"), /still being updated/);
      await release.roll(PROGRAM);
      await release.helm("rollback", "1");
      await release.roll(previous);

      await release.upgrade("--reuse-values");
      await release.roll(PROGRAM);
      assert.equal(await release.admitsWithoutKey(), true);
      for (const step of [2, 3]) {
        await release.upgrade("--reuse-values", `--set=gossip.step=${step}`);
        await release.roll(PROGRAM);
      }
      assert.equal(await release.admitsWithoutKey(), false);
      const config = await release.readConfig();
      await release.upgrade("--reset-values");
      assert.deepEqual(await release.readConfig(), config);
    });
  }),
);
