import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { realClock } from "../../../../../src/lib/platform/index.ts";
import type { RpcBackend } from "../../../../../src/model/index.ts";
import { sendSwarmRequest } from "../../../../../src/workloads/api/docker/swarm/index.ts";

/** Creates a service through a scripted server, and returns the response and the methods called. */
async function createService(respond: (method: string) => unknown) {
  const methods: string[] = [];
  const call = (method: string): unknown => {
    methods.push(method);
    return respond(method);
  };
  const body = { Name: "web", TaskTemplate: { ContainerSpec: { Image: "idle:1" } } };
  const route = { method: "POST", path: "/services/create", query: "", version: "1.44" };
  const response = await sendSwarmRequest(
    { call } as unknown as RpcBackend,
    { ...route, body, node: "", registryAuth: "" },
    { datacenter: "", token: "" },
    realClock,
  );
  return { ...response, methods };
}

describe("a Docker write on an agent", () => {
  it("is sent to the server as a single typed RPC", async () => {
    assert.deepEqual(await createService(() => ({ value: { id: "new", warnings: [] } })), {
      status: 201,
      body: { ID: "new" },
      methods: ["Service.Create"],
    });
  });

  it("returns a rejection with Docker's status code", async () => {
    const error = { code: "not-found", message: "no such object" };
    assert.deepEqual(await createService(() => ({ error })), {
      status: 404,
      body: { message: "no such object" },
      methods: ["Service.Create"],
    });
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
  const rejectWithName = (method: string) => Promise.reject(new Error(method));
  const rejectAsMissing = () => ({ error: { code: "not-found", message: "web not found" } });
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

  it("calls its typed method", async () => {
    for (const [target, method] of Object.entries(TYPED_READS))
      await assert.rejects(read(target, rejectWithName), { message: method });
  });

  it("responds with 404 if the object is missing", async () => {
    assert.deepEqual(await read("/networks/web", rejectAsMissing), {
      status: 404,
      methods: ["Network.Describe"],
    });
  });
});
