// A client that repeats its writes with an `Idempotency-Key`, through any agent.

import type { KeyedWrite } from "../history.ts";
import { parseBody, type Recorder } from "./recorder.ts";

const CALLER = { client: "repeater" } as const;
const LATE_REPEAT_EVERY_MS = 8_000;

/** Starts new writes and repeats earlier ones, until `signal` aborts. */
export async function runKeyedWrites(recorder: Recorder, signal: AbortSignal): Promise<void> {
  const { random } = recorder.target;
  const { keyedWrites } = recorder.history;
  while (!signal.aborted) {
    if (keyedWrites.length === 0 || random.chance(0.2)) await startWrite(recorder);
    else await repeatWrite(recorder, random.pick(keyedWrites));
    await recorder.pause(3);
  }
}

/** Repeats the oldest write for as long as the servers must remember it. */
export async function repeatUntilForgotten(recorder: Recorder): Promise<void> {
  const { target, history } = recorder;
  const [oldest] = history.keyedWrites;
  while (oldest !== undefined && target.now() < oldest.rememberedUntilMs) {
    await repeatWrite(recorder, oldest);
    // Only new writes make the servers forget old ones.
    await startWrite(recorder);
    await target.sleep(LATE_REPEAT_EVERY_MS);
  }
}

/** Sends a new write, unless the cluster would ignore its idempotency key. */
async function startWrite(recorder: Recorder): Promise<void> {
  const { keyedWrites } = recorder.history;
  const { call, response } = await recorder.send(CALLER, "GET", "/v1/status/idempotency");
  const windowSeconds = parseBody<{ WindowSeconds: number }>(response)?.WindowSeconds ?? 0;
  if (windowSeconds === 0) return;
  const key = `orders/${keyedWrites.length + 1}`;
  const write = { key, rememberedUntilMs: call.toMs + windowSeconds * 1_000, reports: [] };
  keyedWrites.push(write);
  await sendAttempt(recorder, write);
}

/** Reads the key first, which reveals an unanswered attempt, and a write that a restore has kept. */
async function repeatWrite(recorder: Recorder, write: KeyedWrite): Promise<void> {
  const { call, response } = await recorder.send(CALLER, "GET", `/v1/kv/${write.key}`);
  const index = parseBody<{ ModifyIndex: number }[]>(response)?.[0]?.ModifyIndex;
  if (index !== undefined) write.reports.push({ ...call, index });
  await sendAttempt(recorder, write);
}

async function sendAttempt(recorder: Recorder, { key, reports }: KeyedWrite): Promise<void> {
  const options = { body: "paid", headers: { "Idempotency-Key": key } };
  const { call, response } = await recorder.send(CALLER, "PUT", `/v1/kv/${key}`, options);
  if (response !== undefined)
    reports.push({ ...call, index: Number(response.headers["x-kvorum-index"]) });
}
