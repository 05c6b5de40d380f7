import { createWebSocketStream, type WebSocket } from "ws";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { nonNegativeIntSchema, record } from "../../../lib/util/schema.ts";
import type { StreamFrame, TaskStream } from "../../../model/workload/index.ts";
import type { RemoteCommandRequest } from "./requests.ts";
import { writeToClient } from "./websocket.ts";

/** Protocol version 5 adds a message for closing a single channel. */
export const REMOTE_COMMAND_PROTOCOLS = ["v5.channel.k8s.io", "v4.channel.k8s.io"];

/** Channel IDs. The first byte of each message identifies its channel. */
const CHANNEL = { stdin: 0, stdout: 1, stderr: 2, status: 3, resize: 4, close: 255 } as const;
const NORMAL_CLOSURE = 1000;

const sizeSchema = record<{ Width: number; Height: number }>({
  Width: nonNegativeIntSchema,
  Height: nonNegativeIntSchema,
});

/** Serves exec or attach. Failures are reported on the status channel, where kubectl shows them. */
export async function serveRemoteCommand(
  webSocket: WebSocket,
  command: RemoteCommandRequest,
  opening: Promise<TaskStream>,
): Promise<void> {
  const client = createWebSocketStream(webSocket, {
    readableObjectMode: true,
    readableHighWaterMark: 1,
  }).on("error", () => undefined);
  const write = (channel: number, data: Uint8Array): Promise<void> =>
    writeToClient(client, Buffer.concat([Buffer.of(channel), data]));
  // Read the client's messages even if the stream fails to open, so that the WebSocket closing
  // handshake can complete.
  const opened = opening.catch(() => undefined);
  const close = async (): Promise<void> => (await opened)?.close();
  webSocket.once("close", () => void close());
  runInBackground(forwardInput(client, opened), () => webSocket.terminate());
  const result = await relayCommandOutput(opening, async (type, data) => {
    if (command[type]) await write(CHANNEL[type], data);
  });
  client.write(Buffer.concat([Buffer.of(CHANNEL.status), result]), () =>
    webSocket.close(NORMAL_CLOSURE),
  );
  await close();
}

/** Passes a command's output to `write`, and returns its outcome as an encoded `Status`. */
export async function relayCommandOutput(
  opening: Promise<TaskStream>,
  write: (type: "stdout" | "stderr", data: Uint8Array) => Promise<void>,
): Promise<Buffer> {
  let status: object;
  try {
    const code = await (await opening).readOutput(async (frame) => {
      if (frame.kind === "data") await write("stdout", frame.data);
      if (frame.kind === "stderr") await write("stderr", frame.data);
    });
    status = buildExitStatus(code);
  } catch (error) {
    crashOnBug(error);
    status = { status: "Failure", reason: "InternalError", message: getErrorMessage(error) };
  }
  return Buffer.from(JSON.stringify({ metadata: {}, ...status }));
}

export function decodeResize(data: Buffer): StreamFrame {
  const { Width, Height } = sizeSchema(JSON.parse(data.toString()), "size");
  return { kind: "resize", columns: Width, rows: Height };
}

async function forwardInput(
  messages: AsyncIterable<Buffer | string>,
  opened: Promise<TaskStream | undefined>,
): Promise<void> {
  for await (const message of messages) {
    const frames = decodeMessage(typeof message === "string" ? Buffer.from(message) : message);
    await (await opened)?.send(frames);
  }
}

function decodeMessage(message: Buffer): readonly StreamFrame[] {
  const data = message.subarray(1);
  switch (message[0]) {
    case CHANNEL.stdin:
      return [{ kind: "data", data }];
    case CHANNEL.close:
      return data[0] === CHANNEL.stdin ? [{ kind: "end" }] : [];
    case CHANNEL.resize:
      return [decodeResize(data)];
    default:
      return [];
  }
}

function buildExitStatus(code: number): object {
  if (code === 0) return { status: "Success" };
  return {
    status: "Failure",
    reason: "NonZeroExitCode",
    message: `command terminated with non-zero exit code: ${code}`,
    details: { causes: [{ reason: "ExitCode", message: String(code) }] },
  };
}
