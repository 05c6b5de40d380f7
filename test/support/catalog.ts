import type { ServerProcess } from "./server-process.ts";

/**
 * Gossip settings that detect a failed node within four seconds, but tolerate a pause of three.
 * `retransmit_mult` is raised because four retransmissions occasionally miss a node in a small
 * pool, and that node would wait a minute for the next push/pull sync.
 */
const QUICK = {
  probe_interval: "200ms",
  probe_timeout: "100ms",
  suspicion_mult: 15,
  gossip_interval: "50ms",
  retransmit_mult: 20,
} as const;
export const QUICK_GOSSIP = { gossip_lan: QUICK, gossip_wan: QUICK } as const;

/** Returns the `serfHealth` status of each node in this agent's catalog. */
export async function getSerfHealth(agent: ServerProcess): Promise<ReadonlyMap<string, string>> {
  const checks = (await agent.api.json("GET", "/v1/health/state/any")) as readonly {
    readonly Node: string;
    readonly CheckID: string;
    readonly Status: string;
  }[];
  return new Map(
    checks
      .filter(({ CheckID }) => CheckID === "serfHealth")
      .map(({ Node, Status }) => [Node, Status]),
  );
}

/** Returns each member's Serf status: 1 alive, 2 leaving, 3 left, 4 failed. */
export async function getMemberStatuses(
  agent: ServerProcess,
  pool = "",
): Promise<ReadonlyMap<string, number>> {
  const members = (await agent.api.json("GET", `/v1/agent/members${pool}`)) as readonly {
    readonly Name: string;
    readonly Status: number;
  }[];
  return new Map(members.map(({ Name, Status }) => [Name, Status]));
}

/** Creates a session on an agent and acquires a key with it. */
export async function holdKey(agent: ServerProcess, key: string): Promise<void> {
  const { ID } = (await agent.api.json("PUT", "/v1/session/create", {
    body: JSON.stringify({ LockDelay: "1ms" }),
  })) as { readonly ID: string };
  if (!(await agent.api.put(key, agent.name, `?acquire=${ID}`)))
    throw new Error(`"${key}" is held by another session`);
}

/** Reports whether a session holds the key. */
export async function isHeld(agent: ServerProcess, key: string): Promise<boolean> {
  const [row] = (await agent.api.json("GET", `/v1/kv/${key}`)) as readonly {
    readonly Session?: string;
  }[];
  return row?.Session !== undefined;
}
