import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ByteString } from "../../../../src/lib/util/byte-string.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { until } from "../../../support/until.ts";
import { createFakeBackend, READ, startRpc, testNodeId } from "./helpers.ts";

const WATCHERS = 400;
const ROW = { value: "x".repeat(400_000) };

describe("large replies to many blocking queries [slow]", () => {
  for (const method of ["KV.Get", "KV.List"] as const)
    it(`encodes ${method} as the peer reads, and lets another result overtake`, async () => {
      await using scope = new Scope();
      const [caller, server] = await Promise.all([startRpc(scope, 1), startRpc(scope, 2)]);
      const counts = { encoded: 0, received: 0, maxInFlight: 0 };
      const meta = {
        get index(): number {
          counts.encoded++;
          counts.maxInFlight = Math.max(counts.maxInFlight, counts.encoded - counts.received);
          return 7;
        },
      };
      const waiting: ((response: never) => void)[] = [];
      server.serve(
        createFakeBackend({ [method]: () => new Promise((wake) => waiting.push(wake)) }),
      );
      const key = "key" as ByteString;
      const target = { id: testNodeId(2), address: server.address };
      const calls = Array.from({ length: WATCHERS + 1 }, async () => {
        await caller.call(target, method, { key, prefix: key, options: READ });
        return counts.received++;
      });
      await until("all calls to arrive", () => waiting.length === calls.length);

      const popular = method === "KV.Get" ? ROW : [ROW];
      for (const [at, wake] of waiting.entries())
        wake({ value: at < WATCHERS ? popular : structuredClone(popular), meta } as never);
      const positions = await Promise.all(calls);

      // The margin is for the kernel's socket buffers.
      assert(counts.maxInFlight < WATCHERS / 3, `${counts.maxInFlight} replies were in flight`);
      assert((positions.at(-1) ?? WATCHERS) < WATCHERS / 3, "the other result came late");
    });
});
