import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  encodeError,
  explain,
  findPart,
  getTraits,
  joinExplanations,
  quote,
  readError,
} from "../../../src/model/index.ts";

const HELD = explain("volume-held", { volume: "/my data", text: "a move" });

describe("a stored reason", () => {
  it("keeps its lists, parameters and quoted text", () => {
    const note = explain("task-had-not-started", { reason: quote("a; b") });
    const reason = joinExplanations([HELD, note, explain("wants-replicas", { n: 1 })]);
    assert.deepEqual(readError(JSON.parse(JSON.stringify(encodeError(reason)))), reason);
  });

  it("has the traits of its code, whatever its wording", () => {
    const reason = readError(encodeError({ ...HELD, Text: "other words" }));
    assert.deepEqual([reason?.Text, getTraits(reason).wait], ["other words", "open-ended"]);
  });

  it("has no traits if another program's output resembles a sentence", () => {
    assert.deepEqual(getTraits(readError(encodeError(quote("the node shut down")))), {});
  });

  it("ignores its code after an older release has replaced the text", () => {
    assert.equal(readError({ ...encodeError(HELD), error: "no suitable node" })?.Code, "no-node");
    assert.equal(readError({ ...encodeError(HELD), error: "" }), undefined);
  });

  it("is read from its text if a newer release has stored an unknown code", () => {
    const stored = JSON.stringify(encodeError(explain("no-node"))).replace("no-node", "future");
    assert.equal(readError(JSON.parse(stored))?.Code, "no-node");
  });

  it("has a stable format", () => {
    assert.deepEqual(encodeError(quote("ab")).errorCode, { checksum: 3105, code: "text" });
  });
});

// These texts are in the data of released versions, so they must never be edited.
describe("a reason that an older release stored without a code", () => {
  const UNAVAILABLE = "no suitable node (1 node not available for new tasks)";

  it("has its expected wait", () => {
    const waits = {
      "waiting for service db to start, but it has failed": "open-ended",
      "waiting for service db to be ready, to share its network": "open-ended",
      "waiting for service db to complete": "open-ended",
      "volume v is held for a backup": "open-ended",
      "waiting for service db, which is missing": "brief",
      "waiting for a, b and 2 more to report whether it has data for v": "brief",
      "waiting for a to report the volumes of the previous task": "brief",
      "waiting for the removed service db to stop using v": "brief",
      "looking for a node that has /dev/a, /dev/b": "brief",
      "volume v does not exist": "brief",
      [`${UNAVAILABLE}: volumes v, w are on node a, which is not ready`]: "brief",
      [`${UNAVAILABLE}: the data of its sidecar is on node a, which is not ready`]: "brief",
      [`${UNAVAILABLE}: volume v is on node a, which is down`]: undefined,
      "its sidecar s cannot be placed: volume v is held for a move": undefined,
    };
    for (const [error, wait] of Object.entries(waits))
      assert.equal(getTraits(readError({ error })).wait, wait, error);
  });

  it("says what stopped the task", () => {
    const causes = {
      "task: non-zero exit (-1): the node shut down": "node",
      "task: the Docker Engine stopped": "engine",
      "the task whose network it shared has ended": "network-owner",
      "task: non-zero exit (137): the task ran longer than its deadline": "deadline",
    };
    for (const [error, cause] of Object.entries(causes))
      assert.equal(getTraits(readError({ error })).stoppedBy, cause, error);
  });

  it("shows a pause, a delivery and the time without readiness", () => {
    const read = (error: string) => readError({ error });
    assert(getTraits(read("the container is paused; run docker unpause on its node")).isPause);
    assert(getTraits(read("receiving image a from b: 5%")).isProgress);
    const stop = read("volume v is held for a backup; the replica had been unready for 12s");
    assert.deepEqual(findPart(stop, "replica-was-unready")?.Params, { n: 12 });
  });
});
