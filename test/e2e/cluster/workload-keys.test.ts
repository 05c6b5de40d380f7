// Uses the address and the token that process tasks get, with and without ACLs.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { Cluster } from "../../support/cluster.ts";
import { TestApi } from "../../support/kubernetes-api.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const ROOT = "0f6f4c3e-6d5b-4a39-9c1e-3b7a52d8e901";
const LABELS = { "kvorum.keys.read": "shop/", "kvorum.keys.write": "jobs/" };
const SCRIPT = `echo "$CONSUL_HTTP_ADDR $CONSUL_HTTP_TOKEN" > "$0"
  while [ -e "$0" ] && kill -0 ${process.pid}; do sleep 1; done`;

interface Caller {
  readonly address: string;
  readonly token: string;
}

/** Sends a request such as `GET kv/a`. */
async function send({ address, token }: Caller, line: string, body?: unknown) {
  const [method = "", path] = line.split(" ");
  const response = await fetch(`http://${address}/v1/${path}`, {
    method,
    headers: { "X-Consul-Token": token },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  return { status: response.status, text: await response.text() };
}

async function expectStatus(status: number, caller: Caller, ...lines: string[]): Promise<void> {
  for (const line of lines) assert.equal((await send(caller, line)).status, status, line);
}

for (const hasAcls of [true, false])
  describe(`a task's access to keys ${hasAcls ? "with" : "without"} ACLs`, {
    timeout: 300_000,
  }, () => {
    const directory = createTempDirectory("keys");
    let cluster: Cluster;
    let server: ServerProcess;
    let admin: Caller;
    let task: Caller;

    const buildCommand = (name: string) => ["sh", "-c", SCRIPT, join(directory, name)];
    const buildService = (Name: string) => ({
      Name,
      Labels: LABELS,
      TaskTemplate: { ContainerSpec: { Image: "process", Command: buildCommand(Name) } },
    });
    async function waitForTask(name: string): Promise<Caller> {
      const text = await until(name, () => readFileSync(join(directory, name), "utf8"));
      const [address = "", token = ""] = text.trim().split(" ");
      return { address, token };
    }
    async function deploy(name: string, spec: object = {}): Promise<Caller> {
      const { status, text } = await send(admin, "POST engine/services/create", {
        ...buildService(name),
        ...spec,
      });
      assert.equal(status, 201, text);
      return waitForTask(name);
    }
    async function kvorum({ address, token }: Caller, ...args: string[]): Promise<string> {
      const env = {
        PATH: process.env["PATH"],
        HOME: directory,
        CONSUL_HTTP_ADDR: address,
        CONSUL_HTTP_TOKEN: token,
      };
      return (await promisify(execFile)(PROGRAM, args, { env })).stdout;
    }

    before(async () => {
      const tokens = { master: ROOT, agent: ROOT, default: ROOT };
      const acl = hasAcls ? { enabled: true, default_policy: "deny", tokens } : {};
      const config = { acl, bootstrap_expect: 1, enable_process_tasks: true, engine: "none" };
      cluster = await Cluster.plan({ servers: 1, config });
      server = cluster.servers[0] ?? assert.fail("no server");
      server.start();
      admin = { address: `${server.address}:8500`, token: hasAcls ? ROOT : "" };
      for (const key of ["shop/a", "shopping"])
        await until(key, async () => (await send(admin, `PUT kv/${key}`, 1)).status === 200);
      task = await deploy("web");
    });
    after(async () => {
      await cluster?.[Symbol.asyncDispose]();
      removeDirectory(directory);
    });

    it("covers only the declared prefixes", async () => {
      assert.match(task.address, /^127\.0\.0\.1:/);
      await expectStatus(200, admin, "GET kv/shopping", "GET kv/?recurse", "GET kv/?keys");
      for (const caller of [task, { ...task, address: admin.address }]) {
        await expectStatus(200, caller, "GET kv/shop/a", "PUT kv/jobs/a", "GET kv/jobs/a");
        await expectStatus(
          403,
          caller,
          "GET kv/shopping",
          "GET kv/shopping?stale",
          "PUT kv/shop/a",
          "DELETE kv/?recurse",
          "GET expiry/kv/shopping",
          "GET catalog/nodes",
        );
        const tree = [{ KV: { Verb: "get-tree", Key: "s" } }];
        const lists = [
          send(caller, "GET kv/?recurse"),
          send(caller, "GET kv/?keys"),
          send(caller, "PUT txn", tree),
        ];
        for (const { text } of await Promise.all(lists))
          assert.deepEqual(text.match(/shop[^"]+/g), ["shop/a"]);
        const write = [{ KV: { Verb: "delete", Key: "shopping" } }];
        assert.equal((await send(caller, "PUT txn", write)).status, 409);
      }
      assert.match(await kvorum(admin, "kv", "history", "jobs/a"), / task:\w+ .* web$/m);
    });

    it("includes nothing of the agent's authority", async () => {
      const served = ["GET kv/shop/a", "GET agent/self", "GET status/leader", "GET session/list"];
      await expectStatus(200, task, ...served);
      for (const token of ["", ROOT, `${task.token}x`])
        await expectStatus(403, { ...task, token }, ...served, "PUT kv/jobs/a");
      await expectStatus(
        403,
        task,
        "GET snapshot",
        "GET agent/members",
        "GET engine/services",
        "GET kv/shop/a?dc=other",
      );
      assert.doesNotMatch((await send(task, "GET agent/self")).text, /DebugConfig/);
      assert.ok(!(await send(admin, "GET engine/tasks")).text.includes(task.token));
    });

    it("includes locks, but not the sessions of others", async () => {
      assert.equal(await kvorum(task, "lock", "jobs/lock", "echo held"), "held\n");
      const { ID } = JSON.parse((await send(admin, "PUT session/create")).text);
      await expectStatus(403, task, `PUT session/destroy/${ID}`, `PUT session/renew/${ID}`);
      assert.ok(!(await send(task, "GET session/list")).text.includes(ID));
    });

    it("ends with the task, also for an open stream", async () => {
      const brief = await deploy("brief");
      const stream = await fetch(`http://${brief.address}/v1/changes/kv/s?token=${brief.token}`);
      await expectStatus(200, admin, "PUT kv/shopping", "DELETE engine/services/brief");
      await until("a refusal", async () => (await send(brief, "GET kv/shop/a")).status === 403);
      await expectStatus(200, admin, "PUT kv/shop/later");
      assert.deepEqual((await stream.text()).match(/shop[^"]+/g), ["shop/a"]);
    });

    it("frees the task's locks without their delay once it has exited", async () => {
      const holder = await deploy("holder");
      const createSession = async (caller: Caller): Promise<string> =>
        JSON.parse((await send(caller, "PUT session/create", { LockDelay: "60s" })).text).ID;
      const acquire = async (caller: Caller, id: string) =>
        (await send(caller, `PUT kv/jobs/leader?acquire=${id}`)).text.trim();
      const [held, waiting] = [await createSession(holder), await createSession(task)];
      assert.equal(await acquire(holder, held), "true");
      assert.equal(await acquire(task, waiting), "false");
      await expectStatus(200, admin, "DELETE engine/services/holder");
      await until(
        "the session's end",
        async () => !(await send(admin, "GET session/list")).text.includes(held),
      );
      assert.equal(await acquire(task, waiting), "true");
    });

    it("keeps the lock of a completed job for its session's TTL", async () => {
      const job = await deploy("hourly", { Mode: { ReplicatedJob: {} } });
      const lock = async (caller: Caller, key: string, session: object): Promise<string> => {
        const { ID } = JSON.parse((await send(caller, "PUT session/create", session)).text);
        return (await send(caller, `PUT kv/jobs/${key}?acquire=${ID}`)).text.trim();
      };
      assert.equal(await lock(job, "sent", { TTL: "1h" }), "true");
      assert.equal(await lock(job, "running", {}), "true");
      rmSync(join(directory, "hourly"));
      await until("the job's end", async () => (await lock(admin, "running", {})) === "true");
      await expectStatus(200, admin, "DELETE engine/services/hourly");
      assert.equal(await lock(admin, "sent", {}), "false");
    });

    if (hasAcls)
      it("is refused to an operator who lacks it", async () => {
        await send(admin, "PUT acl/policy", { Name: "ops", Rules: 'operator = "write"' });
        const created = await send(admin, "PUT acl/token", { Policies: [{ Name: "ops" }] });
        const operator = { ...admin, token: JSON.parse(created.text).SecretID };
        const reply = await send(operator, "POST engine/services/create", buildService("other"));
        assert.equal(reply.status, 403);
        await assert.rejects(kvorum(operator, "service", "exec", "web", "true"), /caller lacks/);
      });

    if (hasAcls)
      it("shows its locks and its service only to tokens that may read them", async () => {
        const createCaller = async (Name: string, Rules: string): Promise<Caller> => {
          await send(admin, "PUT acl/policy", { Name, Rules });
          const created = await send(admin, "PUT acl/token", { Policies: [{ Name }] });
          return { ...admin, token: JSON.parse(created.text).SecretID };
        };
        const session = JSON.parse((await send(task, "PUT session/create", {})).text).ID;
        await send(task, `PUT kv/jobs/held?acquire=${session}`);
        const foreign = JSON.parse((await send(admin, "PUT session/create", {})).text).ID;
        await send(admin, `PUT kv/jobs/foreign?acquire=${foreign}`);

        const details = "GET engine/services/web/details";
        const { text } = await send(admin, details);
        assert.match(text, /jobs\/held/);
        assert.doesNotMatch(text, /jobs\/foreign/);
        const viewer = await createCaller("viewer", 'operator = "read"');
        assert.deepEqual(JSON.parse((await send(viewer, details)).text).Keys.Locks, []);

        const history = "GET kv-history/versions/jobs/held";
        const reader = await createCaller("reader", 'key_prefix "" { policy = "read" }');
        assert.equal(JSON.parse((await send(admin, history)).text)[0].Service, "web");
        assert.equal(JSON.parse((await send(reader, history)).text)[0].Service, undefined);
      });

    it("works for the pods of a Deployment", async () => {
      const kubeconfig = await until("a kubeconfig", () => kvorum(admin, "kubeconfig"));
      const get = (name: string) =>
        new RegExp(`${name}"?: "?([^"\\s]+)`).exec(kubeconfig)?.[1] ?? "";
      const ca = Buffer.from(get("authority-data"), "base64").toString();
      await using api = TestApi.connect(get("server"), ca, get("token"));
      const labels = { app: "pod" };
      const containers = [{ name: "pod", image: "process", command: buildCommand("pod") }];
      const template = { metadata: { labels, annotations: LABELS }, spec: { containers } };
      await api.create("/apis/apps/v1/namespaces/default/deployments", {
        metadata: { name: "pod" },
        spec: { selector: { matchLabels: labels }, template },
      });
      const pod = await waitForTask("pod");
      await expectStatus(200, pod, "GET kv/shop/a");
      await expectStatus(403, pod, "GET kv/shopping");
      if (!hasAcls) return;
      const Rules = 'kubernetes_namespace "default" { policy = "write" }';
      await send(admin, "PUT acl/policy", { Name: "tenant", Rules });
      assert.match((await send(pod, "GET kv/shop/a")).text, /policy tenant can write to namespace/);
    });

    it("survives a snapshot restore and a restart of the agent", async () => {
      const { body } = await server.api.request("GET", "/v1/snapshot");
      assert.equal((await server.api.request("PUT", "/v1/snapshot", { body })).status, 200);
      await server.kill();
      server.start();
      await until("a read", async () => (await send(task, "GET kv/shop/a")).status === 200);
    });
  });
