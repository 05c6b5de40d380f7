import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { LATEST_DATA_FORMAT_VERSION } from "../../../src/cluster/storage/format.ts";
import { Cluster } from "../../support/cluster.ts";
import { findUnlockKey, readTree } from "../../support/machine.ts";
import { oldProgram, PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { cli, readFormat, removeServices, waitUntilHealthy, withLogs } from "./upgrade-support.ts";
import { readAllKeys, Writers } from "./writers.ts";

const SECRET = "correct-horse-battery-staple";
const REPLICAS = 3;
const AGENT_CONFIG = { server: undefined, engine: "none", enable_process_tasks: true };

interface Task {
  readonly ID: string;
  readonly NodeID: string;
  readonly Status: { readonly State: string };
}

/** Three managers that are operated with the commands in the manual. */
class Swarm implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly first: ServerProcess;
  unlockKey = "";

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.first = cluster.servers[0] ?? assert.fail();
  }

  static async plan(program: string): Promise<Swarm> {
    return new Swarm(
      await Cluster.plan({ servers: 3, program, prefix: "h", config: AGENT_CONFIG }),
    );
  }

  get servers(): readonly ServerProcess[] {
    return this.cluster.servers;
  }

  /** Runs a command on the first manager, using the CLI from the same version as that manager. */
  run(...args: readonly string[]): Promise<string> {
    return cli(this.first.executable, this.first, ...args);
  }

  async read<T>(path: string): Promise<T> {
    return (await this.first.api.json("GET", `/v1/${path}`)) as T;
  }

  useToken(token: string): void {
    for (const server of this.servers) server.api.token = token;
  }

  /** Creates a cluster with TLS, gossip encryption, ACLs and locked disks. */
  async create(): Promise<void> {
    for (const server of this.servers) server.start();
    for (const server of this.servers) await server.waitForHttp();
    const output = await this.run("init", "--listen-addr", this.first.address);
    this.useToken(/KVORUM_HTTP_TOKEN=(\S+)/.exec(output)?.[1] ?? assert.fail(output));
    this.unlockKey = findUnlockKey(await this.run("swarm", "update", "--autolock"));
    const joinToken = await this.run("swarm", "join-token", "-q", "manager");
    for (const server of this.servers.slice(1)) {
      await cli(
        server.executable,
        server,
        "swarm",
        "join",
        "--listen-addr",
        server.address,
        "--token",
        joinToken,
        `${this.first.address}:2377`,
      );
    }
    await this.waitUntilReady();
    await this.waitUntilEncrypted();
  }

  /** Starts a stopped manager, checks that it is locked, and unlocks it. */
  async startAndUnlock(server: ServerProcess): Promise<void> {
    server.start();
    await until(`${server.name} is locked`, async () =>
      (await server.api.request("GET", "/v1/engine/info")).body.includes('"locked"'),
    );
    const body = JSON.stringify({ UnlockKey: this.unlockKey });
    const response = await server.api.request("POST", "/v1/engine/swarm/unlock", {
      body,
      timeoutMs: 90_000,
    });
    assert.equal(response.status, 200, response.body.toString());
  }

  async waitUntilReady(): Promise<void> {
    await waitUntilHealthy(this.cluster);
    await until("exactly three nodes, all ready", async () => {
      const nodes =
        await this.read<readonly { readonly Status: { readonly State: string } }[]>("engine/nodes");
      return nodes.map(({ Status }) => Status.State).join() === "ready,ready,ready";
    });
  }

  async waitUntilEncrypted(): Promise<void> {
    const isComplete = ({ dataDirectory: dataFolder }: ServerProcess): boolean =>
      readFileSync(join(dataFolder, "encryption.json"), "utf8").includes('"complete":true');
    await until("all disks are encrypted", () => this.servers.every(isComplete));
  }

  /** Waits until the service has `count` running tasks on current nodes, and returns their IDs. */
  waitForTasks(count: number): Promise<readonly string[]> {
    return until(`${count} running tasks`, async () => {
      const nodes = (await this.read<readonly { readonly ID: string }[]>("engine/nodes")).map(
        ({ ID }) => ID,
      );
      const running = (await this.read<readonly Task[]>("engine/tasks")).filter(
        ({ Status }) => Status.State === "running",
      );
      const isComplete =
        running.length === count && running.every(({ NodeID }) => nodes.includes(NodeID));
      return isComplete && running.map(({ ID }) => ID).sort();
    });
  }

  /** Stops the tasks, kills every agent and deletes the disks. */
  async [Symbol.asyncDispose](): Promise<void> {
    await using _cluster = this.cluster;
    await removeServices(this.first);
  }
}

/** Adds a service that prints its secret, and returns a token that may write only below `app/`. */
async function deployApplication(swarm: Swarm): Promise<string> {
  const secretFile = join(swarm.first.directory, "secret");
  writeFileSync(secretFile, SECRET);
  await swarm.run("secret", "create", "password", secretFile);
  const script = 'echo "$(cat "$SECRETS_DIR/password")"; exec sleep 900';
  await swarm.run(
    "service",
    "create",
    "--detach",
    "--name=web",
    `--replicas=${REPLICAS}`,
    "--secret=password",
    "process",
    "sh",
    "-c",
    script,
  );
  await swarm.run("node", "update", "--label-add", "disk=ssd", "h2");
  await swarm.run(
    "acl",
    "policy",
    "create",
    "-name=app",
    '-rules=key_prefix "app/" { policy = "write" }',
  );
  const token = await swarm.run("acl", "token", "create", "-policy-name=app", "-format=json");
  return (JSON.parse(token) as { readonly SecretID: string }).SecretID;
}

async function upgrade(swarm: Swarm, writers: Writers): Promise<void> {
  await writers.progress(20);
  await Promise.all(swarm.servers.map((server) => server.stop()));
  for (const server of swarm.servers) server.executable = PROGRAM;
  await Promise.all(swarm.servers.map((server) => swarm.startAndUnlock(server)));
  await until("the data format is upgraded", () =>
    swarm.servers.every((server) => readFormat(server) === LATEST_DATA_FORMAT_VERSION),
  );
  await swarm.waitUntilReady();
}

/** Rotates the unlock key, both join tokens, the CA and the gossip key. */
async function rotateKeys(swarm: Swarm): Promise<void> {
  const wrappedKeys = (server: ServerProcess): string =>
    readFileSync(join(server.dataDirectory, "encryption.json"), "utf8");
  const before = swarm.servers.map(wrappedKeys);
  const unlockKey = await swarm.run("swarm", "unlock-key", "--rotate", "-q");
  assert.notEqual(unlockKey, swarm.unlockKey);
  swarm.unlockKey = unlockKey;
  await until("all managers use the new unlock key", () =>
    swarm.servers.every((server, index) => wrappedKeys(server) !== before[index]),
  );
  await swarm.waitUntilEncrypted();

  for (const role of ["worker", "manager"])
    await swarm.run("swarm", "join-token", "--rotate", role);
  const authority = await swarm.run("swarm", "ca");
  assert.notEqual(await swarm.run("swarm", "ca", "--rotate"), authority);
  await until(
    "the CA rotation ends",
    async () =>
      !(await swarm.read<{ readonly RootRotationInProgress: boolean }>("engine/swarm"))
        .RootRotationInProgress,
  );

  const [pool] = await swarm.read<readonly { readonly Keys: object }[]>("operator/keyring");
  const [oldKey] = Object.keys(pool?.Keys ?? {});
  const newKey = randomBytes(32).toString("base64");
  // A keyring operation fails if a member responds too late, and is safe to repeat.
  for (const flag of [`-install=${newKey}`, `-use=${newKey}`, `-remove=${oldKey}`])
    await untilSucceeds(`keyring ${flag}`, () => swarm.run("keyring", flag));

  // The rotated keys must also work after a restart.
  const restarted = swarm.servers[1] ?? assert.fail();
  await restarted.stop();
  await swarm.startAndUnlock(restarted);
  await swarm.waitUntilReady();
}

/**
 * Reads the KV entries and cluster objects, so that they can be compared before and after a
 * restore.
 */
async function readContents(swarm: Swarm): Promise<object> {
  const specs = async (kind: string): Promise<unknown> =>
    (
      await swarm.read<readonly { readonly ID: string; readonly Spec: object }[]>(`engine/${kind}`)
    ).map(({ ID, Spec }) => ({ ID, Spec }));
  const node = await swarm.read<{ readonly Spec: { readonly Labels: object } }>("engine/nodes/h2");
  return {
    keys: await readAllKeys(swarm.first, "consistent"),
    services: await specs("services"),
    secrets: await specs("secrets"),
    policies: await swarm.read("acl/policies"),
    labels: node.Spec.Labels,
  };
}

async function checkWorks(swarm: Swarm, appToken: string): Promise<void> {
  await swarm.waitUntilReady();
  await swarm.waitForTasks(REPLICAS);
  await until(
    "every task has read its secret",
    async () => (await swarm.run("service", "logs", "web")).split(SECRET).length > REPLICAS,
  );
  await until(
    "the nodes register their tasks",
    async () =>
      (await swarm.read<readonly unknown[]>("health/service/web?passing")).length === REPLICAS,
  );
  for (const { api, dataDirectory: dataFolder } of swarm.servers) {
    const status = async (method: string, key: string, token: string): Promise<number> =>
      (
        await api.requestWithRetry(method, `/v1/kv/${key}`, {
          headers: { "X-Consul-Token": token },
        })
      ).status;
    assert.deepEqual(
      [
        await status("DELETE", "app/key", appToken),
        await status("DELETE", "other", appToken),
        await status("GET", "app/key", ""),
      ],
      [200, 403, 403],
    );
    const plaintext = [...readTree(join(dataFolder, "raft"))].filter(([, bytes]) =>
      bytes.includes(appToken),
    );
    assert.deepEqual(plaintext, []);
  }
}

describe("a secure, encrypted cluster of the previous release", () => {
  it("is upgraded at once with its tasks running, rotates its keys, and is restored onto new machines", {
    timeout: 350_000,
  }, async (t) => {
    const old = await oldProgram(t, PREVIOUS_BUILD);
    if (old === undefined) return;
    const directory = createTempDirectory("backup");
    t.after(() => removeDirectory(directory));
    const backup = join(directory, "backup.snap");
    const keyFile = join(directory, "unlock.key");
    let [managementToken, appToken, expected] = ["", "", {}];

    {
      await using swarm = await Swarm.plan(old);
      await withLogs(swarm.servers, async () => {
        await swarm.create();
        managementToken = swarm.first.api.token;
        appToken = await deployApplication(swarm);
        const tasks = await swarm.waitForTasks(REPLICAS);
        await using writers = new Writers(swarm.cluster, 2, 50);
        await upgrade(swarm, writers);
        assert.deepEqual(await swarm.waitForTasks(REPLICAS), tasks);
        await rotateKeys(swarm);
        await writers.progress(20);
        await writers.stop();
        await writers.check();
        await checkWorks(swarm, appToken);
        expected = await readContents(swarm);
        await swarm.run("snapshot", "save", backup);
        writeFileSync(keyFile, swarm.unlockKey);
      });
    }

    await using swarm = await Swarm.plan(PROGRAM);
    await withLogs(swarm.servers, async () => {
      await swarm.create();
      await swarm.run("snapshot", "restore", `-key-file=${keyFile}`, backup);
      swarm.useToken(managementToken);
      assert.deepEqual(await readContents(swarm), expected);
      await checkWorks(swarm, appToken);

      await Promise.all(swarm.servers.map((server) => server.kill()));
      await Promise.all(swarm.servers.map((server) => swarm.startAndUnlock(server)));
      await checkWorks(swarm, appToken);
      assert.deepEqual(await readContents(swarm), expected);
      await swarm.run("service", "scale", "--detach", `web=${REPLICAS + 1}`);
      await swarm.waitForTasks(REPLICAS + 1);
    });
  });
});
