import assert from "node:assert/strict";
import { connect, type Socket } from "node:net";
import { describe, it } from "node:test";
import { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { testNodeId } from "./helpers.ts";

interface Limits {
  readonly maxConnectionsPerHost?: number;
  readonly helloTimeoutMs?: number;
}

function start(
  scope: Scope,
  limits: Limits,
  write: (line: string) => void = () => undefined,
): Promise<RpcTransport> {
  const platform = createRealPlatform(scope, { log: { level: "warn", write } });
  return RpcTransport.start({
    platform,
    id: testNodeId(1),
    name: "s1",
    datacenter: "dc1",
    bind: "127.0.0.1:0",
    advertise: "127.0.0.1:0",
    ...limits,
  }).then((rpc) => scope.use(rpc));
}

/** Opens a connection that sends nothing. `closed` resolves when the server closes it. */
function connectSilently(rpc: RpcTransport): {
  readonly socket: Socket;
  readonly closed: Promise<void>;
} {
  const [host = "", port = ""] = rpc.address.split(":");
  const socket = connect({ host, port: Number(port) });
  const closed = new Promise<void>((done) => {
    socket.on("error", () => undefined); // reported through the close event
    socket.once("close", () => done());
  });
  socket.resume();
  return { socket, closed };
}

describe("RPC listener limits", () => {
  it("enforces limits.rpc_max_conns_per_client and applies changes to it", async () => {
    await using scope = new Scope();
    const rpc = await start(scope, { maxConnectionsPerHost: 2 });
    const first = connectSilently(rpc);
    const second = connectSilently(rpc);
    await Promise.all(
      [first, second].map(({ socket }) => new Promise((done) => socket.once("connect", done))),
    );

    await connectSilently(rpc).closed;
    assert.equal(first.socket.destroyed || second.socket.destroyed, false);
    rpc.limitConnections(1);
    await connectSilently(rpc).closed;
    rpc.limitConnections(0);
    const free = connectSilently(rpc);
    await new Promise((done) => free.socket.once("connect", done));
    for (const { socket } of [first, second, free]) socket.destroy();
  });

  it("closes a connection after limits.rpc_handshake_timeout", async () => {
    await using scope = new Scope();
    const rpc = await start(scope, { helloTimeoutMs: 30 });
    await connectSilently(rpc).closed;
  });

  it("logs a warning when a Consul agent connects", async () => {
    await using scope = new Scope();
    const lines: string[] = [];
    const rpc = await start(scope, {}, (line) => lines.push(line));
    const agent = connectSilently(rpc);
    // the first bytes that Consul 1.8.7 sends
    agent.socket.write(Uint8Array.of(4, 0, 1, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0));
    await agent.closed;
    assert.match(
      lines.join(""),
      /Connection closed: remote=127\.0\.0\.1:\d+ error="Cannot serve a Consul agent: .* \(type 4\)"/,
    );
  });
});
