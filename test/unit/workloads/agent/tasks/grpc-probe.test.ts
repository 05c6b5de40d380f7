import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Http2ServerRequest, type Http2ServerResponse } from "node:http2";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { describe, it } from "node:test";
import { realClock } from "../../../../../src/lib/platform/index.ts";
import { RealGrpcClient } from "../../../../../src/lib/platform/net/grpc-client.ts";
import type { ContainerAssignment } from "../../../../../src/workloads/agent/tasks/interfaces.ts";
import { runContainerAction } from "../../../../../src/workloads/agent/tasks/supervisor/actions.ts";

const SERVING = 1;
const NOT_SERVING = 2;
/** The gRPC frame header, and the tag and length of the field `service`. */
const NAME_OFFSET = 7;

/** Implements `grpc.health.v1.Health/Check`. It never responds for the service `slow`. */
function createHealthHandler(statuses: ReadonlyMap<string, number>) {
  return async (request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> => {
    const service = (await buffer(request)).subarray(NAME_OFFSET).toString();
    if (service === "slow") return;
    const isCheck = request.url === "/grpc.health.v1.Health/Check";
    const status = isCheck ? statuses.get(service) : undefined;
    response.setHeader("content-type", "application/grpc");
    response.addTrailers({ "grpc-status": status === undefined ? "5" : "0" });
    response.end(Buffer.from(status === undefined ? [] : [0, 0, 0, 0, 2, 8, status]));
  };
}

function probe(port: number, service: string, timeoutMs = 60_000): Promise<string | undefined> {
  const run = { spec: {}, sandbox: { address: "127.0.0.1", ports: [] } };
  return runContainerAction(
    { kind: "grpc", port, service },
    { run } as unknown as ContainerAssignment,
    {
      clock: realClock,
      grpc: new RealGrpcClient(),
      web: { request: () => assert.fail("unexpected HTTP request") },
      driver: { exec: () => assert.fail("unexpected command") },
      timeoutMs,
      signal: new AbortController().signal,
    },
  );
}

describe("a gRPC probe", () => {
  it("succeeds only while the health server reports that the service is serving", async (t) => {
    const statuses = new Map([
      ["", SERVING],
      ["shop.Cart", NOT_SERVING],
    ]);
    const server = createServer(createHealthHandler(statuses)).listen(0, "127.0.0.1");
    t.after(() => server.close());
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    assert.equal(await probe(port, ""), undefined);
    assert.match(String(await probe(port, "shop.Cart")), /didn't report service healthy/);
    statuses.set("shop.Cart", SERVING);
    assert.equal(await probe(port, "shop.Cart"), undefined);
    assert.match(String(await probe(port, "other")), /NotFound/);
    assert.match(String(await probe(port, "slow", 100)), /DeadlineExceeded/);
  });
});
