// The requests that other users send while the steady client runs.
import { randomBytes } from "node:crypto";
import { sleep } from "../../../test/support/until.ts";
import type { Caller } from "./caller.ts";

/** The pause of a user between two requests. */
const PAUSE_MS = 100;
const LARGE_VALUE_BYTES = 64 * 1024;
const QUOTA_STATUS = 507;

export type Disturbance = (round: number) => Promise<unknown>;

/** Repeats every disturbance until `done` settles, and at least once. Rejects if any of them do. */
export async function repeatUntil(
  done: Promise<unknown>,
  disturbances: readonly Disturbance[],
): Promise<void> {
  let isDone = false;
  const repeat = async (disturb: Disturbance): Promise<void> => {
    for (let round = 0; round === 0 || !isDone; round++) {
      await disturb(round);
      await sleep(PAUSE_MS);
    }
  };
  const finished = done.finally(() => {
    isDone = true;
  });
  await Promise.all([finished, ...disturbances.map(repeat)]);
}

/** Reads each path to its end from each server. */
export async function readLists(
  servers: readonly Caller[],
  paths: readonly string[],
): Promise<void> {
  for (const server of servers) {
    for (const path of paths) await server.require("GET", path);
  }
}

/** Returns the paths that succeed. Others need a parameter or a feature that is turned off. */
export async function selectServedPaths(
  server: Caller,
  paths: readonly string[],
): Promise<readonly string[]> {
  const served: string[] = [];
  for (const path of paths) {
    if ((await server.send("GET", path)).status === 200) served.push(path);
    else console.error(`  not a list here: ${path}`);
  }
  return served;
}

export async function labelNode(kubernetes: Caller, round: number): Promise<void> {
  const metadata = { labels: { round: String(round) } };
  await kubernetes.require("PATCH", `/api/v1/nodes/s${(round % 3) + 1}`, { metadata });
}

/** Writes one large value under a new key. Returns false if the quota refuses it. */
export async function writeLargeValue(api: Caller): Promise<boolean> {
  const key = `large/${randomBytes(8).toString("hex")}`;
  const value = randomBytes(LARGE_VALUE_BYTES / 2).toString("hex");
  const { status, text } = await api.send("PUT", `/v1/kv/${key}`, value);
  if (status !== 200 && status !== QUOTA_STATUS) throw new Error(`PUT ${key}: ${status} ${text}`);
  return status === 200;
}
