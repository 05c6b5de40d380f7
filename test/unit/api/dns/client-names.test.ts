import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { describe, it } from "node:test";
import { TestDns } from "./support.ts";

describe("client-specific names", () => {
  it("take precedence over the catalog and return all addresses of the queried type", async () => {
    const many = Array.from({ length: 20 }, (_, at) => `10.0.0.${at + 1}`);
    const names: Readonly<Record<string, readonly string[]>> = {
      web: ["10.0.0.3", "fd00::3"],
      many,
      "own.service.consul": ["10.0.0.9"],
      idle: [],
    };
    const clientIps: string[] = [];
    const find = (name: string, ip: string): readonly string[] | undefined => {
      clientIps.push(ip);
      return names[name];
    };
    await using dns = await TestDns.start({}, { udpAnswerLimit: 100 }, { clientNames: { find } });
    const resolver = new Resolver();
    resolver.setServers([`127.0.0.1:${dns.port}`]);
    assert.deepEqual(await resolver.resolve4("web"), ["10.0.0.3"]);
    assert.deepEqual(await resolver.resolve6("web"), ["fd00::3"]);
    assert.deepEqual((await resolver.resolve4("many")).sort(), many.toSorted());
    assert.deepEqual(await resolver.resolve4("own.service.consul"), ["10.0.0.9"]);
    await assert.rejects(resolver.resolve4("idle"), { code: "ENODATA" });
    await assert.rejects(resolver.resolve4("example.com"), { code: "EREFUSED" });
    assert.deepEqual([...new Set(clientIps)], ["127.0.0.1"]);
  });
});
