import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/deadlines.ts";
import { decodeHello, encodeHello, type HelloMessage } from "../../../../src/cluster/rpc/hello.ts";
import { MAX_DIAL_BACKOFF_MS } from "../../../../src/cluster/rpc/limits.ts";
import { OutdatedServers } from "../../../../src/cluster/rpc/outdated-servers.ts";
import { checkRequestFields } from "../../../../src/cluster/rpc/request-versions.ts";
import type { Clock, Logger } from "../../../../src/lib/platform/index.ts";
import { decodeMsgpack, encodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";
import { LOG_VERSION, PREVIOUS_RELEASE } from "../../../../src/model/index.ts";
import { testNodeId } from "./helpers.ts";

const PEER: HelloMessage = {
  purpose: "cluster",
  id: testNodeId(1),
  name: "s1",
  datacenter: "dc1",
  address: "s1:8300",
};
const OUTDATED_VERSION = PREVIOUS_RELEASE.logVersion - 1;
const ADVICE = /"s1" is older than .* Upgrade every server to \S+ first, or stop all servers/;

describe("a peer's log version", () => {
  it("is announced, or inferred from the hello of an earlier release", () => {
    const current = decodeMsgpack(encodeHello(PEER)) as Record<string, unknown>;
    const { logVersion: _logVersion, forms: _forms, ...oldest } = current;
    const hellos = [current, { ...oldest, forms: 1 }, oldest];
    assert.deepEqual(
      hellos.map((hello) => decodeHello(encodeMsgpack(hello)).logVersion),
      [LOG_VERSION, 9, 0],
    );
  });
});

describe("a server from before the previous release", () => {
  function meetOutdatedServer() {
    const time = { nowMs: 0 };
    const errors: string[] = [];
    const error = (message: string): void => void errors.push(message);
    const logger = { error, debug: () => undefined } as unknown as Logger;
    const clock = { now: () => time.nowMs } as Clock;
    const servers = new OutdatedServers(clock, new DeadlineScheduler(clock), logger);
    assert.match(servers.check(PEER, OUTDATED_VERSION) ?? "", ADVICE);
    return { servers, time, errors };
  }

  it("is refused each time, and logged once", () => {
    const { servers, errors } = meetOutdatedServer();
    const reason = servers.check(PEER, OUTDATED_VERSION);
    assert.deepEqual(errors, [reason]);
  });

  it("concerns only a configuration that includes it", () => {
    const { servers } = meetOutdatedServer();
    const other = { id: testNodeId(2) };
    assert.match(servers.findAdvice([other, PEER]) ?? "", ADVICE);
    assert.equal(servers.findAdvice([other]), undefined);
  });

  it("is accepted and forgotten once it runs the previous release", () => {
    const { servers } = meetOutdatedServer();
    assert.equal(servers.check(PEER, PREVIOUS_RELEASE.logVersion), undefined);
    assert.equal(servers.findAdvice([PEER]), undefined);
  });

  it("is remembered between dials, and forgotten after it has stopped", () => {
    const { servers, time } = meetOutdatedServer();
    for (let dial = 0; dial < 10; dial++) {
      time.nowMs += 2 * MAX_DIAL_BACKOFF_MS;
      assert.match(servers.findAdvice([PEER]) ?? "", ADVICE);
      servers.check(PEER, OUTDATED_VERSION);
    }
    time.nowMs += 10 * MAX_DIAL_BACKOFF_MS;
    assert.equal(servers.findAdvice([PEER]), undefined);
  });
});

describe("a request field that an older server would drop", () => {
  const REQUESTS = [
    ["KV.Apply", 7, { write: { expiresAfterMs: 1_000 } }],
    ["Txn.Apply", 7, { ops: [{ op: {} }, { op: { expiresAfterMs: 1_000 } }] }],
    ["Catalog.Register", 3, { registration: { service: { ports: [{ name: "http" }] } } }],
    ["Acl.Bootstrap", 3, { secretId: "chosen" }],
    ["Acl.Write", 3, { input: { role: { templatedPolicies: [{}] } } }],
  ] as const;

  for (const [method, since, request] of REQUESTS)
    it(`fails ${method} only below log version ${since}`, () => {
      assert.throws(() => checkRequestFields(method, request, since - 1), {
        code: "unavailable",
        message: /runs an older version/,
      });
      assert.doesNotThrow(() => checkRequestFields(method, request, since));
    });

  it("is allowed if it is unset or empty, or belongs to another method", () => {
    for (const [method, request] of [
      ["KV.Apply", { write: { expiresAfterMs: undefined } }],
      ["Acl.Bootstrap", { secretId: "" }],
      ["Catalog.Register", { registration: { service: { ports: [] } } }],
      ["Acl.Resolve", { secretId: "chosen" }],
    ] as const)
      assert.doesNotThrow(() => checkRequestFields(method, request, 0), method);
  });
});
