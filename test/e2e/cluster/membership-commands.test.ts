import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer as createHttpServer, request as httpRequest } from "node:http";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { verifyReplicas } from "../../support/final-verification.ts";
import { findUnlockKey, Machine } from "../../support/machine.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

describe("commands that change an agent's membership", { timeout: 340_000 }, () => {
  const directory = createTempDirectory("membership");
  let [h1, h2, h3] = [] as unknown as [Machine, Machine, Machine];
  let unlockKey = "";

  before(async () => {
    const network = await freeLoopback();
    const create = (number: number, env = {}): Machine =>
      new Machine({
        name: `h${number}`,
        address: `${network}.${number}`,
        directory: join(directory, String(number)),
        env,
      });
    // Point h1 at an unreachable Docker Engine. This delays `swarm init`, so that the command
    // finishes long after the agent has restarted.
    [h1, h2, h3] = [create(1, { DOCKER_HOST: `tcp://${network}.1:2375` }), create(2), create(3)];
    h1.settings = {};
    await Promise.all([h1, h2, h3].map((machine) => machine.start()));
  });

  after(async () => {
    try {
      await verifyReplicas([h1, h2, h3]);
    } finally {
      await Promise.all([h1, h2, h3].map((machine) => machine.kill()));
      removeDirectory(directory);
    }
  });

  async function withServerPortOccupied(machine: Machine, run: () => Promise<void>): Promise<void> {
    const listener = createServer().listen(8300, machine.address);
    await once(listener, "listening");
    await run().finally(() => listener.close());
  }

  async function crashAndUnlock(machine: Machine): Promise<void> {
    await machine.kill();
    await machine.start();
    assert.equal(await machine.state(), "locked");
    await machine.run(["swarm", "unlock"], unlockKey);
  }

  it("reports why init failed, and leaves the agent outside any swarm after a restart", async () => {
    await withServerPortOccupied(h2, async () => {
      for (const command of [["init"], ["swarm", "init"]]) {
        const { code, out, err } = await h2.try([...command, "--listen-addr", h2.address]);
        assert.deepEqual([code, out], [1, ""]);
        assert.match(err, /^Error response from daemon: Cannot listen on .*:8300/);
      }
    });
    assert.equal(existsSync(join(h2.dataDir, "swarm.json")), false);
    await h2.kill();
    await h2.start();
    assert.equal(await h2.state(), "inactive");
  });

  it("reports settings that the new swarm rejects", async () => {
    const { code, err } = await h2.try([
      "swarm",
      "init",
      "--listen-addr",
      h2.address,
      "--cert-expiry",
      "1m",
    ]);
    assert.equal(code, 1);
    assert.match(err, /minimum certificate expiry time/);
    await h2.run(["swarm", "leave", "--force"]);
  });

  it("prints an unlock key that decrypts the data directory even if the agent crashes immediately", async () => {
    unlockKey = findUnlockKey(
      await h1.run(["swarm", "init", "--listen-addr", h1.address, "--autolock"]),
    );
    h1.settings = { engine: "none" };
    await crashAndUnlock(h1);
  });

  it("reports why unlock failed, and can be unlocked later", async () => {
    await h1.kill();
    await h1.start();
    await withServerPortOccupied(h1, async () => {
      const { code, err } = await h1.try(["swarm", "unlock"], unlockKey);
      assert.equal(code, 1);
      assert.match(err, /Cannot listen on .*:8300/);
    });
    assert.equal(await h1.state(), "locked");
    await h1.run(["swarm", "unlock"], unlockKey);
    await until("h1 is active", async () => (await h1.state()) === "active");
  });

  it("reports why join failed, and can join later", async () => {
    await withServerPortOccupied(h2, () =>
      assert.rejects(h2.join(h1, "manager"), /Cannot listen on .*:8300/),
    );
    assert.equal(await h2.state(), "inactive");
    await h2.join(h1, "manager");
    await h3.join(h1, "manager");
  });

  it("excludes a manager from the quorum if it was demoted and removed while down", async () => {
    const nodes = (): Promise<readonly string[]> =>
      h1.lines(["node", "ls", "--format", "{{.Hostname}} {{.Status}} {{.ManagerStatus}}"]);
    await until(
      "three managers vote",
      async () => (await nodes()).filter((line) => /Leader|Reachable/.test(line)).length === 3,
    );
    await h3.kill();
    await until("h3 is down", async () =>
      (await nodes()).some((line) => line.startsWith("h3 Down")),
    );
    await h1.run(["node", "demote", "h3"]);
    await h1.run(["node", "rm", "h3"]);

    assert.match((await h2.try(["swarm", "leave"])).err, /leaves 1 managers out of 2/);
    await until("h3 has left the pool", async () =>
      /^h3 .* left /m.test(await h1.run(["members"])),
    );
    await until("autopilot is healthy without h3", async () => {
      const response = await fetch(`http://${h1.address}:8500/v1/operator/autopilot/health`);
      return !(await response.text()).includes('"h3"') && response.ok;
    });
    await h1.run(["node", "demote", "h2"]);
    await until(
      "h1 is the only manager",
      async () => (await nodes()).map((line) => line.trim()).join() === "h1 Ready Leader,h2 Ready",
    );
  });

  it("preserves autolock and the unlock key after --force-new-cluster", async () => {
    await h1.run(["swarm", "init", "--force-new-cluster", "--listen-addr", h1.address]);
    assert.equal(await h1.run(["swarm", "unlock-key", "-q"]), unlockKey);
    await crashAndUnlock(h1);
  });

  it("prints the new unlock key if the manager crashes before it responds to a rotation", async (t) => {
    // This proxy forwards requests, but kills the agent instead of returning the update's response.
    const proxy = createHttpServer((request, response) => {
      const { method, url: path, headers } = request;
      const forwarded = httpRequest(
        { host: h1.address, port: 8500, method, path, headers },
        (reply) => {
          if (method === "POST") void h1.kill().then(() => response.destroy());
          else reply.pipe(response.writeHead(reply.statusCode ?? 500, reply.headers));
          reply.on("error", () => response.destroy());
        },
      );
      request.pipe(forwarded);
    }).listen(8501, h1.address);
    t.after(() => proxy.close());
    await once(proxy, "listening");
    await until("h1 is active", async () => (await h1.state()) === "active");

    const { code, err } = await h1.try([
      "swarm",
      "unlock-key",
      "--rotate",
      `--http-addr=${h1.address}:8501`,
    ]);

    assert.equal(code, 1);
    unlockKey = findUnlockKey(err);
    await crashAndUnlock(h1);
  });

  it("starts unlocked after a crash that immediately follows swarm leave", async () => {
    await h1.run(["swarm", "leave", "--force"]);
    await h1.kill();
    await h1.start();
    assert.equal(await h1.state(), "inactive");
  });
});
