import { createWebSocketStream, type WebSocket } from "ws";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { TaskStream } from "../../../model/workload/index.ts";
import { writeToClient } from "./websocket.ts";

/** The protocols of port forwarding without SPDY, which client libraries use. */
export const CHANNEL_FORWARD_PROTOCOLS = ["v4.channel.k8s.io", "channel.k8s.io"];

/**
 * Forwards one connection to each port, until all have ended or the client disconnects. The first
 * byte of a message is its channel. Each port has a data channel and then an error channel, and
 * both begin with the port's number.
 */
export async function forwardPortChannels(
  webSocket: WebSocket,
  ports: readonly number[],
  connect: (port: number) => Promise<TaskStream>,
): Promise<void> {
  const client = createWebSocketStream(webSocket, {
    readableObjectMode: true,
    readableHighWaterMark: 1,
  })
    .setMaxListeners(0)
    .on("error", () => undefined);
  const write = (channel: number, data: Uint8Array): Promise<void> =>
    writeToClient(client, Buffer.concat([Buffer.of(channel), data]));
  const openings = ports.map((port) => connect(port));
  const streams = openings.map((opening) => opening.catch(() => undefined));
  webSocket.once("close", () => {
    for (const stream of streams) void stream.then((opened) => opened?.close());
  });
  const forwardOutput = async (port: number, at: number): Promise<void> => {
    for (const channel of [2 * at, 2 * at + 1]) await write(channel, Buffer.of(port, port >> 8));
    try {
      const stream = await openings[at];
      await stream?.readOutput(async (frame) => {
        if (frame.kind === "data") await write(2 * at, frame.data);
        // The protocol cannot close one direction, so the connection ends with the pod's output.
        if (frame.kind === "end") await stream.send([{ kind: "end" }]);
      });
    } catch (error) {
      crashOnBug(error);
      const message = `error forwarding port ${port}: ${getErrorMessage(error)}`;
      await write(2 * at + 1, Buffer.from(message));
    }
  };
  void Promise.all(ports.map(forwardOutput)).then(() => client.end());
  for await (const message of client as AsyncIterable<Buffer | string>) {
    const bytes = typeof message === "string" ? Buffer.from(message) : message;
    const stream = await streams[(bytes[0] ?? 1) / 2];
    await stream?.send([{ kind: "data", data: bytes.subarray(1) }]);
  }
}
