import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { chmodSync, chownSync, existsSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { freeLoopback } from "../../support/addresses.ts";
import { Machine } from "../../support/machine.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

const NOBODY = 65_534;
const LEAVE = ["swarm", "leave", "--force"];

/** Sends a request as a local user, by default the agents' own, and returns the status. */
async function curl(uid: number | undefined, args: readonly string[]): Promise<number> {
  const flags = ["-q", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"];
  const { stdout } = await promisify(execFile)("curl", [...flags, ...args], {
    uid,
    gid: uid,
    cwd: "/",
  });
  return Number(stdout);
}

const network = await freeLoopback();

describe("recovery without a leader", { timeout: 600_000 }, () => {
  const directory = createTempDirectory("leaderless");
  chmodSync(directory, 0o755);
  const create = (name: string, host: number): Machine =>
    new Machine({ name, address: `${network}.${host}`, directory: join(directory, name) });
  const [lost, survivor, worker] = [create("lost", 1), create("survivor", 2), create("worker", 3)];
  const machines = [lost, survivor, worker];
  after(async () => {
    await Promise.all(machines.map((machine) => machine.kill()));
    removeDirectory(directory);
  });
  const socket = join(directory, "http.sock");
  const api = `http://${survivor.address}:8500/v1`;
  survivor.settings = {
    engine: "none",
    engine_api: `tcp://${survivor.address}:2375`,
    addresses: { http: `${survivor.address} unix://${socket}` },
    http_config: { allow_admin_from: ["127.0.0.0/8"] },
  };
  let token = "";
  const waitForTwoVoters = () =>
    until("both managers vote", async () =>
      /2 voters, leader/.test((await survivor.try(["status"])).out),
    );

  async function assertIsCurrent(snapshot: string): Promise<void> {
    const compare = ["kv", "restore", "-dry-run", `-snapshot=${directory}/${snapshot}`, "order"];
    assert.equal(await survivor.run(compare), "0 to create, 0 to update, 0 to delete");
  }

  before(async () => {
    await Promise.all(machines.map((machine) => machine.start()));
    await lost.init();
    token = lost.token;
    await survivor.join(lost, "manager");
    await worker.join(lost, "worker");
    await waitForTwoVoters();
    await survivor.run(["kv", "put", "order", "teapot"]);
    // The next write tells the follower that this one is committed, which a read does not prove.
    await survivor.run(["kv", "put", "next", ""]);
    await until("the key is applied", () => survivor.run(["kv", "get", "-stale", "order"]));
  });

  it("root needs a token while there is a leader", async () => {
    for (const machine of [survivor, worker]) {
      machine.token = "";
      assert.match((await machine.try(LEAVE)).err, /Permission denied/);
    }
  });

  it("a server that has lost its leader saves its data, and denies no unknown token", async () => {
    survivor.token = token;
    await lost.kill();
    await until("the leader is missed", async () =>
      /No leader/.test((await survivor.try(["status"])).out),
    );
    await survivor.run(["snapshot", "save", "-stale", join(directory, "stale.snap")]);
    assert.equal(await curl(undefined, [`${api}/agent/self?token=${randomUUID()}`]), 500);
  });

  it("after a restart, status points to the recovery", async () => {
    await survivor.kill();
    await survivor.start();
    const { code, out, err } = await survivor.try(["status"]);
    assert.equal(code, 2, err);
    assert.match(out, /No leader.*kvorum recover/s);
    assert.match(out, /^[\d.]+:\d+ +voter .* Running$/m, "the public table has no node names");
    assert.doesNotMatch(out + err, /token/i);
  });

  it("snapshot save says why it cannot save, and reads fail with 500", async () => {
    const file = join(directory, "empty.snap");
    const paths = [
      "agent/self",
      "agent/members",
      "engine/nodes",
      "operator/kvorum/raft",
      "kv/order",
    ];
    const [{ err }, ...statuses] = await Promise.all([
      survivor.try(["snapshot", "save", "-stale", file]),
      ...paths.map((path) => curl(undefined, [`${api}/${path}?stale&token=${token}`])),
    ]);
    assert.match(err, /has not applied its log since it started/);
    assert.equal(existsSync(file), false);
    assert.deepEqual(
      statuses,
      paths.map(() => 500),
    );
  });

  it("other users, proxies and browsers can neither recover nor leave", async (t) => {
    if (process.getuid?.() !== 0) return cannotRun(t, "root");
    chownSync(socket, 0, NOBODY);
    chmodSync(socket, 0o660);
    const callers: readonly (readonly [uid: number, ...flags: string[]])[] = [
      [NOBODY],
      [NOBODY, "--unix-socket", socket],
      [0, "-H", "X-Forwarded-For: 192.0.2.1"],
      [0, "-H", `Origin: http://${survivor.address}:8500`],
    ];
    const attempts = callers.flatMap(([uid, ...flags]) =>
      ["init?", "leave?force=1&"].map(async (action) => {
        const send = (secret: string) =>
          curl(uid, [
            ...flags,
            "-d",
            '{"ForceNewCluster":true}',
            `${api}/engine/swarm/${action}token=${secret}`,
          ]);
        assert.deepEqual(
          [await send(""), await send(token)],
          [403, 500],
          `${uid} ${flags} ${action}`,
        );
      }),
    );
    await Promise.all(attempts);
  });

  it("the Engine API admits root, and no other user", async (t) => {
    if (process.getuid?.() !== 0) return cannotRun(t, "root");
    // The request is invalid, which only an authorized caller finds out.
    const body = ["-H", "Content-Type: application/json", "-d", '{"AccessToken":"x"}'];
    const args = [
      ...body,
      "-H",
      `X-Consul-Token: ${token}`,
      `http://${survivor.address}:2375/swarm/init`,
    ];
    assert.deepEqual(await Promise.all([curl(0, args), curl(NOBODY, args)]), [400, 503]);
  });

  const recover = ["swarm", "init", "--force-new-cluster", "--listen-addr", survivor.address];
  it("root recovers with a token that cannot be checked, and keeps the data", async () => {
    assert.match(await survivor.run(recover), /is now a manager.*SWMTKN/s);
    assert.equal(await survivor.run(["kv", "get", "order"]), "teapot");
    await assertIsCurrent("stale.snap");
  });

  for (const [machine, role] of [
    [worker, "worker"],
    [lost, "manager"],
  ] as const)
    it(`a removed ${role} leaves as root, and joins again`, async () => {
      await machine.kill();
      if (role === "manager") await survivor.run(["node", "demote", machine.name]);
      await until("the node is removed", () =>
        survivor.run(["node", "rm", "--force", machine.name]),
      );
      machine.token = "";
      await machine.start();
      await machine.run(LEAVE);
      await machine.join(survivor, role);
      assert.equal(await machine.run(["kv", "get", "order"]), "teapot");
    });

  it("a restarted server does not save its last Raft snapshot as the current data", async () => {
    await waitForTwoVoters();
    await survivor.run(["kv", "put", "order", "kettle"]);
    await Promise.all(machines.map((machine) => machine.kill()));
    await survivor.start();
    assert.equal(await survivor.run(["kv", "get", "-stale", "order"]), "teapot");
    const { err } = await survivor.try(["snapshot", "save", "-stale", join(directory, "old.snap")]);
    assert.match(err, /has not applied its log since it started/);
    assert.match(err, /kvorum recover/);
    await survivor.kill();
    await survivor.try([
      "operator",
      "raft",
      "salvage",
      `-out=${directory}/salvaged.snap`,
      survivor.dataDir,
    ]);
    await survivor.start();
  });

  it("root recovers without a token, and ACLs apply again", async () => {
    survivor.token = "";
    assert.match(await survivor.run(recover), /is now a manager.*with your ACL token/s);
    assert.match((await survivor.try(LEAVE)).err, /Permission denied/);
    survivor.token = token;
    assert.equal(await survivor.run(["kv", "get", "order"]), "kettle");
    await assertIsCurrent("salvaged.snap");
  });
});
