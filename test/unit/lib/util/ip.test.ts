import assert from "node:assert/strict";
import { isIP } from "node:net";
import { describe, it } from "node:test";
import { ipBytes, ipNumber, ipOfNumber, ipText, withoutMapping } from "../../../../src/lib/util/ip.ts";

describe("IP addresses", () => {
  for (const [given, shown] of [
    ["10.0.0.1", "10.0.0.1"],
    ["010.0.0.01", "10.0.0.1"],
    ["2001:DB8:0:0:1:0:0:1", "2001:db8::1:0:0:1"],
    ["0:0:0:0:0:0:0:0", "::"],
    ["1:0:2:0:3:0:4:0", "1:0:2:0:3:0:4:0"],
    ["::ffff:1.2.3.4", "::ffff:102:304"],
  ] as const)
    it(`${given} is ${shown}`, () => {
      const bytes = ipBytes(given) ?? Buffer.alloc(0);
      assert.equal(ipText(bytes), shown);
      assert.equal(ipOfNumber(ipNumber(bytes), given.includes(":") ? 6 : 4), shown);
    });

  it("are told from texts that look like them as Node tells them", () => {
    const parts = ["1", "::", ":", "abcd", "1.2.3.4", "g", "12345", "."];
    for (let seed = 1; seed < 8 ** 5; seed += 7) {
      const text = Array.from({ length: 5 }, (_, at) => parts[Math.floor(seed / 8 ** at) % 8]).join("");
      assert.equal(ipBytes(text) !== undefined, isIP(text) !== 0, text);
    }
  });

  it("that stand for one of IPv4 can be read as that", () => {
    assert.equal(ipText(withoutMapping(ipBytes("::ffff:1.2.3.4") ?? Buffer.alloc(0))), "1.2.3.4");
    assert.equal(ipText(withoutMapping(ipBytes("::1") ?? Buffer.alloc(0))), "::1");
  });
});
