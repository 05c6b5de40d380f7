import { randomUUID } from "node:crypto";
import { Cluster } from "../../test/support/cluster.ts";
import { PROGRAM } from "../../test/support/programs.ts";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { until } from "../../test/support/until.ts";
import type { Bench } from "./contestants.ts";
import { fill, keyName } from "./fill.ts";
import { measureOverhead, type Variant } from "./overhead.ts";

const POLICIES = 1_000;
const KEYS = { keys: 4_096, valueBytes: 100 };
const CONFIG = { log_level: "err", limits: { http_max_conns_per_client: 1000 } };

/**
 * What access control costs the read of a key: a lone server without it, and one that is asked with
 * a token of 1,000 policies. Both get the same requests. The second is also asked with a token of
 * one policy, which tells the cost of the number of policies apart.
 */
export async function benchPolicies(bench: Bench): Promise<void> {
  const program = bench.contestants[0]?.program ?? PROGRAM;
  const master = randomUUID();
  const acl = { enabled: true, default_policy: "deny", tokens: { master, default: master } };
  for (let round = 0; round < bench.rounds; round++) {
    await using open = await Cluster.form({ servers: 1, program, config: CONFIG });
    await using guarded = await Cluster.form({ servers: 1, program, config: { ...CONFIG, acl } });
    for (const cluster of [open, guarded]) await fill(await cluster.leader(), "load", KEYS);
    const job = readsWith(await createToken(await guarded.leader()));
    // Both start anew: otherwise one's code is compiled for the requests that wrote the policies
    // too.
    for (const { servers } of [open, guarded]) {
      for (const server of servers) {
        await server.stop();
        server.start();
        await until("it has its keys", () => server.api.get(keyName("load", 0)));
      }
    }
    await measureOverhead(bench, "get", [
      { name: "no access control", server: await open.leader(), job },
      { name: "1,000 policies", server: await guarded.leader(), job },
    ]);
    const server = await guarded.leader();
    await measureOverhead(bench, "get at one server", [
      { name: "1 policy", server, job: readsWith(master) },
      { name: "1,000 policies", server, job },
    ]);
  }
}

/** Each policy has a prefix of its own; the first one covers the keys that are read. */
async function createToken({ api }: ServerProcess): Promise<string> {
  const Policies = Array.from({ length: POLICIES }, (_, at) => ({ Name: `team-${at}` }));
  for (const [at, { Name }] of Policies.entries()) {
    const Rules = `key_prefix "bench/${at === 0 ? "load" : Name}/" { policy = "read" } service "${Name}" { policy = "write" }`;
    await api.json("PUT", "/v1/acl/policy", { body: JSON.stringify({ Name, Rules }) });
  }
  const token = (await api.json("PUT", "/v1/acl/token", {
    body: JSON.stringify({ Policies }),
  })) as { readonly SecretID: string };
  return token.SecretID;
}

function readsWith(token: string): Variant["job"] {
  const requests = Array.from({ length: KEYS.keys }, (_, at) =>
    btoa(
      `GET /v1/kv/${keyName("load", at)} HTTP/1.1\r\nHost: bench\r\nX-Consul-Token: ${token}\r\n\r\n`,
    ),
  );
  return { operation: { requests }, query: "", connections: 64, ...KEYS };
}
