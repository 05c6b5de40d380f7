import assert from "node:assert/strict";
import { isIP } from "node:net";
import { describe, it } from "node:test";
import {
  formatIpBytes,
  formatIpNumber,
  ipToBigInt,
  parseIpBytes,
  unmapIpv4,
} from "../../../../src/lib/util/net/ip.ts";

describe("IP addresses", () => {
  for (const [input, expected] of [
    ["10.0.0.1", "10.0.0.1"],
    ["010.0.0.01", "10.0.0.1"],
    ["2001:DB8:0:0:1:0:0:1", "2001:db8::1:0:0:1"],
    ["0:0:0:0:0:0:0:0", "::"],
    ["1:0:2:0:3:0:4:0", "1:0:2:0:3:0:4:0"],
    ["::ffff:1.2.3.4", "::ffff:102:304"],
  ] as const)
    it(`formats ${input} as ${expected}`, () => {
      const bytes = parseIpBytes(input) ?? Buffer.alloc(0);
      assert.equal(formatIpBytes(bytes), expected);
      assert.equal(formatIpNumber(ipToBigInt(bytes), input.includes(":") ? 6 : 4), expected);
    });

  it("accepts the same strings as Node's isIP", () => {
    const parts = ["1", "::", ":", "abcd", "1.2.3.4", "g", "12345", "."];
    for (let seed = 1; seed < 8 ** 5; seed += 7) {
      const text = Array.from({ length: 5 }, (_, at) => parts[Math.floor(seed / 8 ** at) % 8]).join(
        "",
      );
      assert.equal(parseIpBytes(text) !== undefined, isIP(text) !== 0, text);
    }
  });

  it("converts IPv4-mapped addresses to IPv4", () => {
    assert.equal(
      formatIpBytes(unmapIpv4(parseIpBytes("::ffff:1.2.3.4") ?? Buffer.alloc(0))),
      "1.2.3.4",
    );
    assert.equal(formatIpBytes(unmapIpv4(parseIpBytes("::1") ?? Buffer.alloc(0))), "::1");
  });
});
