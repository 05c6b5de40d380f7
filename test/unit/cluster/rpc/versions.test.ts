import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/deadlines.ts";
import { decodeHello, encodeHello, type HelloMessage } from "../../../../src/cluster/rpc/hello.ts";
import { MAX_DIAL_BACKOFF_MS } from "../../../../src/cluster/rpc/limits.ts";
import { OutdatedServers } from "../../../../src/cluster/rpc/outdated-servers.ts";
import { checkRequestFields } from "../../../../src/cluster/rpc/request-versions.ts";
import type { Clock, Logger } from "../../../../src/lib/platform/index.ts";
import { decodeMsgpack, encodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { hasFeature, LOG_VERSION, PREVIOUS_RELEASE } from "../../../../src/model/index.ts";
import { testNodeId } from "./helpers.ts";

const PEER: HelloMessage = {
  purpose: "cluster",
  id: testNodeId(1),
  name: "s1",
  datacenter: "dc1",
  address: "s1:8300",
};
const OUTDATED = { logVersion: PREVIOUS_RELEASE.logVersion - 1, isOutdated: true };
const ADVICE = /"s1" is older than .* Upgrade every server to \S+ first, or stop all servers/;

describe("a peer's log version", () => {
  it("is announced, or 0 in the hello of a release before 0.6.0", () => {
    const current = decodeMsgpack(encodeHello(PEER)) as Record<string, unknown>;
    const { logVersion: _logVersion, ...older } = current;
    assert.deepEqual(
      [current, older].map((hello) => decodeHello(encodeMsgpack(hello)).logVersion),
      [LOG_VERSION, 0],
    );
  });

  it("shows, with the number of its forms, whether it is older than the previous release", () => {
    const current = decodeMsgpack(encodeHello(PEER)) as object;
    const { logVersion } = PREVIOUS_RELEASE;
    const changes = [{}, { logVersion }, { logVersion, forms: 2 }, { logVersion: logVersion - 1 }];
    assert.deepEqual(
      changes.map((change) => decodeHello(encodeMsgpack({ ...current, ...change })).isOutdated),
      [false, false, true, true],
    );
  });

  it("includes a feature of this release only if it is the current one", () => {
    const versions = [PREVIOUS_RELEASE.logVersion, LOG_VERSION];
    assert.deepEqual(
      versions.map((version) => hasFeature(version, "stored maintenance")),
      [false, true],
    );
  });
});

describe("a server with an older log version than the previous release", () => {
  function meetOutdatedServer() {
    const time = { nowMs: 0 };
    const errors: string[] = [];
    const error = (message: string): void => void errors.push(message);
    const logger = { error, debug: () => undefined } as unknown as Logger;
    const clock = { now: () => time.nowMs } as Clock;
    const servers = new OutdatedServers(clock, new DeadlineScheduler(clock), logger);
    assert.match(servers.check(PEER, OUTDATED) ?? "", ADVICE);
    return { servers, time, errors };
  }

  it("is refused each time, and logged once", () => {
    const { servers, errors } = meetOutdatedServer();
    const reason = servers.check(PEER, OUTDATED);
    assert.deepEqual(errors, [reason]);
  });

  it("concerns only a configuration that includes it", () => {
    const { servers } = meetOutdatedServer();
    const other = { id: testNodeId(2) };
    assert.match(servers.findAdvice([other, PEER]) ?? "", ADVICE);
    assert.equal(servers.findAdvice([other]), undefined);
  });

  it("is accepted and forgotten once it runs this release", () => {
    const { servers } = meetOutdatedServer();
    assert.equal(servers.check(PEER, { logVersion: LOG_VERSION, isOutdated: false }), undefined);
    assert.equal(servers.findAdvice([PEER]), undefined);
  });

  it("is remembered between dials, and forgotten after it has stopped", () => {
    const { servers, time } = meetOutdatedServer();
    for (let dial = 0; dial < 10; dial++) {
      time.nowMs += 2 * MAX_DIAL_BACKOFF_MS;
      assert.match(servers.findAdvice([PEER]) ?? "", ADVICE);
      servers.check(PEER, OUTDATED);
    }
    time.nowMs += 10 * MAX_DIAL_BACKOFF_MS;
    assert.equal(servers.findAdvice([PEER]), undefined);
  });
});

describe("a server with the log version of the previous release", () => {
  const { name: PREVIOUS, logVersion: VERSION } = PREVIOUS_RELEASE;
  const STARTING = new KvorumError("unavailable", "The server is starting");

  function createServers() {
    const time = { nowMs: 0 };
    const retries: (() => void)[] = [];
    const deadlines = { add: (_afterMs: number, run: () => void) => void retries.push(run) };
    const logger = { error: () => undefined, debug: () => undefined } as unknown as Logger;
    const clock = { now: () => time.nowMs } as Clock;
    const servers = new OutdatedServers(clock, deadlines as unknown as DeadlineScheduler, logger);
    const runRetries = async (): Promise<void> => {
      for (const retry of retries.splice(0)) retry();
      await servers.waitForReleases();
    };
    /** Opens a connection whose server gives these answers to the queries for its release. */
    const connect = async (answers: readonly (object | Error)[], logVersion: number = VERSION) => {
      const link = {
        logVersion,
        closed: false,
        queries: 0,
        failure: "",
        async call(): Promise<unknown> {
          const answer = answers[link.queries++];
          if (answer instanceof Error) throw answer;
          return answer;
        },
        fail(error: Error): void {
          link.closed = true;
          link.failure = error.message;
        },
      };
      servers.verifyRelease(link, PEER);
      await servers.waitForReleases();
      return link;
    };
    return { servers, time, connect, runRetries };
  }

  it("stays connected if it reports that release", async () => {
    const { servers, connect } = createServers();
    assert.equal(servers.check(PEER, { logVersion: VERSION, isOutdated: false }), undefined);
    const { closed, queries } = await connect([{ release: PREVIOUS }]);
    assert.deepEqual([closed, queries, servers.findAdvice([PEER])], [false, 1, undefined]);
  });

  for (const release of ["0.7.0", undefined])
    it(`is disconnected and refused if it reports ${release ?? "no release"}`, async () => {
      const { servers, connect } = createServers();
      assert.match((await connect([{ release }])).failure, ADVICE);
      assert.match(servers.findAdvice([PEER]) ?? "", ADVICE);
      assert.match(servers.check(PEER, { logVersion: VERSION, isOutdated: false }) ?? "", ADVICE);
    });

  it("is asked again before its refusal is forgotten, and accepted once upgraded", async () => {
    const { servers, time, connect } = createServers();
    await connect([{ release: "0.7.0" }]);
    while (servers.check(PEER, { logVersion: VERSION, isOutdated: false }) !== undefined)
      time.nowMs += MAX_DIAL_BACKOFF_MS;
    assert.match(servers.findAdvice([PEER]) ?? "", ADVICE);
    assert.equal((await connect([{ release: PREVIOUS }])).closed, false);
    assert.equal(servers.findAdvice([PEER]), undefined);
  });

  it("stays connected while it answers no call, and is asked until it does", async () => {
    const { connect, runRetries } = createServers();
    const link = await connect([STARTING, STARTING, { release: "0.7.0" }]);
    await runRetries();
    assert.deepEqual([link.closed, link.queries], [false, 2]);
    await runRetries();
    assert.match(link.failure, ADVICE);
  });

  it("is not asked again on a connection that has closed", async () => {
    const { connect, runRetries } = createServers();
    const link = await connect([STARTING]);
    link.closed = true;
    await runRetries();
    assert.equal(link.queries, 1);
  });

  it("is the only kind that is asked for its release", async () => {
    assert.equal((await createServers().connect([], LOG_VERSION)).queries, 0);
  });
});

describe("a request field that an older server would drop", () => {
  const SINCE = LOG_VERSION;
  const FIELDS = [
    "KV.Apply/write.extra",
    "Txn.Apply/ops.op.extra",
    "Acl.Bootstrap/extra",
    "*/options.extra",
  ].map((path) => {
    const [root, property = ""] = path.split("/");
    return { root, property, segments: property.split("."), since: SINCE };
  });
  const REQUESTS = [
    ["KV.Apply", { write: { extra: 1_000 } }],
    ["Txn.Apply", { ops: [{ op: {} }, { op: { extra: [{}] } }] }],
    ["Acl.Bootstrap", { extra: "chosen" }],
    ["Acl.Write", { options: { extra: false } }],
  ] as const;

  for (const [method, request] of REQUESTS)
    it(`fails ${method} only below the field's log version`, () => {
      assert.throws(() => checkRequestFields(method, request, SINCE - 1, FIELDS), {
        code: "unavailable",
        message: /runs an older version/,
      });
      assert.doesNotThrow(() => checkRequestFields(method, request, SINCE, FIELDS));
    });

  it("is allowed if it is unset or empty, or belongs to another method", () => {
    for (const [method, request] of [
      ["KV.Apply", { write: { extra: undefined } }],
      ["KV.Apply", { write: { extra: [] } }],
      ["Acl.Bootstrap", { extra: "" }],
      ["Acl.Resolve", { extra: "chosen" }],
    ] as const)
      assert.doesNotThrow(() => checkRequestFields(method, request, 0, FIELDS), method);
  });
});
