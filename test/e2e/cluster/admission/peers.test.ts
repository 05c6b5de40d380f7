import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inNamespace, shell } from "../../../support/in-namespace.ts";
import type { Machine } from "../../../support/machine.ts";
import { until } from "../../../support/until.ts";
import { createSite, DENYING_ACLS, generateKey, SOLE_SERVER, startAndWrite } from "./site.ts";

const REMEDIES = /gossip key \(encrypt.*serf_lan_allowed_cidrs/s;
const [FIRST, SECOND, THIRD, FOURTH] = ["10.7.0.1", "10.7.0.2", "10.7.0.3", "10.7.0.4"];
const STRANGER = "203.0.113.9";
const CREATE = ["service", "create", "--detach", "--name", "nap", "process", "sleep", "1000"];

const addAddress = (ip: string): string => shell(`ip address replace ${ip}/32 dev lo`);
const countMembers = async (machine: Machine): Promise<number> =>
  (await machine.run(["members"])).match(/alive/g)?.length ?? 0;
const listTasks = (machine: Machine): Promise<string> =>
  machine.run(["service", "ps", "--no-trunc", "nap"]);

async function countConnections(machine: Machine, transport: string): Promise<number> {
  const response = await fetch(`http://${machine.address}:8500/v1/agent/metrics`);
  const { Gauges } = (await response.json()) as {
    Gauges: { Name: string; Value: number; Labels: Record<string, string> }[];
  };
  const gauge = Gauges.find(
    ({ Name, Labels }) => Name.endsWith("rpc.connections") && Labels["transport"] === transport,
  );
  return gauge?.Value ?? Number.NaN;
}

/** Writes through a client until the result is called, which returns the failures. */
function keepWriting(client: () => Machine): () => Promise<string[]> {
  const failures: string[] = [];
  let isRunning = true;
  const writing = (async () => {
    for (let count = 0; isRunning; count++) {
      const { code, err } = await client().try(["kv", "put", "count", String(count)]);
      if (code !== 0) failures.push(err);
    }
  })();
  return async () => {
    isRunning = false;
    await writing;
    return failures;
  };
}

inNamespace("admits only peers that belong", { file: import.meta.url, tools: ["ip"] }, () => {
  for (const ip of [FIRST, SECOND, THIRD, FOURTH]) addAddress(ip);

  describe("a server that listens beyond loopback", { timeout: 300_000 }, () => {
    it("starts alone with ACLs and no key, and tells other machines why it refuses them", async (t) => {
      const { add } = await createSite(t);
      const server = add({ ...SOLE_SERVER, ...DENYING_ACLS }, FIRST);
      await startAndWrite(server);
      const stranger = add({ server: true }, SECOND);
      await stranger.start();
      assert.match((await stranger.try(["join", FIRST])).err, REMEDIES);
      assert.match(server.program.log(), REMEDIES);
      await server.stop();
      await startAndWrite(server);
      assert.equal(await countMembers(server), 1);
      assert.match(await server.run(["status"]), /^OK/m);
    });

    it("refuses to join with ACLs alone, and keeps strangers out with a key", async (t) => {
      const { add } = await createSite(t);
      const server = add({ ...SOLE_SERVER, ...DENYING_ACLS, retry_join: [THIRD] }, FIRST);
      const refused = server.spawn();
      await until("it has exited", () => !refused.running);
      assert.match(refused.log(), REMEDIES);

      server.settings["encrypt"] = generateKey();
      await startAndWrite(server);
      // Without gossip, a server joins through the RPC port alone.
      const ports = { dns: -1, serf_lan: -1, serf_wan: -1 };
      const stranger = add({ server: true, ports, retry_join: [`${FIRST}:8300`] }, SECOND);
      await stranger.start();
      await server.try(["operator", "raft", "add-peer", `-address=${SECOND}:8300`]);
      await until("it is refused", () => /gossip key is required/.test(server.program.log()));
      assert.doesNotMatch(await server.run(["operator", "raft", "list-peers"]), /m2/);
      assert.deepEqual(stranger.findPlaintext([server.token]), []);
    });

    it("says how to join or form a cluster while it is alone", async (t) => {
      const { add } = await createSite(t);
      const server = add({ server: true }, FIRST);
      await server.start();
      const { out } = await server.try(["status"]);
      assert.match(out, /bootstrap_expect.*kvorum join ADDRESS/s);
      assert.doesNotMatch(out, /majority of the voters/);
    });

    it("accepts a public address only once its network is named", async (t) => {
      const { add } = await createSite(t);
      const server = add(SOLE_SERVER, FIRST);
      await startAndWrite(server);
      // An address that the server had at its start would count as its own subnet.
      addAddress(STRANGER);
      const client = add({}, STRANGER);
      await client.start();
      assert.equal((await client.try(["join", FIRST])).code, 1);
      assert.match(server.program.log(), /203\.0\.113\.9 is neither private.*allowed_cidrs/);

      await server.stop();
      server.settings["serf_lan_allowed_cidrs"] = ["10.7.0.0/24", "203.0.113.0/24"];
      await startAndWrite(server);
      await client.run(["join", FIRST]);
      assert.equal(await client.run(["kv", "get", "started"]), "m1");
    });

    it("starts no workload while any machine can join, but keeps the running ones", async (t) => {
      const { add } = await createSite(t);
      const server = add(SOLE_SERVER, FIRST);
      await startAndWrite(server);
      assert.match((await server.try(CREATE)).err, REMEDIES);
      assert.match((await server.try(["kubeconfig"])).err, REMEDIES);

      await server.stop();
      server.settings["serf_lan_allowed_cidrs"] = ["10.7.0.0/24"];
      await startAndWrite(server);
      await server.run(CREATE);
      await until("the task runs", async () => /Running\s+Running/.test(await listTasks(server)));

      // Any machine could pose as a server to this client.
      const client = add({ retry_join: [FIRST] }, SECOND);
      await client.start();
      await until("it is a node", async () => /m2\s+Ready/.test(await server.run(["node", "ls"])));
      await server.run(["service", "scale", "--detach", "nap=2"]);
      await until("it refuses its task", async () => REMEDIES.test(await listTasks(server)));
      assert.doesNotMatch(await listTasks(server), /m2\s+Running\s+Running/);

      await server.stop();
      delete server.settings["serf_lan_allowed_cidrs"];
      await startAndWrite(server);
      assert.match(await listTasks(server), /nap\.1\s.*m1\s+Running\s+Running/);
      const isReported = async () => /admission of tasks/.test((await server.try(["status"])).out);
      await until("status says that the task could not restart", isReported);
      await server.run(["service", "rm", "nap"]);
      await until("that problem ends", async () => !(await isReported()));
    });
  });

  describe("a gossip key", { timeout: 600_000 }, () => {
    it("is turned on and rotated without a failed write", async (t) => {
      const { add } = await createSite(t);
      const common = { retry_join: [FIRST, SECOND, THIRD], retry_interval: "1s" };
      const quick = { performance: { raft_multiplier: 3 }, leave_on_terminate: false };
      const servers = [FIRST, SECOND, THIRD].map((ip) =>
        add({ ...common, ...quick, server: true, bootstrap_expect: 3 }, ip),
      );
      const client = add({ ...common, ...quick }, FOURTH);
      const machines = [...servers, client];
      await Promise.all(machines.map(startAndWrite));
      const [firstKey, secondKey] = [generateKey(), generateKey()];

      for (const settings of [
        { encrypt: firstKey, encrypt_verify_incoming: false, encrypt_verify_outgoing: false },
        { encrypt_verify_outgoing: true },
        { encrypt_verify_incoming: true },
      ])
        for (const machine of machines) {
          const stopWriting = keepWriting(
            () => (machine === client ? servers[0] : client) ?? client,
          );
          await machine.stop();
          Object.assign(machine.settings, settings);
          await startAndWrite(machine);
          await until("it has rejoined", async () => (await countMembers(machine)) === 4);
          await until(
            "it is ready",
            async () => (await fetch(`http://${machine.address}:8500/readyz`)).ok,
          );
          assert.deepEqual(await stopWriting(), []);
        }
      for (const server of servers) {
        assert.equal(await countConnections(server, "plain"), 0);
        assert.ok((await countConnections(server, "tls")) >= 2);
      }

      const stopWriting = keepWriting(() => client);
      await client.run(["keyring", `-install=${secondKey}`]);
      await client.run(["keyring", `-use=${secondKey}`]);
      await client.run(["keyring", `-remove=${firstKey}`]);
      for (const machine of machines) await machine.run(["kv", "put", "rotated", "yes"]);
      assert.deepEqual(await stopWriting(), []);
    });
  });
});
