// Load generator process. Runs jobs from its parent one at a time and returns the results.
import { once } from "node:events";
import { connect, type OutgoingHttpHeaders } from "node:http2";
import { keyName } from "./fill.ts";
import { RawConnection, requestBytes } from "./raw-connection.ts";

/** Sends requests to one server in a loop over several connections. */
export interface LoadJob {
  readonly host: string;
  /** Defaults to the agent's HTTP port. */
  readonly port?: number;
  readonly useTls?: boolean;
  /**
   * The operation to repeat. With `path`, every request reads that path. With `requests`, the
   * base64-encoded raw requests are distributed across the connections. With `http2`, each
   * connection uses TLS and keeps `streams` requests with those headers in progress.
   */
  readonly operation:
    | "put"
    | "get"
    | { readonly path: string }
    | { readonly requests: readonly string[] }
    | Http2Operation;
  /** Query string: `stale`, `consistent` or empty. */
  readonly query: string;
  readonly connections: number;
  readonly seconds: number;
  readonly valueBytes: number;
  /** Number of distinct keys to cycle through. */
  readonly keys: number;
}

interface Http2Operation {
  readonly http2: OutgoingHttpHeaders;
  readonly streams: number;
}

export interface LoadResult {
  readonly count: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly errors: number;
}

const KEYS_PER_CONNECTION = 64;
/**
 * Number of prebuilt requests that each connection cycles through. Each key alternates between two
 * values, because a write that changes nothing is cheaper.
 */
const PREPARED = 2 * KEYS_PER_CONNECTION;

async function run(job: LoadJob): Promise<LoadResult> {
  if (typeof job.operation === "object" && "http2" in job.operation)
    return runHttp2(job, job.operation);
  const latencies: number[] = [];
  let errors = 0;
  let stopAt = Number.POSITIVE_INFINITY;
  const loops = Array.from({ length: job.connections }, (_, at) => {
    const requests = Array.from({ length: PREPARED }, (_, turn) =>
      requestFor(job, (at * KEYS_PER_CONNECTION + (turn % KEYS_PER_CONNECTION)) % job.keys),
    );
    return {
      requests,
      next: 0,
      sentAt: 0,
      connection: undefined as RawConnection | undefined,
      ended: () => {},
    };
  });
  await Promise.all(
    loops.map(async (loop) => {
      const responded = (status: number): void => {
        const now = performance.now();
        if (status === 200) latencies.push(now - loop.sentAt);
        else errors++;
        if (now >= stopAt) loop.ended();
        else send(loop, now);
      };
      const { host, port = 8500, useTls } = job;
      loop.connection = await RawConnection.open(host, port, responded, () => loop.ended(), useTls);
    }),
  );
  const begun = performance.now();
  stopAt = begun + job.seconds * 1000;
  await Promise.all(
    loops.map(
      (loop) =>
        new Promise<void>((resolve) => {
          loop.ended = resolve;
          send(loop, performance.now());
        }),
    ),
  );
  const elapsedSeconds = (performance.now() - begun) / 1000;
  for (const loop of loops) loop.connection?.close();
  return summarize(latencies, errors, elapsedSeconds);
}

async function runHttp2(job: LoadJob, { http2, streams }: Http2Operation): Promise<LoadResult> {
  const tls = { servername: "localhost", rejectUnauthorized: false };
  const sessions = Array.from({ length: job.connections }, () =>
    connect(`https://${job.host}:${job.port}`, tls),
  );
  await Promise.all(sessions.map((session) => once(session, "connect")));
  const latencies: number[] = [];
  let errors = 0;
  const begun = performance.now();
  const loops = sessions.flatMap((session) =>
    Array.from({ length: streams }, async () => {
      for (let sentAt = begun; sentAt < begun + job.seconds * 1000; sentAt = performance.now()) {
        const stream = session.request(http2);
        const [[headers]] = await Promise.all([
          once(stream, "response"),
          once(stream.resume(), "end"),
        ]);
        if (headers[":status"] === 200) latencies.push(performance.now() - sentAt);
        else errors++;
      }
    }),
  );
  await Promise.all(loops);
  for (const session of sessions) session.close();
  return summarize(latencies, errors, (performance.now() - begun) / 1000);
}

function summarize(latencies: number[], errors: number, elapsedSeconds: number): LoadResult {
  latencies.sort((a, b) => a - b);
  const at = (share: number): number =>
    latencies[Math.min(latencies.length - 1, Math.floor(latencies.length * share))] ?? Number.NaN;
  return {
    count: latencies.length,
    perSecond: latencies.length / elapsedSeconds,
    p50Ms: at(0.5),
    p99Ms: at(0.99),
    p999Ms: at(0.999),
    errors,
  };
}

function send(
  loop: {
    readonly requests: readonly Buffer[];
    next: number;
    sentAt: number;
    readonly connection: RawConnection | undefined;
  },
  now: number,
): void {
  const request = loop.requests[loop.next];
  loop.next = (loop.next + 1) % PREPARED;
  loop.sentAt = now;
  if (request !== undefined) loop.connection?.send(request);
}

function requestFor(job: LoadJob, key: number): Buffer {
  if (typeof job.operation === "object") {
    if ("path" in job.operation) return requestBytes("GET", job.operation.path);
    const requests = "requests" in job.operation ? job.operation.requests : [];
    return Buffer.from(requests[key % requests.length] ?? "", "base64");
  }
  const path = `/v1/kv/${keyName("load", key)}${job.query === "" ? "" : `?${job.query}`}`;
  return job.operation === "get"
    ? requestBytes("GET", path)
    : requestBytes("PUT", path, randomValue(job.valueBytes));
}

function randomValue(bytes: number): Uint8Array {
  return crypto.getRandomValues(new Uint8Array(bytes));
}

process.on("message", (job: LoadJob) => {
  run(job).then(
    (result) => process.send?.(result),
    (error: unknown) => process.send?.({ failed: String(error) }),
  );
});
