import { createJsonBodyRule, decodeBody, decodeRequest } from "../../../api/consul/body.ts";
import { callBackend, WRITE_PARAMETERS } from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import { jsonResponse } from "../../../api/consul/responses/route-response.ts";
import { pathParam, type Route } from "../../../api/consul/route.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { list, optional, record, type Schema, stringSchema } from "../../../lib/util/schema.ts";
import {
  createStreamTransport,
  encodeJsonFrame,
  jsonFrameSchema,
  type StreamFrame,
  type StreamTransport,
  streamRequestSchema,
} from "../../../model/workload/index.ts";

interface OperationBody {
  readonly key: string;
  readonly frames?: readonly StreamFrame[] | undefined;
}

const operationSchema = record<OperationBody>({
  key: stringSchema,
  frames: optional(list(jsonFrameSchema)),
});

/** Routes for streams to tasks. They mirror the `Stream` RPC methods. */
export const streamRoutes: readonly Route[] = [
  {
    method: "POST",
    path: "/v1/workload/streams",
    description:
      "Open a stream to a task, to run a command, attach, read logs or connect to a port",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule("`taskId`, `action` and optionally `container`"),
    responses: {
      200: "The secret `key` to the stream",
      404: "The task does not exist",
    },
    async handle(call, context) {
      const request = decode(call, streamRequestSchema);
      call.audit?.add([{ action: "use", type: "task", name: "", id: request.taskId }]);
      const key = await callBackend(call, context, "Stream.Open", { request });
      return jsonResponse(JSON.stringify({ key }));
    },
  },
  {
    method: "POST",
    path: "/v1/workload/stream/*operation",
    description: "Use an open stream to a task",
    parameters: [pathParam("operation", "`send`, `receive`, `keep-alive` or `close`")],
    // The request that opened the stream was recorded.
    isAudited: false,
    body: createJsonBodyRule("`key`, and for `send` the `frames`, with their `data` in base64"),
    responses: {
      200: "`outcome` for `send`, `frames` and `isClosed` for `receive`, `isAlive` for `keep-alive`",
      403: "The key is unknown, or the stream has ended",
    },
    async handle(call, { backend }) {
      const { key, frames = [] } = decode(call, operationSchema);
      const transport = createStreamTransport(backend, key, call.token);
      return jsonResponse(JSON.stringify(await perform(call.name, transport, frames)));
    },
  },
];

async function perform(
  operation: string,
  transport: StreamTransport,
  frames: readonly StreamFrame[],
): Promise<object> {
  switch (operation) {
    case "send":
      return { outcome: await transport.send(frames) };
    case "receive": {
      const received = await transport.receive();
      return { ...received, frames: received.frames.map(encodeJsonFrame) };
    }
    case "keep-alive":
      return { isAlive: await transport.keepAlive() };
    case "close":
      await transport.close();
      return {};
    default:
      throw new KvorumError("not-found", `Unknown stream operation "${operation}"`);
  }
}

function decode<T>({ body }: HttpApiRequest, schema: Schema<T>): T {
  return decodeBody(body, (value) => decodeRequest(schema, value), "invalid JSON: ");
}
