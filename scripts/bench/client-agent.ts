import { join } from "node:path";
import { ServerProcess } from "../../test/support/server-process.ts";
import { until } from "../../test/support/until.ts";
import type { RunningContestant } from "./contestants.ts";

/** Adds a client agent to a cluster of three servers, calls `use`, and then kills the client. */
export async function withClient(
  standing: RunningContestant,
  config: object,
  use: (client: ServerProcess) => Promise<void>,
): Promise<void> {
  const leader = await standing.leader();
  const client = new ServerProcess({
    program: standing.program,
    name: "client",
    address: leader.address.replace(/\d+$/, "4"),
    directory: join(leader.directory, "client"),
    config: { ...config, server: false, retry_join: [leader.address] },
  });
  client.start();
  try {
    await until("the client has joined", () => client.api.put("joined", "").catch(() => false));
    await use(client);
  } finally {
    await client.kill();
  }
}
