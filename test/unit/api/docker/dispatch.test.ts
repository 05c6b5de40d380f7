import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { sendSwarmRequest } from "../../../../src/api/docker/swarm/index.ts";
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
