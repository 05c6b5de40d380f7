import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { describe, it } from "node:test";
import type { Check, InstanceWithChecks } from "../../../../src/model/index.ts";
import { buildInstances, TestDns } from "../../../support/dns/servers.ts";

/** Builds one instance for each ID of a critical check. An empty ID gives a healthy instance. */
function buildFailing(...checkIds: readonly string[]): readonly InstanceWithChecks[] {
  return buildInstances("web", checkIds.length).map((instance, at) => {
    const check = { checkId: checkIds[at], status: "critical", serviceName: "" } as Check;
    return { ...instance, checks: check.checkId === "" ? [] : [check] };
  });
}

describe("dns_config.fail_open", () => {
  it("returns the instances outside maintenance mode only if none is healthy", async () => {
    await using dns = await TestDns.start({
      down: buildFailing("http", "serfHealth", "_node_maintenance", "_service_maintenance:web-3"),
      degraded: buildFailing("http", ""),
      paused: buildFailing("_node_maintenance"),
    });
    const resolver = new Resolver();
    resolver.setServers([`127.0.0.1:${dns.port}`]);
    const resolve = async (name: string): Promise<readonly string[]> =>
      (await resolver.resolve4(`${name}.service.consul`)).sort();
    await assert.rejects(resolve("down"), { code: "ENOTFOUND" });
    dns.configure({ failOpen: true });
    assert.deepEqual(await resolve("down"), ["10.0.0.0", "10.0.0.1"]);
    assert.deepEqual(await resolve("degraded"), ["10.0.0.1"]);
    await assert.rejects(resolve("paused"), { code: "ENOTFOUND" });
    const records = await resolver.resolveSrv("down.service.consul");
    assert.deepEqual(
      records.map(({ weight }) => weight),
      [1, 1],
    );
  });
});
