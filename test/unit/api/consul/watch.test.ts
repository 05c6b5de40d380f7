import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { HTTP_STATUS_BY_ERROR_CODE } from "../../../../src/api/consul/errors.ts";
import { STREAM_HEARTBEAT_MS } from "../../../../src/api/consul/limits.ts";
import {
  type Clock,
  type MonotonicMs,
  realClock,
  type UnixMs,
} from "../../../../src/lib/platform/index.ts";
import { type ByteString, utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { type ErrorCode, KvorumError } from "../../../../src/lib/util/errors.ts";
import type { MethodResponse } from "../../../../src/model/index.ts";
import { ENTRY, META, type Script, ScriptedBackend, testOptions } from "./scripted-backend.ts";
import { get, start } from "./started.ts";
import { getResponseBody, getResponseStatus, sendRaw, turns } from "./wire-client.ts";

/** A fake KV store that supports blocking queries. */
class Keys {
  readonly #indexes = new Map<ByteString, number>();
  readonly waiting = new Map<ByteString, () => void>();
  readonly asked: string[] = [];
  readonly script: Script = {
    "KV.Get": ({ key, options: { minIndex, token } }, onCancel) => {
      this.asked.push(`${key} ${minIndex} ${token}`);
      if (token === "bad") throw new KvorumError("permission-denied", "Permission denied");
      const response = (): MethodResponse<"KV.Get"> => ({
        value: { ...ENTRY, key },
        meta: { ...META, index: this.#index(key) },
      });
      if (this.#index(key) > minIndex) return response();
      onCancel?.(() => this.waiting.delete(key));
      return new Promise((resolve) => this.waiting.set(key, () => resolve(response())));
    },
  };

  write(name: string, index: number): void {
    const key = utf8ToByteString(name);
    this.#indexes.set(key, index);
    this.waiting.get(key)?.();
  }

  #index(key: ByteString): number {
    return this.#indexes.get(key) ?? 5;
  }
}

/** A real clock that exposes the timers and callbacks that a stream schedules. */
class StreamClock implements Clock {
  /** Active heartbeat timers. */
  readonly beats = new Set<Disposable>();
  /** If set, callbacks passed to `soon` are appended to this list and do not run. */
  held: (() => void)[] | undefined;
  readonly now = (): MonotonicMs => realClock.now();
  readonly wall = (): UnixMs => realClock.wall();

  soon(run: () => void): void {
    if (this.held === undefined) realClock.soon(run);
    else this.held.push(run);
  }

  after(ms: number, run: () => void): Disposable {
    const timer = realClock.after(ms, run);
    if (ms !== STREAM_HEARTBEAT_MS) return timer;
    const beat = {
      [Symbol.dispose]: () => {
        timer[Symbol.dispose]();
        this.beats.delete(beat);
      },
    };
    this.beats.add(beat);
    return beat;
  }
}

interface WatchEvent {
  readonly id: string | undefined;
  readonly event: string;
  readonly data: {
    readonly Watch: string;
    readonly Status: number;
    readonly Index: number;
    readonly Body: unknown;
  };
}

function parseEvents(text: string): readonly WatchEvent[] {
  return [...text.matchAll(/(?:id: (.*)\n)?event: (.*)\ndata: (.*)\n\n/g)].map(
    ([, id, event = "", data = ""]) => ({
      id,
      event,
      data: JSON.parse(data) as WatchEvent["data"],
    }),
  );
}

/** Reads a stream until it has `count` events. `onEvents` receives the running count. */
async function follow(
  port: number,
  target: string,
  {
    count,
    headers = "",
    onEvents: onReport,
  }: { count: number; headers?: string; onEvents?: (events: number) => void },
): Promise<readonly WatchEvent[]> {
  const { text } = await sendRaw(
    port,
    `GET ${target} HTTP/1.1\r\nHost: x\r\n${headers}\r\n`,
    (soFar) => {
      const events = parseEvents(soFar).length;
      onReport?.(events);
      return events >= count;
    },
  );
  assert.equal(getResponseStatus(text), 200, text);
  return parseEvents(text);
}

describe("watch streams", () => {
  it("query the backend once for a path that is watched twice, and send an event for each watch", async () => {
    const keys = new Keys();
    const { port } = await start(keys.script);
    const events = await follow(port, "/v1/watch?on=kv/a&on=kv/b&on=kv/a", { count: 3 });
    assert.deepEqual(events.map(({ data }) => data.Watch).sort(), ["kv/a", "kv/a", "kv/b"]);
    assert.equal(events.at(-1)?.id, "5.5.5");
    assert.equal(keys.asked.filter((line) => line.startsWith("a 0")).length, 1);
  });

  it("reject results that exceed the batch size limit", async () => {
    const value = utf8ToByteString("x".repeat(512 * 1024));
    const { port } = await start({ "KV.Get": () => ({ value: { ...ENTRY, value }, meta: META }) });
    const [first] = await follow(port, `/v1/watch?${"on=kv/a&".repeat(1_000)}`, { count: 1 });
    assert.deepEqual(
      [first?.event, first?.data.Status, first?.data.Body],
      ["refused", 413, "Pending results on this stream exceed 256 MiB in total"],
    );
  });

  it("send the initial results, then changes, and resume from Last-Event-ID", async () => {
    const keys = new Keys();
    const { port } = await start(keys.script);
    const target = `/v1/watch?on=${encodeURIComponent("kv/a?stale")}&on=kv/b&token=t`;

    const events = await follow(port, target, {
      count: 3,
      onEvents: (count) => {
        if (count === 2) keys.write("b", 9);
      },
    });

    const seen = events.map(({ id, event, data }) => [
      id,
      event,
      data.Watch,
      data.Status,
      data.Index,
    ]);
    assert.deepEqual(
      seen.slice(0, 2).map((one) => one.slice(1)),
      [
        ["change", "kv/a?stale", 200, 5],
        ["change", "kv/b", 200, 5],
      ],
    );
    assert.deepEqual(seen[2], ["5.9", "change", "kv/b", 200, 9]);
    assert.ok(JSON.stringify(events[2]?.data.Body).includes('"Key":"b"'));

    keys.write("a", 11);
    const resumed = await follow(port, target, { count: 1, headers: "Last-Event-ID: 5.9\r\n" });
    assert.deepEqual(
      resumed.map(({ id, data }) => [id, data.Watch]),
      [["11.9", "kv/a?stale"]],
    );
    assert.ok(keys.asked.includes("b 9 t"), "results that the client has seen are not sent again");
  });

  it("release all queries and timers if the client disconnects just before a send", async () => {
    const keys = new Keys();
    const clock = new StreamClock();
    const { port } = await start(
      keys.script,
      {},
      {},
      { platform: { ...testOptions(new ScriptedBackend({})).platform, clock } },
    );
    const onReport = (count: number): void => {
      // This callback can run with a count of 0 if the response headers arrive before the first
      // event.
      if (count !== 1 || clock.held !== undefined) return;
      assert.equal(clock.beats.size, 1);
      clock.held = [];
      keys.write("a", 9);
    };
    await follow(port, "/v1/watch?on=kv/a", { count: 1, onEvents: onReport });
    while (clock.beats.size > 0) await turns(1);
    assert.equal(clock.held?.length, 1);
    for (const send of clock.held ?? []) send();
    assert.deepEqual([clock.beats.size, keys.waiting.size], [0, 0]);
  });

  it("send one refused event for a denied read or a blocked endpoint", async () => {
    const keys = new Keys();
    const { port } = await start(keys.script, { blockEndpoints: ["/v1/kv/secret"] });
    const events = await follow(
      port,
      `/v1/watch?on=kv/secret&on=${encodeURIComponent("kv/a?token=bad")}&on=kv/b`,
      { count: 3 },
    );
    const outcomes = events
      .map(({ event, data }) => `${event} ${data.Watch} ${data.Status}`)
      .sort();
    assert.deepEqual(outcomes, [
      "change kv/b 200",
      "refused kv/a?token=bad 403",
      "refused kv/secret 403",
    ]);
  });

  it("reject reads that do not support blocking", async () => {
    const { port } = await start();
    for (const [target, message] of [
      ["/v1/watch", "Missing 'on' parameter"],
      ["/v1/watch?on=status/leader", "does not support blocking queries"],
      ["/v1/watch?on=query/q/execute", "does not support blocking queries"],
      ["/v1/watch?on=query/q/explain", "does not support blocking queries"],
      ["/v1/watch?on=operator/autopilot/health", "does not support blocking queries"],
      ["/v1/watch?on=engine/secrets", "does not support blocking queries"],
      ["/v1/watch?on=agent/self", "does not support blocking queries"],
      ["/v1/watch?on=kv/a%3Findex%3Dx", "Invalid index"],
    ] as const) {
      const response = await get(port, target);
      assert.equal(getResponseStatus(response), 400);
      assert.ok(getResponseBody(response).includes(message), response);
    }
  });
});

describe("failures on a watch stream", () => {
  const transient = [
    "no-leader",
    "not-leader",
    "leadership-lost",
    "timeout",
    "unavailable",
    "unknown-server",
  ];
  for (const code of Object.keys(HTTP_STATUS_BY_ERROR_CODE) as ErrorCode[]) {
    it(`reports ${code} with the same status and message as a regular read`, async () => {
      const fail = (): never => {
        throw new KvorumError(code, "the reason");
      };
      const { port } = await start({ "KV.Get": fail, "Health.ServiceNodes": fail });
      for (const read of ["kv/a", "health/service/web"]) {
        const plain = await get(port, `/v1/${read}`);
        const [first] = await follow(port, `/v1/watch?on=${read}`, { count: 1 });
        const expected = [
          transient.includes(code) ? "retrying" : "refused",
          getResponseStatus(plain),
          getResponseBody(plain),
        ];
        assert.deepEqual([first?.event, first?.data.Status, first?.data.Body ?? ""], expected);
      }
    });
  }

  it("sends a resumed event when a read recovers from a transient failure", async () => {
    const keys = new Keys();
    let calls = 0;
    const { port } = await start({
      "KV.Get": (request, onCancel) => {
        if (++calls === 2) throw new KvorumError("no-leader", "No cluster leader");
        return keys.script["KV.Get"]?.(request, onCancel) ?? assert.fail();
      },
    });
    const events = await follow(port, "/v1/watch?on=kv/a", { count: 3 });
    assert.deepEqual(
      events.map(({ event }) => event),
      ["change", "retrying", "resumed"],
    );
  });

  it("encodes a raw value as base64 only if it is not valid UTF-8", async () => {
    const values: Record<string, string> = { binary: "\xff\xfeA", text: "plain" };
    const { port } = await start({
      "KV.Get": ({ key }) => ({
        value: { ...ENTRY, value: values[key] as ByteString },
        meta: META,
      }),
    });
    const [binary] = await follow(port, "/v1/watch?on=kv/binary%3Fraw", { count: 1 });
    const [text] = await follow(port, "/v1/watch?on=kv/text%3Fraw", { count: 1 });
    assert.deepEqual(binary?.data, {
      Watch: "kv/binary?raw",
      Status: 200,
      Index: 42,
      Body: "//5B",
      Encoding: "base64",
    });
    assert.deepEqual(text?.data, { Watch: "kv/text?raw", Status: 200, Index: 42, Body: "plain" });
  });
});
