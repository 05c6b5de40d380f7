import { request } from "node:http";
import type { Readable } from "node:stream";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import { RawConnection, requestBytes } from "./raw-connection.ts";

/**
 * The interval for sampling CPU time. The servers count as idle if they use less than `QUIET_MS` of
 * CPU time in one interval.
 */
const SAMPLE_MS = 250;
const QUIET_MS = 40;
const TIMEOUT_MS = 30_000;

/** A benchmark scenario in which many watchers wait for a single change. */
export interface WatchScenario {
  readonly watchers: number;
  /** Starts the watchers, calling the callback for each notification. Returns a cancel function. */
  readonly watch: (onResponse: () => void) => Promise<() => void>;
  readonly change: () => Promise<unknown>;
  /** Returns the servers' total CPU time in milliseconds. */
  readonly used: () => number;
}

/** Measures the time until the last watcher is notified (ms) and the CPU time per watcher (µs). */
export async function measureFanOut({
  watchers,
  watch,
  change,
  used,
}: WatchScenario): Promise<{ readonly lastMs: number; readonly cost: number }> {
  let responded = 0;
  let lastAt = 0;
  const end = await watch(() => {
    responded++;
    lastAt = performance.now();
  });
  await waitForIdleCpu(used);
  if (responded > 0)
    throw new Error(`${responded} watchers were answered before there was a change`);
  const before = used();
  const begun = performance.now();
  await change();
  await until("all watchers are notified", () => responded >= watchers, TIMEOUT_MS, 1);
  const cost = ((used() - before) * 1000) / watchers;
  end();
  return { lastMs: lastAt - begun, cost };
}

/** Opens `count` blocking queries on separate connections. Returns a cancel function. */
export async function openBlockingQueries(
  server: ServerProcess,
  count: number,
  path: string,
  onResponse: () => void,
): Promise<() => void> {
  const request = requestBytes("GET", path);
  const created: RawConnection[] = [];
  while (created.length < count) {
    const some = Array.from({ length: Math.min(100, count - created.length) }, () =>
      RawConnection.open(server.address, 8500, onResponse),
    );
    created.push(...(await Promise.all(some)));
  }
  for (const connection of created) connection.send(request);
  return () => {
    for (const connection of created) connection.close();
  };
}

/**
 * Waits until the servers' CPU usage shows that they are idle, which can take long on a busy
 * machine.
 */
export async function waitForIdleCpu(used: () => number): Promise<void> {
  for (const deadline = performance.now() + TIMEOUT_MS; performance.now() < deadline; ) {
    const before = used();
    await sleep(SAMPLE_MS);
    if (used() - before < QUIET_MS) return;
  }
}

/**
 * Opens `count` watches of a path (relative to `/v1/`) on one `/v1/watch` connection. Returns a
 * cancel function.
 */
export function openWatchStream(
  server: ServerProcess,
  count: number,
  read: string,
  onResponse: () => void,
): Promise<() => void> {
  return new Promise((resolve, reject) => {
    const query = Array<string>(count)
      .fill(`on=${encodeURIComponent(read)}`)
      .join("&");
    const requested = request(
      { host: server.address, port: 8500, path: `/v1/watch?${query}` },
      (response) => {
        onEach(response, "event: change", onResponse);
        resolve(() => requested.destroy());
      },
    );
    requested.on("error", reject).end();
  });
}

/** Calls `found` for each occurrence of the text in the stream. */
function onEach(stream: Readable, text: string, found: () => void): void {
  let rest = "";
  stream.setEncoding("latin1").on("data", (chunk: string) => {
    const parts = (rest + chunk).split(text);
    for (let part = 1; part < parts.length; part++) found();
    rest = (parts.at(-1) ?? "").slice(1 - text.length);
  });
  stream.on("error", () => {}); // Expected on cancellation.
}
