import assert from "node:assert/strict";
import { createConnection } from "node:net";
import { describe, it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { getProgramFamily, PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { Writers } from "./writers.ts";

/** The API's status code for a failed member. */
const FAILED = 4;

describe("restarting servers", { timeout: 400_000 }, () => {
  it("loses no writes in a rolling restart under load", async () => {
    await using cluster = await Cluster.form({ servers: 3, config: { leave_on_terminate: false } });
    await using writers = new Writers(cluster, 6);
    for (const server of cluster.servers) {
      await writers.progress(50);
      await server.stop();
      await writers.progress(20);
      server.start();
      await cluster.waitForVoters();
    }
    await writers.stop();
    await writers.check();
  });

  it("keeps the data of a single server, which exits with 0 on SIGTERM (Consul: 1)", async () => {
    await using cluster = await Cluster.form({ servers: 1 });
    const server = await cluster.leader();
    await server.api.put("kept", "yes");
    assert.equal(await server.stop(), getProgramFamily(PROGRAM) === "consul" ? 1 : 0);
    server.start();
    await cluster.leader();
    assert.equal(await server.api.get("kept"), "yes");
  });

  it("lets a paused follower catch up without a restart or a leader change", async () => {
    // failed servers remain voters
    const autopilot = { server_stabilization_time: "100ms", cleanup_dead_servers: false };
    // A leader whose disk stalls steps down, which must not be mistaken for the follower's doing.
    const performance = { raft_multiplier: 5 };
    await using cluster = await Cluster.form({ servers: 3, config: { autopilot, performance } });
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    assert(follower !== undefined);
    follower.freeze();
    // Gossip needs a probe and a suspicion timeout to mark a member failed, which outlasts an
    // election timeout.
    await until("the follower is marked failed", async () => {
      const members = (await leader.api.json("GET", "/v1/agent/members")) as readonly {
        readonly Name: string;
        readonly Status: number;
      }[];
      return members.some(({ Name, Status }) => Name === follower.name && Status === FAILED);
    });
    await leader.api.put("meanwhile", "yes");
    follower.thaw();
    await until(
      "the follower has caught up",
      async () => (await follower.api.get("meanwhile", "stale")) === "yes",
    );
    for (let n = 0; n < 200; n++) await leader.api.put("afterwards", String(n));
    await until(
      "the follower replicates new writes",
      async () => (await follower.api.get("afterwards", "stale")) === "199",
    );
    assert.equal(
      (await cluster.leader()).name,
      leader.name,
      "a follower must not mistake its own pause for a leader failure",
    );
  });
});

describe("a paused leader", { timeout: 400_000 }, () => {
  it("does not serve a stale result for a default read that was sent during the pause (Raft thesis §6.4.1)", async (t) => {
    if (getProgramFamily(PROGRAM) === "consul") return t.diagnostic("Consul does not promise this");
    await using cluster = await Cluster.form({ servers: 3 });
    for (let round = 0; round < 3; round++) {
      const old = await cluster.leader();
      await old.api.put("truth", `old ${round}`);
      const reads = await Promise.all(Array.from({ length: 10 }, () => prepareRead(old)));
      old.freeze();
      for (const read of reads) read.send();
      const others = cluster.servers.filter((server) => server !== old);
      await until(
        "the other servers accept a write",
        async () =>
          (
            await others[0]?.api.request("PUT", "/v1/kv/truth", {
              body: `new ${round}`,
              timeoutMs: 5_000,
            })
          )?.status === 200,
      );
      old.thaw();
      for (const read of reads) {
        const response = await read.answer;
        if (response.startsWith("HTTP/1.1 200"))
          assert.match(response, new RegExp(`new ${round}$`));
      }
      await cluster.waitForVoters();
    }
  });
});

/**
 * Opens a connection for a read with default consistency. `send` sends the request. `answer`
 * resolves with the raw response, or with an empty string if the connection was reset.
 */
function prepareRead(
  server: ServerProcess,
): Promise<{ send(): void; readonly answer: Promise<string> }> {
  return new Promise((resolve, reject) => {
    const socket = createConnection({ host: server.address, port: 8500 });
    socket.once("error", reject);
    socket.once("connect", () => {
      const response = new Promise<string>((done) => {
        let text = "";
        socket.on("data", (bytes) => {
          text += bytes.toString("latin1");
        });
        socket.on("error", () => done(text));
        socket.on("close", () => done(text));
      });
      resolve({
        send: () =>
          socket.write("GET /v1/kv/truth?raw HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"),
        answer: response,
      });
    });
  });
}
