import { once } from "node:events";
import { createServer, type RequestListener, request } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import type { Agent } from "../../src/index.ts";

/** Forwards requests, and passes on each response in whole blocks until it ends. */
export function forwardTo(agent: Agent, blockBytes = 1): RequestListener {
  const origin = agent.client().endpoint.origin;
  return (incoming, response) => {
    const { method, headers, url } = incoming;
    const sent = request(origin + url, { method, headers, agent: false }, (upstream) => {
      response.writeHead(upstream.statusCode ?? 502, upstream.headers);
      let held = Buffer.alloc(0);
      upstream.on("end", () => response.end(held));
      upstream.on("data", (chunk: Buffer) => {
        held = Buffer.concat([held, chunk]);
        const end = held.length - (held.length % blockBytes);
        if (end > 0) response.write(held.subarray(0, end));
        held = held.subarray(end);
      });
    });
    response.on("close", () => sent.destroy());
    incoming.pipe(sent.on("error", () => response.destroy()));
  };
}

export async function startProxy(t: TestContext, listener: RequestListener) {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = () => server.close().closeAllConnections();
  t.after(stop);
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop,
    switchTo: (next: RequestListener) =>
      server.removeAllListeners("request").on("request", next).closeAllConnections(),
  };
}
