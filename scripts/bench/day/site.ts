import { join } from "node:path";
import type { Scope } from "../../../src/lib/util/scope.ts";
import { freeLoopback } from "../../../test/support/addresses.ts";
import { getVoterIds } from "../../../test/support/cluster.ts";
import { createTempDirectory, removeDirectory } from "../../../test/support/processes.ts";
import { ServerProcess } from "../../../test/support/server-process.ts";
import { until } from "../../../test/support/until.ts";

const SERVERS = 3;
const CLIENTS = 3;

export interface Site {
  readonly servers: readonly ServerProcess[];
  readonly clients: readonly ServerProcess[];
}

/** Starts the agents of one program. Resolves once all servers vote and all clients reach them. */
export async function startSite(scope: Scope, program: string): Promise<Site> {
  const loopback = await freeLoopback();
  const root = createTempDirectory("day");
  scope.defer(() => removeDirectory(root));
  const addresses = Array.from({ length: SERVERS + CLIENTS }, (_, at) => `${loopback}.${at + 1}`);
  const agents = addresses.map((address, at) => {
    const config = {
      ...(at < SERVERS ? { bootstrap_expect: SERVERS } : { server: false }),
      retry_join: addresses.slice(0, SERVERS),
      retry_interval: "1s",
      limits: { http_max_conns_per_client: 5_000 },
      telemetry: { prometheus_retention_time: "60s" },
    };
    const name = `n${at + 1}`;
    const directory = join(root, name);
    const agent = new ServerProcess({ program, name, address, directory, config });
    agent.start();
    scope.defer(() => agent.kill());
    return agent;
  });
  const clients = agents.slice(SERVERS);
  for (const client of clients) {
    const seesAllVoters = async () => (await getVoterIds(client)).length === SERVERS;
    await until(`${client.name} sees ${SERVERS} voters`, seesAllVoters);
  }
  return { servers: agents.slice(0, SERVERS), clients };
}
