import { crashOnBug } from "../../../../lib/util/assert.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { nonNegativeIntSchema, record } from "../../../../lib/util/schema.ts";
import type { UnstructuredObject } from "../../../../model/kubernetes/schema/index.ts";
import type { StreamFrame, TaskStream } from "../../../../model/workload/index.ts";
import type { RemoteCommandRequest } from "./requests.ts";
import type { ChannelSocket } from "./websocket.ts";

/** Version 3 adds resizing, 4 the exit status, and 5 a message for closing a single channel. */
const VERSIONS = ["v5.", "v4.", "v4.base64.", "v3.", "v2.", "base64.", ""];
export const CHANNEL_PROTOCOLS = VERSIONS.map((prefix) => `${prefix}channel.k8s.io`);

/** Channel IDs. The first byte of each message identifies its channel. */
const CHANNEL = { stdin: 0, stdout: 1, stderr: 2, status: 3, resize: 4, close: 255 } as const;

const sizeSchema = record<{ Width: number; Height: number }>({
  Width: nonNegativeIntSchema,
  Height: nonNegativeIntSchema,
});

/** Serves exec or attach. Failures are reported on the status channel, where kubectl shows them. */
export async function serveRemoteCommand(
  client: ChannelSocket,
  command: RemoteCommandRequest,
  opening: Promise<TaskStream>,
): Promise<void> {
  // Read the client's messages even if the stream fails to open, so that the WebSocket closing
  // handshake can complete.
  const opened = opening.catch(() => undefined);
  const close = async (): Promise<void> => (await opened)?.close();
  client.output.once("close", () => void close());
  runInBackground(forwardInput(client, opened), () => client.output.destroy());
  // An empty message tells the client that the connection is ready.
  const first = (["stdout", "stderr"] as const).find((type) => command[type]) ?? "status";
  await client.write(CHANNEL[first], Buffer.alloc(0));
  const result = await relayCommandOutput(opening, command, async (type, data) => {
    if (command[type]) await client.write(CHANNEL[type], data);
  });
  if (result.length > 0) await client.write(CHANNEL.status, result);
  client.output.end();
  await close();
}

/** Passes a command's output to `write`, and returns its outcome as a `Status`, or as text. */
export async function relayCommandOutput(
  opening: Promise<TaskStream>,
  { version }: RemoteCommandRequest,
  write: (type: "stdout" | "stderr", data: Uint8Array) => Promise<void>,
): Promise<Buffer> {
  let status: UnstructuredObject;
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
  if (version < 4) return Buffer.from(String(status["message"] ?? ""));
  return Buffer.from(JSON.stringify({ metadata: {}, ...status }));
}

export function decodeResize(data: Buffer): StreamFrame {
  const { Width, Height } = sizeSchema(JSON.parse(data.toString()), "size");
  return { kind: "resize", columns: Width, rows: Height };
}

async function forwardInput(
  client: ChannelSocket,
  opened: Promise<TaskStream | undefined>,
): Promise<void> {
  for await (const message of client.read()) await (await opened)?.send(decodeMessage(...message));
}

function decodeMessage(channel: number, data: Buffer): readonly StreamFrame[] {
  switch (channel) {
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

function buildExitStatus(code: number): UnstructuredObject {
  if (code === 0) return { status: "Success" };
  return {
    status: "Failure",
    reason: "NonZeroExitCode",
    message: `command terminated with non-zero exit code: ${code}`,
    details: { causes: [{ reason: "ExitCode", message: String(code) }] },
  };
}
