import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { readAhead } from "../../../../src/api/client/read-ahead.ts";
import { Client, startAgent } from "../../../../src/index.ts";
import { until } from "../../../support/until.ts";

async function connectToMock(t: TestContext, respond: RequestListener): Promise<Client> {
  const server = createServer(respond).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return new Client({ address: `127.0.0.1:${(server.address() as AddressInfo).port}` });
}

describe("a client with many requests", () => {
  it("completes more writes and blocking reads than the agent allows connections [slow]", async () => {
    await using agent = await startAgent();
    using client = agent.client();
    for (const key of ["quiet", "changing"]) await client.kv.put(key, "old");
    const block = async (key: string, count: number) => {
      const { index } = await client.kv.get(key);
      return Array.from({ length: count }, () => client.kv.get(key, { index }));
    };
    const quiet = await block("quiet", 210);
    const [last] = await block("changing", 1);
    await Promise.all(Array.from({ length: 250 }, (_, at) => client.kv.put(`many/${at}`, "")));
    await client.kv.put("changing", "new");
    assert.equal(String((await last)?.value?.value), "new");
    await client.kv.put("quiet", "new");
    for (const { value } of await Promise.all(quiet)) assert.equal(String(value?.value), "new");
  });

  it("renews ahead of queued writes, which end with their timeout or the client", async (t) => {
    const client = await connectToMock(t, (request, response) => {
      if (!request.url?.startsWith("/v1/kv/")) response.end();
    });
    const writes = Promise.allSettled(Array.from({ length: 50 }, () => client.kv.put("a", "")));
    assert.equal(await client.sessions.renew("id"), true);
    await client.agent.checks();
    await client.agent.updateCheck("id", { Status: "passing" });
    await assert.rejects(client.status.peers({ timeoutMs: 200 }), {
      name: "TransportError",
      message: /deadline exceeded/,
    });
    client[Symbol.dispose]();
    assert((await writes).every(({ status }) => status === "rejected"));
  });
});

describe("a streamed list", () => {
  it("is received while the consumer is busy, and can still be canceled [slow]", async (t) => {
    let isSent = false;
    using client = await connectToMock(t, (_, response) =>
      response.end(JSON.stringify(Array(2_000).fill("k".repeat(10_000))), () => {
        isSent = true;
      }),
    );
    const cancel = new AbortController();
    const batches = client.kv.streamKeys("", "", { signal: cancel.signal });
    await batches.next();
    await until("the list is sent", () => isSent);
    cancel.abort();
    await assert.rejects(batches.next(), { name: "TransportError" });
  });

  it("closes its connection when the consumer stops", async (t) => {
    let isClosed = false;
    using client = await connectToMock(t, (_, response) =>
      response
        .on("close", () => {
          isClosed = true;
        })
        .write('["a",'),
    );
    for await (const _ of client.kv.streamKeys("", "")) break;
    await until("the connection is closed", () => isClosed);
  });

  it("keeps its order beyond the memory limit, and reports a failure last", async () => {
    const sent = Array.from({ length: 20 }, (_, at) => `chunk ${at}`);
    let isSent = false;
    async function* send() {
      for (const text of sent) yield Buffer.from(text);
      isSent = true;
      throw new Error("reset");
    }
    const received: string[] = [];
    await assert.rejects(async () => {
      for await (const chunk of readAhead(send, 20)) {
        await until("all chunks are sent", () => isSent);
        received.push(String(chunk));
      }
    }, /reset/);
    assert.deepEqual(received, sent);
  });
});
