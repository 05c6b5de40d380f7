import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import type { TaskStream } from "../../../../model/workload/index.ts";
import type { ChannelSocket } from "./websocket.ts";

/**
 * Forwards one connection to each port, until all have ended or the client disconnects. Each port
 * has a data channel and then an error channel, and both begin with the port's number.
 */
export async function forwardPortChannels(
  client: ChannelSocket,
  ports: readonly number[],
  connect: (port: number) => Promise<TaskStream>,
): Promise<void> {
  const openings = ports.map((port) => connect(port));
  const streams = openings.map((opening) => opening.catch(() => undefined));
  client.output.once("close", () => {
    for (const stream of streams) void stream.then((opened) => opened?.close());
  });
  const forwardOutput = async (port: number, at: number): Promise<void> => {
    for (const channel of [2 * at, 2 * at + 1])
      await client.write(channel, Buffer.of(port, port >> 8));
    try {
      const stream = await openings[at];
      await stream?.readOutput(async (frame) => {
        if (frame.kind === "data") await client.write(2 * at, frame.data);
        // The protocol cannot close one direction, so the connection ends with the pod's output.
        if (frame.kind === "end") await stream.send([{ kind: "end" }]);
      });
    } catch (error) {
      crashOnBug(error);
      const message = `error forwarding port ${port}: ${getErrorMessage(error)}`;
      await client.write(2 * at + 1, Buffer.from(message));
    }
  };
  void Promise.all(ports.map(forwardOutput)).then(() => client.output.end());
  for await (const [channel, data] of client.read())
    await (await streams[channel / 2])?.send([{ kind: "data", data }]);
}
