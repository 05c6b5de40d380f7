// The client whose requests must keep working. It has its own process, so that the event loop of
// the load does not delay it.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import dnsPacket from "dns-packet";
import { Api } from "../../../test/support/api.ts";

export interface ClientTarget {
  readonly address: string;
  readonly token: string;
}

export interface RequestSamples {
  readonly latenciesMs: number[];
  readonly errors: string[];
}

export interface ClientReport {
  readonly write: RequestSamples;
  readonly lookup: RequestSamples;
}

/** Requests start on this schedule even if earlier ones are pending, so a stall counts in full. */
const REQUEST_INTERVAL_MS = 20;
const REQUEST_TIMEOUT_MS = 10_000;

const QUERY = dnsPacket.encode({
  type: "query",
  questions: [{ type: "A", name: "consul.service.consul" }],
});

const { address, token } = JSON.parse(process.argv[2] ?? "") as ClientTarget;
const api = new Api(address);
api.token = token;

let report = createReport();
let serial = 0;
const pending = new Set<Promise<void>>();

function createReport(): ClientReport {
  return { write: { latenciesMs: [], errors: [] }, lookup: { latenciesMs: [], errors: [] } };
}

async function write(): Promise<void> {
  const body = String(serial++).padStart(100, "0");
  const response = await api.request("PUT", "/v1/kv/group1/key1", {
    body,
    timeoutMs: REQUEST_TIMEOUT_MS,
  });
  if (response.status !== 200) throw new Error(`${response.status} ${response.body.toString()}`);
}

/** Sends one datagram. Node's resolver would shorten its timeout after a few fast responses. */
async function lookUp(): Promise<void> {
  const socket = createSocket("udp4");
  try {
    socket.send(QUERY, 8600, address);
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const [response] = (await once(socket, "message", { signal })) as [Buffer];
    if (dnsPacket.decode(response).answers?.length === 0) throw new Error("No DNS records");
  } finally {
    socket.close();
  }
}

function measure(samples: RequestSamples, send: () => Promise<unknown>): void {
  const startedAt = performance.now();
  const request: Promise<void> = send()
    .then(
      () => void samples.latenciesMs.push(performance.now() - startedAt),
      (error: unknown) => void samples.errors.push(String(error)),
    )
    .finally(() => pending.delete(request));
  pending.add(request);
}

setInterval(() => {
  measure(report.write, write);
  measure(report.lookup, lookUp);
}, REQUEST_INTERVAL_MS);

// Each message ends a period. The reply covers the requests that started in it.
process.on("message", async () => {
  const finished = report;
  report = createReport();
  await Promise.all(pending);
  process.send?.(finished);
});
process.on("disconnect", () => process.exit());
