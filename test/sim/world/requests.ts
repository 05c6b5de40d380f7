import { type IncomingHttpHeaders, request } from "node:http";
import type { Socket } from "node:net";
import { type DecodedPacket, decode, encode, type OptAnswer, type RecordType } from "dns-packet";
import type { Network } from "../../../src/lib/platform/index.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { HttpRequestOptions, HttpResult } from "./interfaces.ts";
import { PORTS } from "./settings.ts";

const HTTP_TIMEOUT_MS = 15_000;
const DNS_TIMEOUT_MS = 5_000;

interface HttpCall extends HttpRequestOptions {
  readonly host: string;
  readonly method: string;
  readonly path: string;
}

/** Sends one request over a new connection, and closes that connection. Never rejects. */
export function sendHttpRequest(
  scheduler: Scheduler,
  socket: Socket,
  call: HttpCall,
): Promise<HttpResult> {
  const { host, method, path, token, signal, timeoutMs = HTTP_TIMEOUT_MS } = call;
  const body = encodeBody(call.body);
  const headers = {
    connection: "keep-alive",
    ...(token && { authorization: `Bearer ${token}` }),
    ...(body && { "content-type": "application/json", "content-length": body.length }),
    ...call.headers,
  };
  return new Promise((resolve) => {
    const finish = (result: HttpResult): void => {
      if (timeout.run === undefined) return;
      timeout.run = undefined;
      signal?.removeEventListener("abort", giveUp);
      socket.destroy();
      scheduler.note(
        result.status + result.body.length,
        () => `${host} ${method} ${path}: ${describeResult(result)}`,
      );
      resolve(result);
    };
    const giveUp = (): void => finish(createResult("unknown"));
    const timeout = scheduler.scheduleGlobal(signal?.aborted ? 0 : timeoutMs, giveUp);
    signal?.addEventListener("abort", giveUp);
    const sent = request({ host, method, path, headers, createConnection: () => socket });
    sent.on("error", ({ code }: NodeJS.ErrnoException) =>
      finish(createResult(code === "ECONNREFUSED" ? "refused" : "unknown")),
    );
    sent.on("response", (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("error", giveUp);
      response.on("end", () =>
        finish(
          createResult("answered", response.statusCode, response.headers, Buffer.concat(chunks)),
        ),
      );
    });
    sent.end(body);
  });
}

/** Formats a result on one line, for traces and failures. */
export function describeResult({ outcome, status, text }: HttpResult): string {
  return outcome === "answered"
    ? `${status} ${text.slice(0, 240).replace(/[^!-~]+/g, " ")}`
    : outcome;
}

function encodeBody(body: unknown): Uint8Array | undefined {
  if (body === undefined || body instanceof Uint8Array) return body;
  return Buffer.from(typeof body === "string" ? body : JSON.stringify(body));
}

function createResult(
  outcome: HttpResult["outcome"],
  status = 0,
  headers: IncomingHttpHeaders = {},
  body = Buffer.alloc(0),
): HttpResult {
  const text = body.toString("utf8");
  return { outcome, status, headers, body, text, json: () => JSON.parse(text) };
}

interface DnsQuery {
  readonly host: string;
  readonly name: string;
  readonly type: RecordType;
  /** The size of the response that the caller accepts through EDNS. */
  readonly maxBytes: number | undefined;
}

/** Sends a DNS query over UDP. Resolves with `undefined` after a timeout. */
export async function sendDnsQuery(
  scheduler: Scheduler,
  network: Network,
  { host, name, type, maxBytes }: DnsQuery,
): Promise<DecodedPacket | undefined> {
  let settle: (reply?: DecodedPacket) => void = () => undefined;
  await using socket = await network.bindDatagrams(`${host}:0`, {
    onMessage: (bytes) => settle(decode(bytes)),
    onSendFailed: () => settle(),
  });
  const edns = { type: "OPT", name: ".", udpPayloadSize: maxBytes } as OptAnswer;
  const additionals = maxBytes === undefined ? [] : [edns];
  const query = encode({ type: "query", id: 1, questions: [{ name, type }], additionals });
  socket.send(query, { host, port: PORTS.dns });
  return await new Promise<DecodedPacket | undefined>((resolve) => {
    settle = resolve;
    scheduler.scheduleGlobal(DNS_TIMEOUT_MS, () => settle());
  });
}
