import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { AnswerSources } from "../../../../src/api/dns/answer-sources.ts";
import { TYPE } from "../../../../src/api/dns/codes.ts";
import { encodeTimed } from "../../../../src/api/dns/encode.ts";
import { KeptAnswers } from "../../../../src/api/dns/kept-answers.ts";
import { KEPT_MS, KEPT_UNCHANGED_MS } from "../../../../src/api/dns/limits.ts";
import { innerQuestion } from "../../../../src/api/dns/question.ts";
import { emptyReply } from "../../../../src/api/dns/reply.ts";
import type { MonotonicMs } from "../../../../src/lib/platform/index.ts";

const answer = { message: Buffer.from("answer"), serials: [], reverse: false };
const at = (ms: number): MonotonicMs => ms as MonotonicMs;

describe("an answer that is kept", () => {
  it("is asked for twice, and holds until its time is over", () => {
    for (const lastsMs of [KEPT_MS, KEPT_UNCHANGED_MS]) {
      const kept = new KeptAnswers();
      const put = (now: number): void => kept.put("q", answer, { sources: new AnswerSources(), varies: false, now: at(now), chance: 0, lastsMs });
      put(10_000);
      assert.equal(kept.get("q", at(10_001), 0), undefined);
      const born = 10_000 + lastsMs - 1;
      put(born);
      assert.equal(kept.get("q", at(born + lastsMs - 1), 0)?.message, answer.message);
      assert.equal(kept.get("q", at(born + lastsMs), 0), undefined);
    }
  });

  it("knows where its serial numbers are, which are written anew", () => {
    const reply = emptyReply(innerQuestion("none.service.consul", TYPE.A));
    const numbers = [1_700_000_000, 3_600, 600, 86_400, 0] as const;
    reply.authorities = [{ name: "consul", type: TYPE.SOA, ttl: 0, data: { kind: "soa", server: "ns.consul", mailbox: "hostmaster.consul", numbers } }];
    const { message, serials } = encodeTimed(reply, true) ?? { message: Buffer.alloc(0), serials: [] };
    assert.deepEqual(
      serials.map((place) => message.readUInt32BE(place)),
      [1_700_000_000],
    );
  });

  it("is given up as soon as anything that it was made of changes", () => {
    const kept = new KeptAnswers();
    let change = (): void => {};
    for (const now of [1, 2]) {
      const sources = new AnswerSources();
      sources.reads((changed) => {
        change = changed;
        return { [Symbol.dispose]: () => {} };
      });
      kept.put("q", answer, { sources, varies: false, now: at(now), chance: 0, lastsMs: KEPT_UNCHANGED_MS });
    }
    assert.equal(kept.get("q", at(3), 0)?.message, answer.message);
    change();
    assert.equal(kept.get("q", at(3), 0), undefined);
  });
});
