import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { decodeHello, encodeHello, type HelloMessage } from "../../../../src/cluster/rpc/hello.ts";
import { MAX_DIAL_BACKOFF_MS } from "../../../../src/cluster/rpc/limits.ts";
import { OutdatedServers } from "../../../../src/cluster/rpc/outdated-servers.ts";
import { checkRequestFields } from "../../../../src/cluster/rpc/request-versions.ts";
import type { Clock, Logger } from "../../../../src/lib/platform/index.ts";
import { decodeMsgpack, encodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";
import { hasFeature, LOG_VERSION, PREVIOUS_RELEASE } from "../../../../src/model/index.ts";
import { testNodeId } from "./helpers.ts";

const PEER: HelloMessage = {
  purpose: "cluster",
  id: testNodeId(1),
  name: "s1",
  datacenter: "dc1",
  address: "s1:8300",
};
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
    const servers = new OutdatedServers(clock, logger);
    assert.match(servers.check(PEER, true) ?? "", ADVICE);
    return { servers, time, errors };
  }

  it("is refused each time, and logged once", () => {
    const { servers, errors } = meetOutdatedServer();
    const reason = servers.check(PEER, true);
    assert.deepEqual(errors, [reason]);
  });

  it("concerns only a configuration that includes it", () => {
    const { servers } = meetOutdatedServer();
    const other = { id: testNodeId(2) };
    assert.match(servers.findAdvice([other, PEER]) ?? "", ADVICE);
    assert.equal(servers.findAdvice([other]), undefined);
  });

  it("is accepted and forgotten once it is upgraded", () => {
    const { servers } = meetOutdatedServer();
    assert.equal(servers.check(PEER, false), undefined);
    assert.equal(servers.findAdvice([PEER]), undefined);
  });

  it("is remembered between dials, and forgotten after it has stopped", () => {
    const { servers, time } = meetOutdatedServer();
    for (let dial = 0; dial < 10; dial++) {
      time.nowMs += 2 * MAX_DIAL_BACKOFF_MS;
      assert.match(servers.findAdvice([PEER]) ?? "", ADVICE);
      servers.check(PEER, true);
    }
    time.nowMs += 10 * MAX_DIAL_BACKOFF_MS;
    assert.equal(servers.findAdvice([PEER]), undefined);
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
