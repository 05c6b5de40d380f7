import { Agent, type ClientRequest, request } from "node:http";
import { pipeline } from "node:stream/promises";
import type {
  EngineRequest,
  EngineResponse,
  EngineTransport,
  HijackedConnection,
} from "../platform/index.ts";
import { collectBytes } from "../util/byte-collector.ts";
import { isAccessDenied, KvorumError, wrapError } from "../util/errors.ts";
import { type JsonObject, writeJson } from "../util/json.ts";
import type { EngineAddress } from "./address.ts";
import { parseDockerError } from "./errors.ts";

/** Maximum size of a buffered response. Inspecting 10,000 containers returns a few megabytes. */
const RESPONSE_MAX_BYTES = 64 * 1024 * 1024;

/** Reaches an engine over HTTP. Disposing closes the keep-alive connections. */
export class HttpEngineTransport implements EngineTransport, Disposable {
  readonly #address: EngineAddress;
  readonly #keepAliveAgent = new Agent({ keepAlive: true, maxFreeSockets: 8 });

  constructor(address: EngineAddress) {
    this.#address = address;
  }

  [Symbol.dispose](): void {
    this.#keepAliveAgent.destroy();
  }

  send(call: EngineRequest): Promise<EngineResponse> {
    return new Promise((resolve, reject) => {
      const sent = createHttpRequest(this.#address, call, call.isPooled && this.#keepAliveAgent);
      sent.on("response", resolve);
      sent.on("error", (error) => {
        // The engine may close an idle keep-alive connection at the moment when the client reuses
        // it. The engine has not processed the request in that case, so retrying is safe.
        const isReset = "code" in error && error.code === "ECONNRESET";
        if (sent.reusedSocket && isReset && !isStream(call.body))
          this.send({ ...call, isPooled: false }).then(resolve, reject);
        else reject(createUnreachableError(this.#address, error));
      });
      sendRequestBody(sent, call.body);
    });
  }

  hijack(call: EngineRequest): Promise<HijackedConnection> {
    return new Promise((resolve, reject) => {
      const headers = { ...call.headers, Connection: "Upgrade", Upgrade: "tcp" };
      const sent = createHttpRequest(this.#address, { ...call, headers }, false);
      sent.on("error", (error) => reject(createUnreachableError(this.#address, error)));
      sent.on("upgrade", (_head, connection, first) => resolve({ connection, first }));
      sent.on("response", (message) => {
        const refuse = (body: Buffer): void =>
          reject(parseDockerError(message.statusCode ?? 0, body));
        readResponseBody(message).then(refuse, reject);
      });
      sendRequestBody(sent, call.body);
    });
  }
}

/** Creates the request with its headers. `sendRequestBody` sends the body. */
function createHttpRequest(
  { socketPath, url }: EngineAddress,
  { method, path, headers, body, signal }: EngineRequest,
  agent: Agent | false,
): ClientRequest {
  const { hostname, port } = new URL(url);
  const target =
    socketPath === undefined
      ? { host: hostname.replace(/^\[|\]$/g, ""), port: port || "80" }
      : { socketPath };
  return request({
    method,
    path,
    agent,
    ...target,
    headers: { ...bodyHeaders(body), ...headers },
    signal,
  });
}

function sendRequestBody(sent: ClientRequest, body: EngineRequest["body"]): void {
  if (isStream(body))
    pipeline(body, sent).catch((error: unknown) =>
      sent.destroy(error instanceof Error ? error : new Error(String(error))),
    );
  else sent.end(body === undefined ? undefined : encodeBody(body));
}

/** Reads the whole response body. Rejects with code `too-large` if it exceeds the limit. */
export async function readResponseBody(message: EngineResponse): Promise<Buffer> {
  return collectBytes(
    message,
    RESPONSE_MAX_BYTES,
    () =>
      new KvorumError(
        "too-large",
        `The engine's response is longer than ${RESPONSE_MAX_BYTES} bytes`,
      ),
  );
}

export function createUnreachableError(to: EngineAddress, error: unknown): KvorumError {
  const remedy = isAccessDenied(error) ? " (this user must be in the group docker)" : "";
  const context = `Cannot reach the Docker Engine at ${to.socketPath ?? to.url}${remedy}`;
  return wrapError("unavailable", context, error);
}

function bodyHeaders(body: EngineRequest["body"]): Readonly<Record<string, string>> {
  if (body === undefined || isStream(body)) return {};
  const length = { "Content-Length": String(encodeBody(body).length) };
  return body instanceof Uint8Array ? length : { "Content-Type": "application/json", ...length };
}

function encodeBody(body: JsonObject | Uint8Array): Uint8Array {
  return body instanceof Uint8Array ? body : Buffer.from(writeJson(body));
}

function isStream(body: EngineRequest["body"]): body is AsyncIterable<Uint8Array> {
  return body !== undefined && Symbol.asyncIterator in body;
}
