import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { describe, it } from "node:test";
import type { Platform } from "../../../../src/lib/platform/index.ts";
import { type ErrorCode, KvorumError } from "../../../../src/lib/util/errors.ts";
import {
  getWriteId,
  IDEMPOTENCY_WINDOW_MS,
  type MethodName,
  RPC_METHODS,
  type RpcBackend,
  WRITER_LENGTH,
  type WriteId,
  type WriteOptions,
} from "../../../../src/model/index.ts";
import { repeatWrites } from "../../../../src/server/writes/repeater.ts";

const KEY = { writer: "caller", requestHash: 7, mark: undefined };

/** An agent whose servers fail with the given errors, and then succeed. Marks count from 1. */
class Agent {
  readonly attempts: (WriteId | undefined)[] = [];
  nowMs = 1_000_000;
  epoch = { epoch: "e", minEpochAgeMs: 3_600_000 };
  method: MethodName = "KV.Apply";
  onAttempt = (): unknown => undefined;
  readonly #backend: RpcBackend;

  constructor(...errors: ErrorCode[]) {
    let markIndex = 0;
    const call = async (method: string, request: object) => {
      if (method === "Status.WriteMark") return { ...this.epoch, index: ++markIndex };
      this.attempts.push(getWriteId(request));
      this.onAttempt();
      const code = errors.shift();
      if (code !== undefined) throw new KvorumError(code, code);
      return true;
    };
    const clock = {
      now: () => this.nowMs,
      after: (_ms: number, run: () => void) => setImmediate(run),
    };
    const platform = { clock, random: { bytes: randomBytes } } as unknown as Platform;
    this.#backend = repeatWrites({ call } as RpcBackend, platform);
  }

  get marks(): (number | undefined)[] {
    return this.attempts.map((id) => id?.index);
  }

  async write(options: Partial<WriteOptions> = {}, onCancel?: (cancel: () => void) => void) {
    const request = { options: { datacenter: "", token: "", ...options } };
    return this.#backend.call(this.method, request as never, onCancel);
  }
}

describe("the ID of a write", () => {
  it("has a separate slot for each concurrent write, and counts the writes of a slot", async () => {
    const agent = new Agent();
    await Promise.all([agent.write(), agent.write()]);
    await agent.write();
    assert.equal(new Set(agent.attempts.map((id) => id?.writer)).size, 2);
    assert.equal(agent.attempts[0]?.writer.length, WRITER_LENGTH);
    assert.deepEqual(
      agent.attempts.map((id) => id?.sequence),
      [1, 1, 2],
    );
  });

  it("is kept if another agent has made it, and that write is not retried", async () => {
    const origin = new Agent();
    await origin.write();
    const server = new Agent("leadership-lost");
    const writeId = origin.attempts[0] ?? assert.fail();
    await assert.rejects(server.write({ writeId }), { code: "leadership-lost" });
    assert.deepEqual(server.attempts, [writeId]);
  });

  it("has a cached mark, which is renewed in the background and expires when unused", async () => {
    const agent = new Agent();
    for (const windows of [0, 0, 0.3, 0, 1]) {
      agent.nowMs += windows * IDEMPOTENCY_WINDOW_MS;
      await agent.write();
    }
    assert.deepEqual(agent.marks, [1, 1, 1, 2, 3]);
  });
});

describe("the retry of a write", () => {
  it("has the same ID after an unknown outcome, and is flagged as a repeat", async () => {
    const agent = new Agent("leadership-lost");
    assert.equal(await agent.write(), true);
    const [first] = agent.attempts;
    assert.deepEqual(
      agent.attempts,
      [false, true].map((isRepeat) => ({ ...first, isRepeat })),
    );
  });

  it("gets a new mark if the mark of the first attempt has expired", async () => {
    const agent = new Agent("expired-write");
    await agent.write();
    assert.deepEqual(agent.marks, [1, 2]);
  });

  it("never replaces a mark that the caller has supplied", async () => {
    const agent = new Agent("expired-write");
    const callerKey = { ...KEY, mark: { epoch: "e", index: 40 } };
    await assert.rejects(agent.write({ callerKey }), { code: "expired-write" });
    assert.deepEqual(agent.marks, [40]);
  });

  for (const code of ["expired-write", "no-leader"] as const)
    it(`reports that the write may have been applied if it fails with ${code}`, async () => {
      const agent = new Agent("leadership-lost", code);
      await assert.rejects(agent.write(), /may have been applied/);
      assert.deepEqual(agent.marks, [1, 1]);
    });

  it("passes on an error that is the outcome of the write", async () => {
    await assert.rejects(new Agent("not-found").write(), { code: "not-found" });
    await assert.rejects(new Agent("leadership-lost", "not-found").write(), { code: "not-found" });
  });

  it("is not sent for a method without a receipt", async () => {
    const agent = new Agent("leadership-lost");
    agent.method = "Status.ReplicaVerdict";
    await assert.rejects(agent.write(), { code: "leadership-lost" });
  });

  it("is not sent after the method's timeout", async () => {
    const agent = new Agent("leadership-lost");
    agent.onAttempt = () => {
      agent.nowMs += RPC_METHODS["KV.Apply"].timeoutMs;
    };
    await assert.rejects(agent.write(), { code: "leadership-lost" });
  });

  it("is not sent after the caller has cancelled", async () => {
    const agent = new Agent("leadership-lost");
    const write = agent.write({}, (cancel) => {
      agent.onAttempt = cancel;
    });
    await assert.rejects(write, { code: "leadership-lost" });
  });
});

describe("a write whose server fails around a restore", () => {
  const createAgent = (minEpochAgeMs: number) => {
    const agent = new Agent("leadership-lost", "expired-write");
    agent.onAttempt = () => {
      agent.nowMs += 1_000;
      agent.epoch = { epoch: "restored", minEpochAgeMs };
    };
    return agent;
  };

  it("succeeds if the restore came before its first attempt", async () => {
    const agent = createAgent(3_000);
    assert.equal(await agent.write(), true);
    assert.equal(agent.attempts.at(-1)?.epoch, "restored");
  });

  it("has an unknown outcome if the restore may have come later", () =>
    assert.rejects(createAgent(2_100).write(), { code: "leadership-lost" }));
});
