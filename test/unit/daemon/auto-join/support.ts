import assert from "node:assert/strict";
import { once } from "node:events";
import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import type { LookupContext } from "../../../../src/daemon/auto-join/context.ts";
import { lookUpAddresses } from "../../../../src/daemon/auto-join/index.ts";
import { NodeOutboundHttpClient } from "../../../../src/lib/platform/net/http-client.ts";
import { OsProcessRunner } from "../../../../src/lib/platform/process/processes.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { loadServerConfig } from "../config/support.ts";

/** Runs the lookup of an entry, with only these variables and in-memory files. */
export async function lookUp(
  entry: string,
  {
    files = {},
    ...overrides
  }: Partial<Omit<LookupContext, "files">> & { files?: Record<string, string | Error> } = {},
): Promise<readonly string[]> {
  const { join, warnings } = await loadServerConfig({ retry_join: [entry] });
  assert.ok(join.lookups[0], warnings.join());
  const web = new NodeOutboundHttpClient();
  return lookUpAddresses(join.lookups[0], {
    clock: new ManualClock(),
    files: {
      async read(path) {
        const content = files[path];
        if (content instanceof Error) throw content;
        return content === undefined ? undefined : Buffer.from(content);
      },
    },
    web: {
      request(request) {
        assert.equal(new URL(request.url).hostname, "127.0.0.1");
        return web.request(request);
      },
    },
    processes: new OsProcessRunner(),
    env: {},
    signal: new AbortController().signal,
    ...overrides,
  });
}

/** Serves HTTP, or HTTPS if `tls` is given, on a loopback port. Returns the base URL. */
export async function serve(
  t: TestContext,
  respond: (request: IncomingMessage, body: string) => readonly [status: number, body: string],
  tls?: https.ServerOptions,
): Promise<string> {
  const server = tls === undefined ? http.createServer() : https.createServer(tls);
  server.on("request", async (request, response) => {
    const [status, body] = respond(request, await text(request));
    response.writeHead(status).end(body);
  });
  t.after(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http${tls ? "s" : ""}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
