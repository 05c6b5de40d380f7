import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  broadcastUserEvent,
  UserEventManager,
  type UserEventManagerOptions,
} from "../../../../src/agent/discovery/index.ts";
import { encodeUserEvent } from "../../../../src/cluster/gossip/index.ts";
import { BadRequestError, KvorumError } from "../../../../src/lib/util/errors.ts";
import type { RpcBackend } from "../../../../src/model/index.ts";
import { TestLog } from "../../api/consul/scripted-backend.ts";

const EMPTY_EVENT = { payload: new Uint8Array(), nodeFilter: "", serviceFilter: "", tagFilter: "" };
const ID = "15d63cc5-7ac7-ccc0-1572-9b45bddd3d37";

/**
 * Creates a `UserEventManager` instance that receives every event that it fires, as if it were the
 * only member of the gossip pool.
 */
function createEvents(changes: Partial<UserEventManagerOptions> = {}): {
  readonly events: UserEventManager;
  readonly asked: unknown[];
} {
  const requested: unknown[] = [];
  let ltime = 0n;
  const call = async (
    method: string,
    request: { readonly name: string; readonly payload: Uint8Array; readonly options: object },
  ) => {
    requested.push([method, request.options]);
    events.receive({ ...request, ltime: ++ltime });
  };
  const events = new UserEventManager({
    nodeName: "n1",
    services: () => [],
    backend: { call: call as RpcBackend["call"] },
    random: { int: () => 0, bytes: (count) => new Uint8Array(count).fill(7) },
    logger: new TestLog().logger,
    ...changes,
  });
  return { events, asked: requested };
}

describe("UserEventManager", () => {
  it("fires an event through a server in the datacenter and buffers it on receipt", async () => {
    const { events, asked: requested } = createEvents();
    const fired = await events.fire({
      ...EMPTY_EVENT,
      name: "deploy",
      payload: Buffer.from("v2"),
      datacenter: "dc2",
      token: "t",
    });
    assert.deepEqual(requested, [["Event.Fire", { datacenter: "dc2", token: "t" }]]);
    assert.equal(fired.id, "07070707-0707-0707-0707-070707070707");
    assert.equal(fired.ltime, 0n);
    const [kept] = events.recent();
    assert.deepEqual(
      [
        kept?.id,
        kept?.name,
        Buffer.from(kept?.payload ?? []).toString(),
        kept?.version,
        kept?.ltime,
      ],
      [fired.id, "deploy", "v2", 1, 1n],
    );
  });

  const invalidRequests: readonly (readonly [
    Partial<typeof EMPTY_EVENT & { name: string }>,
    string,
  ])[] = [
    [{ name: "" }, "User event missing name"],
    [{ tagFilter: "a" }, "Cannot provide tag filter without service filter"],
    [{ nodeFilter: "(" }, "Invalid node filter: error parsing regexp: missing closing ): `(`"],
    [
      { serviceFilter: "[a" },
      "Invalid service filter: error parsing regexp: missing closing ]: `[a`",
    ],
    [
      { serviceFilter: "a", tagFilter: "*" },
      "Invalid tag filter: error parsing regexp: missing argument to repetition operator: `*`",
    ],
  ];
  for (const [wanted, message] of invalidRequests)
    it(`rejects ${JSON.stringify(wanted)} without sending it`, async () => {
      const { events, asked: requested } = createEvents();
      await assert.rejects(
        events.fire({ ...EMPTY_EVENT, name: "x", datacenter: "", token: "", ...wanted }),
        { message },
      );
      assert.deepEqual(requested, []);
    });

  it("buffers the last 256 events, oldest first", async () => {
    const { events } = createEvents();
    for (let at = 0; at < 300; at++)
      await events.fire({ ...EMPTY_EVENT, name: `e${at}`, datacenter: "", token: "" });
    const names = events.recent().map(({ name }) => name);
    assert.equal(names.length, 256);
    assert.deepEqual([names[0], names.at(-1)], ["e44", "e299"]);
  });

  const services = [{ name: "web", tags: ["v1", "blue"] }];
  const filters: readonly (readonly [Partial<typeof EMPTY_EVENT>, boolean])[] = [
    [{}, true],
    [{ nodeFilter: "^n[0-9]$" }, true],
    [{ nodeFilter: "n2" }, false],
    [{ nodeFilter: "(" }, false],
    [{ serviceFilter: "w.b" }, true],
    [{ serviceFilter: "api" }, false],
    [{ serviceFilter: "web", tagFilter: "^v\\d$" }, true],
    [{ serviceFilter: "web", tagFilter: "green" }, false],
    [{ nodeFilter: "n2", serviceFilter: "web" }, false],
  ];
  for (const [filter, matches] of filters)
    it(`${matches ? "accepts" : "ignores"} an event with filters ${JSON.stringify(filter)}`, () => {
      const { events } = createEvents({ services: () => services });
      events.receive({
        ...encodeUserEvent({ ...EMPTY_EVENT, id: ID, name: "x", ...filter }),
        ltime: 1n,
      });
      assert.equal(events.recent().length, matches ? 1 : 0);
    });

  it("evaluates a filter without catastrophic backtracking", () => {
    const { events } = createEvents({ nodeName: "a".repeat(60) });
    const began = performance.now();
    events.receive({
      ...encodeUserEvent({ ...EMPTY_EVENT, id: ID, name: "x", nodeFilter: "(a+)+$b" }),
      ltime: 1n,
    });
    assert.deepEqual(events.recent(), []);
    assert.ok(performance.now() - began < 30_000);
  });

  it("ignores internal and malformed events", () => {
    const { events } = createEvents();
    events.receive({ name: "consul:new-leader", payload: Buffer.from("n1"), ltime: 1n });
    events.receive({ name: "consul:event:x", payload: Buffer.from([0xc1]), ltime: 2n });
    assert.deepEqual(events.recent(), []);
  });

  it("notifies a waiter once and skips disposed waiters", async () => {
    const { events } = createEvents();
    const woken: string[] = [];
    events.onNext(() => void woken.push("a"));
    const gone = events.onNext(() => void woken.push("b"));
    gone[Symbol.dispose]();
    for (let at = 0; at < 2; at++)
      await events.fire({ ...EMPTY_EVENT, name: "x", datacenter: "", token: "" });
    assert.deepEqual(woken, ["a"]);
  });
});

describe("broadcastUserEvent", () => {
  const failures: readonly (readonly [size: number, error: KvorumError, why: string])[] = [
    [
      600,
      new BadRequestError("x"),
      "user event exceeds configured limit of 512 bytes before encoding",
    ],
    [
      500,
      new BadRequestError("x"),
      "encoded user event exceeds configured limit of 512 bytes after encoding",
    ],
    [1, new KvorumError("unavailable", "the pool is closed"), "the pool is closed"],
  ];
  for (const [size, error, why] of failures)
    it(`returns Consul's error: ${why}`, () => {
      const pool = {
        fireEvent: () => {
          throw error;
        },
      };
      const message = `1 error occurred:\n\t* error broadcasting event to segment "": ${why}\n\n`;
      assert.throws(() => broadcastUserEvent(pool, "x", new Uint8Array(size)), {
        code: "internal",
        message,
      });
    });
});
