import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { computeServiceContentHash } from "../../../../src/agent/discovery/content-hash.ts";
import type { LocalService } from "../../../../src/model/index.ts";
import { sampleService } from "../../../support/samples.ts";

const FOO: LocalService = sampleService("foo", { tags: ["bar", "baz"], port: 8000 });

describe("contentHash", () => {
  it("does not depend on the order of metadata", () => {
    assert.equal(
      computeServiceContentHash({ ...FOO, meta: { a: "1", b: "2" } }),
      computeServiceContentHash({ ...FOO, meta: { b: "2", a: "1" } }),
    );
  });

  it("changes when any client-visible field changes, but not when an internal field changes", () => {
    const proxy = {
      DestinationServiceName: "db",
      Config: { a: 1, b: [true, { c: null }] },
      Upstreams: [{ DestinationName: "x", LocalBindPort: 4 }],
    };
    const others: LocalService[] = [
      FOO,
      { ...FOO, tags: ["baz", "bar"] },
      { ...FOO, port: 8001 },
      { ...FOO, meta: { a: "b" } },
      { ...FOO, meta: { b: "a" } },
      { ...FOO, taggedAddresses: { lan: { address: "10.0.0.1", port: 1 } } },
      { ...FOO, weights: { passing: 2, warning: 1 } },
      { ...FOO, connect: { Native: true } },
      { ...FOO, kind: "connect-proxy" },
      { ...FOO, kind: "connect-proxy", proxy },
      { ...FOO, kind: "connect-proxy", proxy: { ...proxy, Config: { a: 2 } } },
    ];

    assert.equal(new Set(others.map(computeServiceContentHash)).size, others.length);
    assert.equal(
      computeServiceContentHash({ ...FOO, node: "elsewhere", meta: {} }),
      computeServiceContentHash(FOO),
    );
  });
});
