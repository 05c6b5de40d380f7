import assert from "node:assert/strict";
import type { Host } from "../../../support/migration/site.ts";
import { createSeededRandom } from "../../../support/numbers.ts";

const TEXTS = ["", "plain", "имя 名前", 'a "quoted"\n<line>', "x".repeat(300)];
const KEY_PARTS = ["a", "b", "%D0%B8", "%FF%FE", "with%20space", "k".repeat(40)];
const FLAGS = [0n, 15n, 16n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 64n - 1n];

/** Makes seeded random changes to every kind of data that both programs store. */
export async function changeRandomly(host: Host, seed: number, steps: number): Promise<void> {
  const random = createSeededRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[random(items.length)] ?? assert.fail();
  const pickKey = (): string => `kv/r/${pick(KEY_PARTS)}/${pick(KEY_PARTS)}`;
  const pickNode = () => ({ Node: `external-${random(4)}`, Address: `127.0.1.${1 + random(9)}` });
  const send = async (method: string, path: string, body = Buffer.of()): Promise<void> =>
    void (await host.api.json(method, `/v1/${path}`, { body }));
  const putKey = (): Promise<void> => {
    const bytes = Array.from({ length: pick([0, 1, 16, 300, 70_000]) }, () => random(256));
    return send("PUT", `${pickKey()}?flags=${pick(FLAGS)}`, Buffer.from(bytes));
  };
  const changes: readonly ((Name: string) => Promise<unknown>)[] = [
    putKey,
    putKey,
    putKey,
    () => send("DELETE", pickKey()),
    () => host.put("catalog/deregister", { ...pickNode(), ServiceID: `db-${random(3)}` }),
    (Name) => {
      const ID = `db-${random(3)}`;
      const Weights = { Passing: 1 + random(300), Warning: random(3) };
      const Meta = { note: pick(TEXTS) };
      const Definition = { TCP: "127.0.0.1:1", Interval: pick(["1.5s", "2h"]), Timeout: "1ms" };
      const Status = pick(["passing", "warning", "critical"]);
      return host.put("catalog/register", {
        ...pickNode(),
        NodeMeta: Meta,
        TaggedAddresses: { wan: "127.0.2.1" },
        Service: { ID, Service: "db", Port: random(65_536), Tags: ["main"], Weights, Meta },
        Check: { CheckID: ID, ServiceID: ID, Name, Status, Output: pick(TEXTS), Definition },
      });
    },
    async (Name) => {
      const node = pickNode();
      await host.put("catalog/register", { ...node, Check: { Name: "up", Status: "passing" } });
      const { ID } = await host.put("session/create", {
        Name,
        Node: node.Node,
        NodeChecks: ["up"],
        TTL: pick(["", "1h"]),
        LockDelay: pick(["1ms", "45s"]),
        Behavior: pick(["release", "delete"]),
      });
      await send("PUT", `${pickKey()}?acquire=${ID}`);
      const Service = { Service: "db", Tags: ["main"], Failover: { NearestN: random(3) } };
      const Template = { Type: pick(["", "name_prefix_match"]) };
      const query = { Name, Session: pick(["", ID]), Service, Template, DNS: { TTL: "5s" } };
      await send("POST", "query", Buffer.from(JSON.stringify(query)));
    },
    async (Name) => {
      const Rules = `key_prefix "r/${pick(["a", "b"])}" { policy = "${pick(["read", "deny"])}" }`;
      await host.put("acl/policy", { Name, Rules, Datacenters: pick([[], ["dc1"], ["dc2"]]) });
      const ServiceIdentities = [{ ServiceName: "db" }];
      await host.put("acl/role", { Name, Policies: [{ Name }], ServiceIdentities });
      await host.put("acl/token", {
        Description: pick(TEXTS),
        [pick(["Policies", "Roles"])]: [{ Name }],
        NodeIdentities: [{ NodeName: "n", Datacenter: "dc1" }],
        ...pick([{}, { Local: true }, { ExpirationTTL: "2h" }]),
      });
    },
  ];
  for (let step = 0; step < steps; step++) await pick(changes)(`item-${seed}-${step}`);
}

/** Reads all data that `changeRandomly` writes, and what each token may read. */
export async function readStore(host: Host): Promise<Record<string, unknown>> {
  const store: Record<string, unknown> = {};
  const paths = [
    "kv/r/?recurse",
    "session/list",
    "query",
    "health/service/db",
    "acl/roles",
    "operator/autopilot/configuration",
  ];
  for (const { ID, Name } of await host.get<{ ID: string; Name: string }[]>("acl/policies"))
    if (Name.startsWith("item-")) paths.push(`acl/policy/${ID}`);
  for (const { AccessorID } of await host.get<{ AccessorID: string }[]>("acl/tokens")) {
    paths.push(`acl/token/${AccessorID}`);
    const { SecretID } = await host.get<{ SecretID: string }>(`acl/token/${AccessorID}`);
    const headers = { "X-Consul-Token": SecretID };
    for (const key of ["a", "b"]) {
      const { status } = await host.api.request("GET", `/v1/kv/r/${key}`, { headers });
      store[`${AccessorID} reads ${key}`] = status;
    }
  }
  for (const path of paths) {
    const { status, body, headers } = await host.api.request("GET", `/v1/${path}`);
    assert.equal(status, 200, path);
    // Flags exceed the precision of a number, and Kvorum keeps expiration times in milliseconds.
    const text = String(body).replace(/"Flags":(\d+)/g, '"Flags":"$1"');
    const value = JSON.parse(text, (name, at) => (name === "ExpirationTime" ? Date.parse(at) : at));
    store[path] = path === "acl/roles" ? new Set(value) : value;
    if (path.startsWith("kv/")) store["index"] = headers["x-consul-index"];
  }
  return store;
}
