import { randomBytes } from "node:crypto";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { fill, keyName } from "./fill.ts";

const WRITERS = 32;
const SERVICES_PER_NODE = 10;
const LARGE_BYTES = 512 * 1024;

interface Range {
  readonly from: number;
  readonly to: number;
}

/** A type of data that a cluster can hold in large quantities. */
export interface GrowthDataKind {
  readonly name: string;
  readonly usual: number;
  readonly add: (leader: ServerProcess, range: Range) => Promise<unknown>;
  /** Returns the path that reads one item. */
  readonly one: (leader: ServerProcess) => string | Promise<string>;
  /**
   * Path of the paginated list. It ends with a separator so that the caller can append a query
   * parameter.
   */
  readonly pages?: string;
}

export const KINDS: readonly GrowthDataKind[] = [
  {
    name: "keys",
    usual: 1_000_000,
    add: (leader, { from, to }) => fill(leader, "many", { from, keys: to, valueBytes: 100 }),
    one: () => `/v1/kv/${keyName("many", 0)}`,
    pages: "/v1/kv/bench/many/?recurse&",
  },
  {
    name: "services",
    usual: 5_000,
    add: ({ api }, range) =>
      each(range, (n) =>
        api.json("PUT", "/v1/catalog/register", { body: JSON.stringify(buildRegistration(n)) }),
      ),
    one: () => "/v1/health/service/service-0?passing",
    pages: "/v1/health/services?",
  },
  {
    name: "sessions",
    usual: 10_000,
    add: (leader, range) => each(range, () => createSession(leader)),
    one: async (leader) => `/v1/session/info/${await createSession(leader)}`,
  },
  {
    name: "values",
    usual: 200,
    add: ({ api }, range) =>
      each(range, (n) => api.put(keyName("large", n), randomBytes(LARGE_BYTES))),
    one: () => `/v1/kv/${keyName("large", 0)}?raw`,
  },
];

async function each({ from, to }: Range, add: (n: number) => Promise<unknown>): Promise<void> {
  let next = from;
  const writer = async (): Promise<void> => {
    while (next < to) await add(next++);
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

function buildRegistration(n: number): object {
  const name = `service-${n}`;
  return {
    Node: `node-${Math.floor(n / SERVICES_PER_NODE)}`,
    Address: "127.0.0.1",
    Service: { ID: name, Service: name, Port: 8080, Tags: ["http"] },
    Check: { CheckID: `service:${name}`, ServiceID: name, Name: "HTTP", Status: "passing" },
  };
}

/** Creates a session without checks, so that it survives when the leader is killed. */
async function createSession({ api }: ServerProcess): Promise<string> {
  return (
    (await api.json("PUT", "/v1/session/create", {
      body: '{"TTL": "1h", "NodeChecks": [], "Checks": []}',
    })) as { readonly ID: string }
  ).ID;
}
