import type { Client } from "../../../api/client/index.ts";
import { describeErrorResponse, EngineResponseError } from "../../../cli/docker/engine-api.ts";
import {
  booleanSchema,
  expectObject,
  list,
  oneOf,
  stringSchema,
} from "../../../lib/util/schema.ts";
import {
  encodeJsonFrame,
  jsonFrameSchema,
  type StreamAction,
  type StreamRequest,
  TaskStream,
} from "../../../model/workload/index.ts";

const outcomeSchema = oneOf("sent", "full", "closed");

/** Opens a stream to a task through an agent's HTTP API. */
export async function openHttpStream(client: Client, request: StreamRequest): Promise<TaskStream> {
  const post = async (path: string, body: object): Promise<Readonly<Record<string, unknown>>> => {
    const response = await client.call("POST", `/v1/workload/${path}`, {
      body: JSON.stringify(body),
    });
    if (response.status !== 200)
      throw new EngineResponseError(response.status, describeErrorResponse(response));
    return expectObject(JSON.parse(response.body.toString("utf8")), "response");
  };
  const opened = await post("streams", request);
  const key = stringSchema(opened["key"], "key");
  const stream = new TaskStream({
    async send(frames) {
      const { outcome } = await post("stream/send", { key, frames: frames.map(encodeJsonFrame) });
      return outcomeSchema(outcome, "outcome");
    },
    async receive() {
      const { frames, isClosed } = await post("stream/receive", { key });
      return {
        frames: list(jsonFrameSchema)(frames, "frames"),
        isClosed: booleanSchema(isClosed, "isClosed"),
      };
    },
    keepAlive: async () =>
      booleanSchema((await post("stream/keep-alive", { key }))["isAlive"], "isAlive"),
    close: async () => void (await post("stream/close", { key })),
  });
  await stream.waitUntilReady();
  return stream;
}

/** Performs an action that takes no input, and returns its output. */
export async function runTaskAction(
  client: Client,
  taskId: string,
  action: StreamAction,
): Promise<string> {
  const stream = await openHttpStream(client, { taskId, action });
  const chunks: Uint8Array[] = [];
  try {
    await stream.readOutput(async (frame) => void ("data" in frame && chunks.push(frame.data)));
  } finally {
    await stream.close();
  }
  return Buffer.concat(chunks).toString("utf8");
}
