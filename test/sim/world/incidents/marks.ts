// A mark is a value of one key, which shows to which moment a recovery has returned.

import assert from "node:assert/strict";
import type { HttpResult, World, WorldAgent } from "../interfaces.ts";
import { describeResult } from "../requests.ts";

export const MARK_KEY = "mark";
/** All marks have one length, so that a full store accepts them. */
const MARK_LENGTH = 24;
const WITHIN_MS = 120_000;

/** Writes a new mark through an agent, or else through the leader, and returns it. */
export async function writeMark(world: World, via?: WorldAgent): Promise<string> {
  const mark = `${via?.name ?? "cluster"} at ${world.scheduler.now.toFixed(0)} ms`;
  const body = mark.padEnd(MARK_LENGTH, ".");
  await sendUntilOk(world, () =>
    (via ?? world.leader())?.http("PUT", `/v1/kv/${MARK_KEY}`, { body }),
  );
  return body;
}

export async function readMark(world: World, via: WorldAgent): Promise<string> {
  const { text } = await sendUntilOk(world, () => via.http("GET", `/v1/kv/${MARK_KEY}?raw`));
  return text;
}

async function sendUntilOk(
  { scheduler }: World,
  send: () => Promise<HttpResult> | undefined,
): Promise<HttpResult> {
  const deadlineMs = scheduler.now + WITHIN_MS;
  for (;;) {
    const result = await send();
    if (result?.status === 200) return result;
    const reason = result === undefined ? "there is no leader" : describeResult(result);
    assert.ok(scheduler.now < deadlineMs, `a request for the mark keeps failing: ${reason}`);
    await scheduler.sleep(500);
  }
}
