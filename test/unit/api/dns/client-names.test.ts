import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { describe, it } from "node:test";
import { queryDns } from "../../../support/dns/client.ts";
import { TestDns } from "../../../support/dns/servers.ts";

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
    await using dns = await TestDns.start({}, {}, { clientNames: { find } });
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

  for (const source of ["clientNames", "clientZone"] as const)
    it(`fill a UDP response from ${source}, and set TC if TCP has more records`, async () => {
      const find = (name: string): readonly string[] =>
        Array.from({ length: name === "few" ? 10 : 50 }, (_, at) => `10.0.0.${at + 1}`);
      const clientZone = {
        find: (name: string) => ({ kind: "records", addresses: find(name), services: [] }) as const,
        resolveExternal: async () => [],
      };
      const deps = source === "clientZone" ? { clientZone } : { clientNames: { find } };
      await using dns = await TestDns.start({}, { enableTruncate: false }, deps);
      const ask = async (text: string): Promise<unknown> => {
        const response = await queryDns({ server: "127.0.0.1", port: dns.port, text });
        return [response?.answer.length, response?.head.includes("tc")];
      };
      assert.deepEqual(await ask("A few"), [10, false]);
      assert.deepEqual(await ask("A many"), [30, true]);
      assert.deepEqual(await ask("A many tcp"), [50, false]);
      dns.configure({ isUdpOnly: true });
      assert.deepEqual(await ask("A many"), [30, false]);
    });
});
