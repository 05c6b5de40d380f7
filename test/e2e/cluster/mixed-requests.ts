import assert from "node:assert/strict";
import type { Api } from "../../support/api.ts";

const MISSING_ID = "00000000-0000-4000-8000-00000000dead";

/**
 * Sends HTTP requests to an agent and checks their status codes. The requests cover every RPC
 * method that client agents of the oldest release call. The agent and its servers may run different
 * versions.
 */
export async function checkRequests(api: Api, node: string): Promise<void> {
  const send = async (
    method: string,
    path: string,
    body?: unknown,
    status = 200,
  ): Promise<string> => {
    const options = body === undefined ? {} : { body: JSON.stringify(body) };
    const response = await api.requestWithRetry(method, `/v1/${path}`, {
      ...options,
      timeoutMs: 60_000,
    });
    assert.equal(
      response.status,
      status,
      `${method} ${path} on ${node}: ${response.body.toString()}`,
    );
    return response.body.toString();
  };
  const create = async (method: string, path: string, body?: unknown): Promise<string> =>
    (JSON.parse(await send(method, path, body)) as { ID: string }).ID;

  const external = { Node: `${node}-external`, Address: "192.0.2.1" };
  await send("PUT", "catalog/register", {
    ...external,
    Service: { Service: "db", Port: 1 },
    Check: { Name: "up", Status: "passing" },
  });
  const session = await create("PUT", "session/create", {
    Node: external.Node,
    NodeChecks: [],
    TTL: "5m",
  });
  const query = await create("POST", "query", { Session: session, Service: { Service: "db" } });
  await send("PUT", `query/${query}`, {
    Session: session,
    Service: { Service: "db", OnlyPassing: true },
  });
  await send("PUT", `session/renew/${session}`);
  await send("PUT", "txn", [{ KV: { Verb: "set", Key: "txn", Value: "eA==" } }]);
  await send("PUT", "txn", [{ KV: { Verb: "get", Key: "txn" } }]);
  await send("PUT", "event/fire/deploy");
  await send("PUT", "coordinate/update", {
    Node: external.Node,
    Coord: { Vec: Array(8).fill(0), Error: 1, Adjustment: 0, Height: 0.1 },
  });
  await send(
    "PUT",
    "operator/autopilot/configuration",
    JSON.parse(await send("GET", "operator/autopilot/configuration")),
  );

  const reads = [
    ["kv/txn?recurse", "kv/txn?keys", "kv/txn?stale", "kv/txn?index=999999999&wait=1500us"],
    ["session/list", `session/info/${session}`, `session/node/${external.Node}`],
    ["query", `query/${query}`, `query/${query}/execute`, `query/${query}/explain`],
    [
      "catalog/datacenters",
      "catalog/nodes",
      "catalog/services",
      "catalog/service/db",
      `catalog/node/${node}`,
    ],
    [`health/node/${node}`, "health/checks/db", "health/state/any", "health/service/db?passing"],
    ["internal/ui/nodes", `internal/ui/node/${node}`, "internal/ui/services"],
    [
      "coordinate/nodes",
      "coordinate/datacenters",
      "status/leader",
      "status/peers",
      "operator/raft/configuration",
    ],
  ];
  await Promise.all(reads.flat().map((path) => send("GET", path)));
  for (const path of ["kv/missing", `query/${MISSING_ID}`, `query/${MISSING_ID}/execute`])
    await send("GET", path, undefined, 404);
  await send("PUT", `session/renew/${MISSING_ID}`, undefined, 404);

  await send("DELETE", `query/${query}`);
  await send("PUT", `session/destroy/${session}`);
  await send("PUT", "catalog/deregister", external);
}
