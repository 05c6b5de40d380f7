import assert from "node:assert/strict";
import { join } from "node:path";
import { getVoterIds, RAFT_MULTIPLIER } from "../../../support/cluster.ts";
import { verifyReplicas } from "../../../support/final-verification.ts";
import { shell } from "../../../support/in-namespace.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { PROGRAM } from "../../../support/programs.ts";
import { ServerProcess } from "../../../support/server-process.ts";
import { until } from "../../../support/until.ts";

/** A service that lists the servers. */
export interface Inventory {
  /** The only entry of each agent's `retry_join`. */
  readonly entry: string;
  /** The credential that the agents use. */
  readonly secret: string;
  add(address: string): Promise<void>;
  remove(address: string): Promise<void>;
}

/** Agents on loopback addresses, for a test in its own network namespace. */
export class Site implements AsyncDisposable {
  readonly #directory = createTempDirectory("auto-join");
  readonly #agents: ServerProcess[] = [];

  start(number: number, config: object, flags: readonly string[] = []): ServerProcess {
    const agent = new ServerProcess({
      program: PROGRAM,
      name: `n${number}`,
      address: `127.0.0.${number}`,
      directory: join(this.#directory, `n${number}`),
      flags,
      config: {
        engine: "none",
        retry_interval: "1s",
        performance: { raft_multiplier: RAFT_MULTIPLIER, leave_drain_time: "0s" },
        autopilot: { server_stabilization_time: "100ms" },
        ...config,
      },
      env: { AWS_EC2_METADATA_SERVICE_ENDPOINT: "http://127.0.0.1:1" },
    });
    this.#agents.push(agent);
    agent.start();
    return agent;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#agents.map((agent) => agent.kill()));
    removeDirectory(this.#directory);
  }
}

/**
 * Forms a cluster of three servers and a client. Then replaces all servers while the client is
 * suspended and unreachable, so that only a new lookup can connect it to their successors.
 */
export async function formAndReplaceServers(inventory: Inventory): Promise<void> {
  await using site = new Site();
  const retry_join = [inventory.entry];
  const startServers = (numbers: readonly number[]): Promise<ServerProcess[]> =>
    Promise.all(
      numbers.map(async (number) => {
        await inventory.add(`127.0.0.${number}`);
        return site.start(number, { retry_join, bootstrap_expect: 3 });
      }),
    );
  const waitForVoters = (server: ServerProcess, count: number): Promise<boolean> =>
    until(`${count} voters`, async () => (await getVoterIds(server)).length === count, 90_000);

  const client = site.start(20, { retry_join, server: false });
  await until("an empty lookup is logged", () => /found no address/.test(client.logTail()), 60_000);
  const oldServers = await startServers([2, 3, 4]);
  await until("the first write", () => client.api.put("kept", "yes"), 90_000);

  const dropGossip = `INPUT -d ${client.address} -p udp --dport 8301 -j DROP`;
  const rules = [dropGossip, dropGossip.replace("udp", "tcp")];
  for (const rule of rules) shell(`iptables -w -A ${rule}`);
  client.freeze();
  const newServers = await startServers([12, 13, 14]);
  const [successor] = newServers;
  assert.ok(successor);
  await waitForVoters(successor, 6);
  for (const [at, server] of oldServers.entries()) {
    await inventory.remove(server.address);
    await server.api.request("PUT", "/v1/agent/leave", { timeoutMs: 60_000 });
    await server.process.exited;
    await waitForVoters(successor, 5 - at);
  }

  const countJoins = (): number => client.logTail(10_000).split("Join completed").length;
  const earlierJoins = countJoins();
  client.thaw();
  await until("another join", () => countJoins() > earlierJoins, 120_000);
  for (const rule of rules) shell(`iptables -w -D ${rule}`);
  await until("a write to the new servers", () => client.api.put("later", "yes"), 120_000);
  assert.equal((await client.api.request("GET", "/v1/kv/kept?raw")).body.toString(), "yes");
  for (const agent of [client, ...newServers]) {
    const self = JSON.stringify(await agent.api.json("GET", "/v1/agent/self"));
    assert.match(self, /"RetryJoinLAN":\["provider=/);
    assert.ok(!(self + agent.logTail(10_000)).includes(inventory.secret));
  }
  await verifyReplicas(newServers);
}
