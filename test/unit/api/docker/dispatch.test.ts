import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { sendSwarmRequest } from "../../../../src/api/docker/swarm/index.ts";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { RpcBackend } from "../../../../src/model/index.ts";

/** Creates a service through a scripted server, and returns the response and the methods called. */
async function createService(container: object, respond: (method: string) => unknown) {
  const methods: string[] = [];
  const call = (method: string): unknown => {
    methods.push(method);
    return respond(method);
  };
  const body = { Name: "web", TaskTemplate: { ContainerSpec: { Image: "idle:1", ...container } } };
  const route = { method: "POST", path: "/services/create", query: "", version: "1.44" };
  const response = await sendSwarmRequest(
    { call } as unknown as RpcBackend,
    { ...route, body, node: "", registryAuth: "" },
    { datacenter: "", token: "" },
    realClock,
  );
  return { ...response, methods };
}

function respondAsOldServer(method: string): unknown {
  if (method !== "Swarm.Request") throw new KvorumError("not-found", "Unknown method");
  return { status: 201, body: { ID: "old" } };
}

describe("a Docker write on an agent", () => {
  it("is sent to the server as a single typed RPC", async () => {
    assert.deepEqual(await createService({}, () => ({ value: { id: "new", warnings: [] } })), {
      status: 201,
      body: { ID: "new" },
      methods: ["Service.Create"],
    });
  });

  it("returns a rejection with Docker's status code and does not fall back to Swarm.Request", async () => {
    const error = { code: "not-found", message: "no such object" };
    assert.deepEqual(await createService({}, () => ({ error })), {
      status: 404,
      body: { message: "no such object" },
      methods: ["Service.Create"],
    });
  });

  it("falls back to Swarm.Request if the server lacks the method", async () => {
    assert.deepEqual(await createService({}, respondAsOldServer), {
      status: 201,
      body: { ID: "old" },
      methods: ["Service.Create", "Swarm.Request"],
    });
  });

  it("fails with 503 if the server is too old to support a requested security option", async () => {
    const container = { Privileges: { NoNewPrivileges: true } };
    const { status, methods } = await createService(container, respondAsOldServer);
    assert.deepEqual({ status, methods }, { status: 503, methods: ["Service.Create"] });
  });
});

describe("a Docker read on an agent", () => {
  const TYPED_READS = {
    "/networks": "Network.List",
    "/networks/web": "Network.Describe",
    "/services/web/details": "Service.Describe",
    "/swarm/why?name=web": "Workload.Explain",
    "/swarm/why?port=80": "Workload.ExplainPort",
  };
  const read = async (target: string, respond: (method: string) => unknown) => {
    const methods: string[] = [];
    const call = (method: string): unknown => {
      methods.push(method);
      return respond(method);
    };
    const [path = "", query = ""] = target.split("?");
    const { status } = await sendSwarmRequest(
      { call } as unknown as RpcBackend,
      { method: "GET", path, query, version: "1.44", body: undefined, node: "", registryAuth: "" },
      { datacenter: "", token: "" },
      realClock,
    );
    return { status, methods };
  };

  it("tries its typed method, and falls back to Swarm.Request if the server lacks it", async () => {
    for (const [target, method] of Object.entries(TYPED_READS))
      assert.deepEqual((await read(target, respondAsOldServer)).methods, [method, "Swarm.Request"]);
  });

  it("does not fall back if the object is missing", async () => {
    const error = { code: "not-found", message: "network web not found" };
    assert.deepEqual(await read("/networks/web", () => ({ error })), {
      status: 404,
      methods: ["Network.Describe"],
    });
  });
});
