import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { buildProxyHeader } from "../../../../../../src/workloads/agent/network/proxy/proxy-header.ts";

describe("buildProxyHeader", () => {
  const ends = {
    from: { host: "::ffff:10.0.0.9", port: 4660 },
    to: { host: "::ffff:10.0.0.1", port: 80 },
  };

  it("omits the zone of link-local addresses", () => {
    const local = {
      from: { host: "fe80::9%eth0", port: 4660 },
      to: { host: "fe80::1%eth0", port: 80 },
    };
    assert.equal(
      buildProxyHeader("v1", local).toString(),
      "PROXY TCP6 fe80::9 fe80::1 4660 80\r\n",
    );
  });

  it("encodes both endpoints (PROXY protocol specification, sections 2.1 and 2.2)", () => {
    assert.equal(
      buildProxyHeader("v1", ends).toString(),
      "PROXY TCP4 10.0.0.9 10.0.0.1 4660 80\r\n",
    );
    assert.equal(
      buildProxyHeader("v2", ends).toString("hex"),
      "0d0a0d0a000d0a515549540a2111000c0a0000090a00000112340050",
    );
    const six = { from: { host: "fd00::9", port: 4660 }, to: { host: "fd00:1::", port: 80 } };
    assert.equal(buildProxyHeader("v1", six).toString(), "PROXY TCP6 fd00::9 fd00:1:: 4660 80\r\n");
    assert.equal(
      buildProxyHeader("v2", six).toString("hex"),
      "0d0a0d0a000d0a515549540a21210024fd000000000000000000000000000009fd00000100000000000000000000000012340050",
    );
  });
});
