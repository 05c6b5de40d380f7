import assert from "node:assert/strict";
import dgram from "node:dgram";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { before, describe, it } from "node:test";
import { enableTcpKeepAlive } from "../../../../src/lib/platform/net/keep-alive.ts";
import { RealNetwork } from "../../../../src/lib/platform/net/network.ts";
import { loadSystemCalls, type SystemCalls } from "../../../../src/lib/platform/system-calls.ts";
import { cannotRun } from "../../../support/missing.ts";

/** Returns a UDP port that is free on all IPv4 and IPv6 addresses. */
async function findFreeUdpPort(): Promise<number> {
  const probe = dgram.createSocket("udp6").bind(0, "::");
  await once(probe, "listening");
  const { port } = probe.address();
  await once(probe.close(), "close");
  return port;
}

describe("system calls", () => {
  let calls: SystemCalls | undefined;
  before(async () => {
    calls = await loadSystemCalls();
  });

  for (const [wildcard, destination] of [
    ["0.0.0.0", "127.0.0.1"],
    ["0.0.0.0", "127.0.0.2"],
    ["[::]", "127.0.0.3"],
    ["[::]", "::1"],
  ] as const) {
    it(`a UDP socket bound to ${wildcard} replies from ${destination} when the request was sent there (RFC 2181 §4)`, async (t) => {
      if (calls === undefined) return cannotRun(t, "Linux with the package koffi");
      const client = dgram.createSocket(destination.includes(":") ? "udp6" : "udp4");
      t.after(() => client.close());
      client.bind(0, destination.includes(":") ? "::1" : "127.0.0.1");
      await once(client, "listening");
      const senders: string[] = [];
      await using socket = await new RealNetwork().bindDatagrams(
        `${wildcard}:${await findFreeUdpPort()}`,
        {
          onMessage: (bytes, from) => {
            senders.push(from.host);
            socket.send(Buffer.from(`now ${bytes}`), from);
            setImmediate(() => socket.send(Buffer.from(`later ${bytes}`), from));
          },
          onSendFailed: (_to, error) => assert.fail(error),
        },
        { repliesOnly: true },
      );
      // A connected socket only receives from this address.
      client.connect(Number(socket.address.split(":").at(-1)), destination);
      await once(client, "connect");
      client.send("a");
      assert.deepEqual(
        [String((await once(client, "message"))[0]), String((await once(client, "message"))[0])],
        ["now a", "later a"],
      );
      assert.equal(senders.length, 1);
    });
  }

  it("binding an address that is in use rejects with EADDRINUSE", async (t) => {
    if (calls === undefined) return cannotRun(t, "Linux with the package koffi");
    const other = dgram.createSocket("udp4").bind(0, "127.0.0.1");
    t.after(() => other.close());
    await once(other, "listening");
    const handlers = { onMessage: () => undefined, onSendFailed: () => undefined };
    await assert.rejects(
      new RealNetwork().bindDatagrams(`0.0.0.0:${other.address().port}`, handlers, {
        repliesOnly: true,
      }),
      {
        code: "unavailable",
        message: /EADDRINUSE/,
      },
    );
  });

  it("keepalive drops an idle connection after five minutes without a response", async (t) => {
    if (calls === undefined) return cannotRun(t, "Linux with the package koffi");
    const { default: koffi } = await import("koffi");
    const getsockopt = koffi.load(null).func("int getsockopt(int, int, int, void *, void *)");
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = server.address();
    assert(typeof address === "object" && address !== null);
    const client = connect(address.port, "127.0.0.1");
    const [socket] = (await once(server, "connection")) as [
      Socket & { readonly _handle: { readonly fd: number } },
    ];
    // Enable keepalive twice, because the first call may only start loading the native bindings.
    enableTcpKeepAlive(socket);
    await new Promise((resolve) => setImmediate(resolve));

    enableTcpKeepAlive(socket);

    const seconds = [4, 5, 6].map((name) => {
      const value = Buffer.alloc(4);
      getsockopt(socket._handle.fd, 6, name, value, Buffer.from([4, 0, 0, 0]));
      return value.readInt32LE();
    });
    for (const end of [client, socket, server]) "destroy" in end ? end.destroy() : end.close();
    assert.deepEqual(seconds, [15, 15, 20]);
  });
});
