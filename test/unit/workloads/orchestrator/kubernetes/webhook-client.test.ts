import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createProxy } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";
import { realClock } from "../../../../../src/lib/platform/index.ts";
import {
  callWebhook,
  type WebhookContext,
} from "../../../../../src/workloads/orchestrator/kubernetes/webhooks/client.ts";
import { createWebhookCredentials } from "../../../../support/webhooks.ts";

describe("a call to a webhook's URL", () => {
  it("uses the proxy, follows Retry-After, and shares no connection with another CA", async (t) => {
    const { caBundle, ...credentials } = await createWebhookCredentials("hook.test");
    let calls = 0;
    const webhook = createServer(credentials, (_, response) =>
      response.writeHead(++calls === 1 ? 429 : 200, { "Retry-After": "0.01" }).end(`${calls}`),
    );
    const proxy = createProxy().on("connect", (_, socket) => {
      t.after(() => socket.destroy());
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      webhook.emit("connection", socket);
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    const { env } = process;
    process.env = { HTTPS_PROXY: `127.0.0.1:${(proxy.address() as AddressInfo).port}` };
    t.after(() => {
      process.env = env;
      proxy.close();
    });
    const context = { platform: { clock: realClock } } as WebhookContext;
    const url = "https://hook.test/";
    assert.equal(await callWebhook(context, { url, caBundle }, {}, 30_000), 2);
    const other = await createWebhookCredentials("hook.test");
    await assert.rejects(
      callWebhook(context, { url, caBundle: other.caBundle }, {}, 30_000),
      /certificate/,
    );
  });
});
