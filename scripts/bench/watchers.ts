import { request } from "node:http";
import type { Readable } from "node:stream";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import { RawConnection, requestBytes } from "./raw-connection.ts";

/**
 * How long servers are looked at to see whether they have done what they were asked, and what they
 * may use meanwhile.
 */
const LOOK_MS = 250;
const QUIET_MS = 40;
const PATIENCE_MS = 30_000;

/** A change that many wait for. */
export interface News {
  readonly watchers: number;
  /**
   * Has them all wait, with `onAnswer` to be called for each that hears of the change. Gives what
   * ends them.
   */
  readonly watch: (onAnswer: () => void) => Promise<() => void>;
  readonly change: () => Promise<unknown>;
  /** Processor time that the servers have used, in milliseconds. */
  readonly used: () => number;
}

/**
 * From sending the change to the last watcher's answer, in milliseconds, and the processor time for
 * each of them, in microseconds.
 */
export async function spread({
  watchers,
  watch,
  change,
  used,
}: News): Promise<{ readonly lastMs: number; readonly cost: number }> {
  let answered = 0;
  let lastAt = 0;
  const end = await watch(() => {
    answered++;
    lastAt = performance.now();
  });
  await quiet(used);
  if (answered > 0) throw new Error(`${answered} watchers were answered before there was a change`);
  const before = used();
  const begun = performance.now();
  await change();
  await until("all watchers are answered", () => answered >= watchers, PATIENCE_MS, 1);
  const cost = ((used() - before) * 1000) / watchers;
  end();
  return { lastMs: lastAt - begun, cost };
}

/** So many blocking queries, each on a connection of its own. Gives what ends them. */
export async function waiters(
  server: ServerProcess,
  count: number,
  path: string,
  onAnswer: () => void,
): Promise<() => void> {
  const request = requestBytes("GET", path);
  const made: RawConnection[] = [];
  while (made.length < count) {
    const some = Array.from({ length: Math.min(100, count - made.length) }, () =>
      RawConnection.open(server.address, 8500, onAnswer),
    );
    made.push(...(await Promise.all(some)));
  }
  for (const connection of made) connection.send(request);
  return () => {
    for (const connection of made) connection.close();
  };
}

/**
 * Resolves when the servers have taken in what was sent to them, as their processor time shows: on
 * a busy machine that takes longer than one would guess.
 */
export async function quiet(used: () => number): Promise<void> {
  for (const deadline = performance.now() + PATIENCE_MS; performance.now() < deadline; ) {
    const before = used();
    await sleep(LOOK_MS);
    if (used() - before < QUIET_MS) return;
  }
}

/**
 * So many watchers of a read, as it stands behind `/v1/`, on one connection to `/v1/watch`. Gives
 * what ends them.
 */
export function streamed(
  server: ServerProcess,
  count: number,
  read: string,
  onAnswer: () => void,
): Promise<() => void> {
  return new Promise((resolve, reject) => {
    const query = Array<string>(count)
      .fill(`on=${encodeURIComponent(read)}`)
      .join("&");
    const asked = request(
      { host: server.address, port: 8500, path: `/v1/watch?${query}` },
      (answer) => {
        onEach(answer, "event: change", onAnswer);
        resolve(() => asked.destroy());
      },
    );
    asked.on("error", reject).end();
  });
}

/** Calls `found` whenever the text comes in a stream. */
export function onEach(stream: Readable, text: string, found: () => void): void {
  let rest = "";
  stream.setEncoding("latin1").on("data", (chunk: string) => {
    const parts = (rest + chunk).split(text);
    for (let part = 1; part < parts.length; part++) found();
    rest = (parts.at(-1) ?? "").slice(1 - text.length);
  });
  stream.on("error", () => {}); // its end
}
