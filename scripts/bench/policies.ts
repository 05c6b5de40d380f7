import { randomUUID } from "node:crypto";
import { Cluster } from "../../test/support/cluster.ts";
import { PROGRAM } from "../../test/support/programs.ts";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { until } from "../../test/support/until.ts";
import type { BenchContext } from "./contestants.ts";
import { fill, keyName } from "./fill.ts";
import { measureOverhead, type Variant } from "./overhead.ts";

const POLICIES = 1_000;
const KEYS = { keys: 4_096, valueBytes: 100 };
const CONFIG = { log_level: "err", limits: { http_max_conns_per_client: 1000 } };

/**
 * Measures the ACL overhead of a key read. It compares a server without ACLs to a server that is
 * queried with a token that has 1,000 policies. A token with a single policy is also measured, to
 * show how much of the overhead depends on the number of policies.
 */
export async function benchPolicies(bench: BenchContext): Promise<void> {
  const program = bench.contestants[0]?.program ?? PROGRAM;
  const master = randomUUID();
  const acl = { enabled: true, default_policy: "deny", tokens: { master, default: master } };
  for (let round = 0; round < bench.rounds; round++) {
    await using open = await Cluster.form({ servers: 1, program, config: CONFIG });
    await using guarded = await Cluster.form({ servers: 1, program, config: { ...CONFIG, acl } });
    for (const cluster of [open, guarded]) await fill(await cluster.leader(), "load", KEYS);
    const job = readsWith(await createToken(await guarded.leader()));
    // Restart both, so that JIT state from creating the policies does not skew the comparison.
    for (const { servers } of [open, guarded]) {
      for (const server of servers) {
        await server.stop();
        server.start();
        await until("the server has restored its keys", () => server.api.get(keyName("load", 0)));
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

/**
 * Creates a token whose policies each cover a different prefix. The first covers the benchmark
 * keys.
 */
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
