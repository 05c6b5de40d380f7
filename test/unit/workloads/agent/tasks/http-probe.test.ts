import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { it } from "node:test";
import { realClock } from "../../../../../src/lib/platform/index.ts";
import { RealGrpcClient } from "../../../../../src/lib/platform/net/grpc-client.ts";
import { NodeOutboundHttpClient } from "../../../../../src/lib/platform/net/http-client.ts";
import type { ContainerAssignment } from "../../../../../src/workloads/agent/tasks/interfaces.ts";
import { runContainerAction } from "../../../../../src/workloads/agent/tasks/supervisor/actions.ts";

it("follows the redirects of an HTTP probe only to the same host, and only on request", async (t) => {
  const server = createServer(({ url = "" }, response) => {
    const location = {
      "/local": "/missing",
      "/loop": "/loop",
      "/away": `http://localhost:${port}/missing`,
    }[url];
    response.writeHead(location ? 302 : 404, location ? { location } : {}).end();
  }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const run = { spec: {}, sandbox: { address: "127.0.0.1", ports: [] } };
  const probe = (path: string, followsRedirects = true): Promise<string | undefined> =>
    runContainerAction(
      { kind: "http", port, scheme: "http", path, headers: [], followsRedirects },
      { run } as unknown as ContainerAssignment,
      {
        clock: realClock,
        grpc: new RealGrpcClient(),
        web: new NodeOutboundHttpClient(),
        driver: { exec: () => assert.fail("unexpected command") },
        timeoutMs: 60_000,
        signal: new AbortController().signal,
      },
    );
  assert.equal(await probe("/local"), "HTTP status 404");
  assert.match(String(await probe("/loop")), /stopped after 10 redirects/);
  assert.equal(await probe("/away"), undefined);
  assert.equal(await probe("/local", false), undefined);
});
