// Takes a cluster through failures and a mistake, and checks each result. Usage: main.ts [NETWORK]
//
// It starts three servers and a client agent on NETWORK.1 to NETWORK.4 (default 127.0.77).
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { Cluster, until } from "./cluster.ts";

const GROUPS = 100;
const KEYS_PER_GROUP = 1_000;
const KEYS_PER_TRANSACTION = 125;
const DATABASE_PORT = 15432;

const [network = "127.0.77"] = process.argv.slice(2);
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
await using cluster = new Cluster(network);
using client = cluster.connect(cluster.clientAgent);
await until(() => client.kv.put("ready", "", { expiresAfter: "1m" }));
await until(async () => (await client.status.peers()).length === 3);
for (let group = 0; group < GROUPS; group++) await writeGroup(group, "first");

const resets: string[] = [];
const deletedKeys = new Set<string>();
await using mirror = await client.mirror("app/", {
  onReset: (reason) => resets.push(reason),
  onChange(changes) {
    for (const change of changes) if (change.op === "delete") deletedKeys.add(change.key);
  },
});
const untouched = mirror.get("app/99/0");
console.log(`The mirror has ${mirror.size} keys`);

await surviveFailures();
await expireKey();
await undoDeletion();
// A new listing would also have replaced the object of every entry.
assert.equal(mirror.get("app/99/0"), untouched);
console.log(`The mirror listed its keys again ${resets.length} times`);
await discoverDatabases();

async function surviveFailures(): Promise<void> {
  const leader = (await until(() => client.status.leader())).replace(/:\d+$/, "");
  await Promise.all([writeGroup(1, "during the election"), cluster.kill(leader)]);
  await compareMirror("the leader was killed");

  await cluster.kill(cluster.clientAgent);
  using direct = cluster.connect(cluster.servers.find((server) => server !== leader) ?? "");
  await writeGroup(2, "while the agent was down", direct);
  await until(() => direct.kv.delete("app/3/0"));
  cluster.start(cluster.clientAgent);
  await compareMirror("its agent restarted");
}

async function expireKey(): Promise<void> {
  await until(() => client.kv.put("app/offer", "half price", { expiresAfter: "2s" }));
  await until(() => deletedKeys.has("app/offer"));
  assert.equal(mirror.get("app/offer"), undefined);
  console.log("app/offer has expired, and left the mirror");
}

async function undoDeletion(): Promise<void> {
  const body = JSON.stringify({ Description: "operator" });
  const token = await until(() => client.json("PUT", "/v1/acl/token", { body }));
  const { AccessorID, SecretID } = token as { AccessorID: string; SecretID: string };
  const run = (command: string): Promise<string> => until(() => cluster.run(SecretID, command));
  const readGroup = (): string[] =>
    mirror.list("app/2/").map(({ key, value }) => `${key}=${value}`);
  const original = readGroup();

  const startedAt = Date.now();
  await run("kv delete -recurse app/2/");
  await until(() => readGroup().length === 0);
  await writeGroup(4, "after the mistake");
  const [deletion] = JSON.parse(await run("kv history -limit=1 -format=json app/2/"));
  assert.equal(deletion.Writer, AccessorID);
  assert(Date.parse(deletion.Time) >= startedAt && Date.parse(deletion.Time) <= Date.now());
  console.log(`The token ${deletion.Writer} deleted app/2/ at ${deletion.Time}`);

  await run(`kv restore -yes -at=${deletion.Index - 1} app/2/`);
  await compareMirror("app/2/ was restored");
  assert.deepEqual(readGroup(), original);
  assert.equal(String(mirror.get("app/4/0")?.value), "after the mistake");
}

async function discoverDatabases(): Promise<void> {
  const dns = new Resolver({ timeout: 5_000 });
  dns.setServers([`${cluster.clientAgent}:8600`]);
  const lookUp = (): Promise<string[]> => dns.resolve4("db.service.consul");
  await startDatabase(`${network}.5`);
  const failing = await startDatabase(`${network}.6`);
  await until(async () => (await lookUp()).length === 2);
  failing.close();
  await until(async () => (await lookUp()).length === 1);
  console.log(`After ${network}.6 closed its port, DNS answers ${await lookUp()}`);

  for (const server of cluster.servers) await cluster.kill(server);
  console.log(`Without servers, DNS answers ${await lookUp()}`);
}

/** Opens a port in place of a database on a host without an agent, and registers it. */
async function startDatabase(Address: string): Promise<Server> {
  const database = createServer((socket) => socket.destroy()).unref();
  await once(database.listen(DATABASE_PORT, Address), "listening");
  const service = { Name: "db", Address, Port: DATABASE_PORT, Check: { Interval: "1s" } };
  await until(() => client.catalog.registerExternal(service).then(() => true));
  return database;
}

/** Sets all keys under `app/GROUP/`, retrying through elections. */
async function writeGroup(group: number, value: string, writer = client): Promise<void> {
  const keys = Array.from({ length: KEYS_PER_GROUP }, (_, at) => `app/${group}/${at}`);
  const operations = keys.map((key) => ({ verb: "set", key, value }) as const);
  const writes: Promise<unknown>[] = [];
  while (operations.length > 0) {
    const batch = operations.splice(0, KEYS_PER_TRANSACTION);
    writes.push(until(async () => (await writer.transaction(batch)).committed));
  }
  await Promise.all(writes);
}

/** Compares every entry of the mirror with a consistent read. */
async function compareMirror(event: string): Promise<void> {
  const { value: stored, index } = await until(() => client.kv.list("app/", { consistent: true }));
  await until(() => Number(mirror.index) >= Number(index));
  assert.equal(mirror.size, stored.length);
  for (const entry of stored) assert.deepEqual(mirror.get(entry.key), entry);
  console.log(`The mirror is exact after ${event}`);
}
