import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { it } from "node:test";
import { WebSocket, WebSocketServer } from "ws";
import { BadRequestError } from "../../../../../src/lib/util/errors.ts";
import type { StreamFrame, TaskStream } from "../../../../../src/model/workload/index.ts";
import { forwardPortChannels } from "../../../../../src/workloads/api/kubernetes/streams/channel-forward.ts";
import { parseForwardedPorts } from "../../../../../src/workloads/api/kubernetes/streams/requests.ts";
import { ChannelSocket } from "../../../../../src/workloads/api/kubernetes/streams/websocket.ts";

/** Connects to a pod whose port 80 echoes one message, and whose other ports are closed. */
async function connect(port: number): Promise<TaskStream> {
  if (port !== 80) throw new BadRequestError("refused");
  let receive: (frame: StreamFrame | undefined) => void = () => undefined;
  const received = new Promise((resolve) => (receive = resolve));
  const stream = {
    send: async ([frame]: readonly StreamFrame[]) => receive(frame),
    readOutput: async (write: (frame: unknown) => Promise<void>) => write(await received),
    close: async () => undefined,
  };
  return stream as unknown as TaskStream;
}

it("forwards each port over a data and an error channel that begin with its number", async (t) => {
  const ports = parseForwardedPorts(new URLSearchParams("ports=80,258"));
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  t.after(() => server.close());
  server.on(
    "connection",
    (socket) => void forwardPortChannels(new ChannelSocket(socket, ""), ports, connect),
  );
  await once(server, "listening");
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const channels = ["", "", "", ""];
  client.on("message", (data: Buffer) => (channels[data[0] ?? 0] += String(data.subarray(1))));
  client.on("open", () => client.send(Buffer.from("\0ping")));
  await once(client, "close");
  assert.deepEqual(channels, [
    "P\0ping",
    "P\0",
    "\x02\x01",
    "\x02\x01error forwarding port 258: refused",
  ]);
});

it("rejects a port-forward request without valid ports", () => {
  for (const query of ["", "ports=0", "ports=80,http", "ports=65536"])
    assert.throws(() => parseForwardedPorts(new URLSearchParams(query)), /ports must list/, query);
});
