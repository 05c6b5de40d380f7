import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import type { EngineRequest, EngineResponse } from "../../../../../src/model/workload/index.ts";
import { Door } from "./support.ts";

const OVERLAY = {
  Name: "app",
  Id: "app0",
  Labels: null,
  Containers: null,
  Peers: [{ Name: "0123456789ab", IP: "10.0.0.1" }],
  Services: {
    web: {
      VIP: "10.0.1.2",
      Tasks: [
        { Name: "web.1.a", EndpointID: "" },
        { Name: "web.2.b", EndpointID: "" },
      ],
    },
  },
};
const BRIDGE = { Name: "bridge", Id: "bridge0", Labels: { "com.docker.swarm.predefined": "true" } };
const ON_ENGINE: Readonly<Record<string, object>> = {
  app: {
    Name: "app",
    Id: "f00",
    Labels: { "io.kvorum.network.id": "app0" },
    Containers: { c1: { Name: "web.1.a", EndpointID: "e1" } },
  },
  bridge: { Name: "bridge", Id: "f01", Labels: {} },
};

/**
 * Starts a node in a cluster that has the networks defined above. The node's engine has only the
 * networks listed in `local`.
 */
async function startWithNetworks(local: readonly string[]): Promise<Door> {
  const api = await Door.open((request, response) => {
    const name = /networks\/([^?]+)/.exec(request.url ?? "")?.[1] ?? "";
    const found = local.includes(name) ? ON_ENGINE[name] : undefined;
    response.writeHead(found === undefined ? 404 : 200, { "Content-Type": "application/json" });
    response.end(JSON.stringify(found ?? { message: `network ${name} not found` }));
  });
  api.swarm.answers = ({ path }: EngineRequest): EngineResponse => {
    const found = [OVERLAY, BRIDGE].find(({ Name, Id }) =>
      [Name, Id].includes(path.slice("/networks/".length)),
    );
    return found === undefined
      ? { status: 404, body: { message: "not found" } }
      : { status: 200, body: found };
  };
  return api;
}

describe("a swarm network", () => {
  it("lists its containers, peers and endpoints when a local container is attached to the network", async () => {
    await using api = await startWithNetworks(["app"]);
    const { Peers, Services } = OVERLAY;
    const [first, second] = Services.web.Tasks;
    const here = {
      ...OVERLAY,
      Labels: {},
      Containers: { c1: { Name: "web.1.a", EndpointID: "e1" } },
      Peers,
    };
    for (const name of ["app", "app0"]) {
      const { json } = await api.send("GET", `/v1.41/networks/${name}?verbose=true`);
      assert.deepEqual(json, {
        ...here,
        Services: { web: { ...Services.web, Tasks: [{ ...first, EndpointID: "e1" }, second] } },
      });
    }
  });

  it("provides DNS servers to a standalone container that does not specify its own", async () => {
    const created: unknown[] = [];
    await using api = await Door.open(async (request, response) => {
      const chunks: Buffer[] = [];
      for await (const chunk of request) chunks.push(chunk as Buffer);
      if (request.method === "POST") created.push(JSON.parse(Buffer.concat(chunks).toString()));
      response.writeHead(request.method === "POST" ? 201 : 200, {
        "Content-Type": "application/json",
      });
      response.end(
        JSON.stringify({
          Labels:
            request.url?.endsWith("/app") === true
              ? { "io.kvorum.network.resolvers": "10.0.1.1 9.9.9.9" }
              : {},
        }),
      );
    });
    const create = async (HostConfig: object): Promise<unknown> => {
      const { status } = await api.send("POST", "/v1.41/containers/create?name=x", {
        body: JSON.stringify({ Image: "a", HostConfig }),
      });
      assert.equal(status, 201);
      return created.pop();
    };
    const host = { NetworkMode: "app", Memory: 1 };
    assert.deepEqual(await create(host), {
      Image: "a",
      HostConfig: { ...host, Dns: ["10.0.1.1", "9.9.9.9"] },
    });
    for (const other of [{ ...host, Dns: ["1.1.1.1"] }, { NetworkMode: "mine" }, {}])
      assert.deepEqual(await create(other), { Image: "a", HostConfig: other });
  });

  it("fails a container start with a descriptive error if the network is not attachable", async () => {
    await using api = await Door.open((request, response) => {
      const name = (request.url ?? "").split("/")[3];
      const message =
        name === "used"
          ? "remote: network used not manually attachable"
          : `network ${name} not found`;
      response.writeHead(name === "good" ? 204 : name === "used" ? 500 : 404, {
        "Content-Type": "application/json",
      });
      response.end(name === "good" ? undefined : JSON.stringify({ message }));
    });
    api.swarm.answers = ({ path }) =>
      path === "/networks/quiet"
        ? { status: 200, body: { Name: "quiet", Attachable: false } }
        : { status: 404, body: {} };
    const start = async (id: string): Promise<unknown> => {
      const { status, json } = await api.send("POST", `/v1.41/containers/${id}/start`);
      return [status, (json as { readonly message?: string } | undefined)?.message];
    };
    assert.deepEqual(await start("good"), [204, undefined]);
    assert.deepEqual(await start("none"), [404, "network none not found"]);
    for (const name of ["quiet", "used"]) {
      const why = `rpc error: code = PermissionDenied desc = network ${name} not manually attachable.`;
      assert.deepEqual(await start(name), [403, `Could not attach to network ${name}: ${why}`]);
    }
  });

  it("is listed on a worker that is attached to the network, even when there is no leader", async () => {
    await using api = await Door.open((_request, response) => {
      response.writeHead(200, { "Content-Type": "application/json" });
      response.end(JSON.stringify(Object.values(ON_ENGINE)));
    });
    api.swarm.answers = () => Promise.reject(new KvorumError("no-leader", "No cluster leader"));
    assert.equal((await api.send("GET", "/v1.41/networks")).status, 500);
    api.swarm.local = { ...api.swarm.local, manager: false };
    assert.deepEqual((await api.send("GET", "/v1.41/networks")).json, [
      { ...ON_ENGINE["app"], Id: "app0", Driver: "overlay", Scope: "swarm" },
      ON_ENGINE["bridge"],
    ]);
  });

  it("reports the node's data plane state", async () => {
    await using api = await startWithNetworks(["app"]);
    api.swarm.programmed = async (id) =>
      id === "app0"
        ? {
            addresses: { "10.0.1.4": "10.0.0.9" },
            virtualIps: { "10.0.1.2": ["10.0.1.3", "10.0.1.4"] },
          }
        : undefined;
    const { Peers, Addresses, VirtualIPs } = (await api.send("GET", "/v1.41/networks/app"))
      .json as Readonly<Record<string, unknown>>;
    assert.deepEqual(Peers, [
      { Name: "0123456789ab", IP: api.swarm.state().nodeAddress },
      { Name: "", IP: "10.0.0.9" },
    ]);
    assert.deepEqual(
      [Addresses, VirtualIPs],
      [{ "10.0.1.4": "10.0.0.9" }, { "10.0.1.2": ["10.0.1.3", "10.0.1.4"] }],
    );
  });

  it("is not found after its removal, even if its local copy appears during the request", async () => {
    for (const method of ["GET", "DELETE"]) {
      let exists = false;
      await using api = await Door.open((request, response) => {
        response.writeHead(exists ? 200 : 404, { "Content-Type": "application/json" });
        response.end(JSON.stringify(exists ? ON_ENGINE["app"] : { message: "not found" }));
        if (request.url?.endsWith("/networks/app")) exists = true;
      });
      api.swarm.answers = () => ({ status: 404, body: { message: "not found" } });
      const { status, json } = await api.send(method, "/v1.41/networks/app");
      assert.deepEqual([status, json], [404, { message: "network app not found" }], method);
    }
  });

  it("omits peers and services when no local container is attached to the network", async () => {
    await using api = await startWithNetworks([]);
    const { Peers: _p, Services: _s, ...plain } = OVERLAY;
    assert.deepEqual((await api.send("GET", "/v1.41/networks/app")).json, plain);
  });

  it("is returned instead of the local bridge network only if requested by ID or with scope=swarm", async () => {
    await using api = await startWithNetworks(["bridge"]);
    const getId = async (path: string): Promise<unknown> =>
      ((await api.send("GET", path)).json as { readonly Id?: string }).Id;
    assert.deepEqual(
      [
        await getId("/v1.41/networks/bridge?scope=swarm"),
        await getId("/v1.41/networks/bridge0"),
        await getId("/v1.41/networks/bridge"),
      ],
      ["bridge0", "bridge0", "f01"],
    );
  });
});
