import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listChangedDefaults } from "../../../../src/daemon/lifecycle/changed-defaults.ts";
import { KVORUM_VERSION } from "../../../../src/model/index.ts";
import { loadServerConfig } from "../config/support.ts";

/** Returns the notices for an agent with these DNS settings, if the cache's default has changed. */
async function listNotices(dns: object): Promise<readonly string[]> {
  const site = { config: await loadServerConfig({ dns_config: dns }), isMember: false };
  return listChangedDefaults(site, [
    {
      choices: ["dns_config.cache_max_age"],
      applies: ({ config }) => config.dns.useCache,
      message: "The cache is shorter",
    },
  ]);
}

describe("a changed default", () => {
  it("is reported only if it applies and the configuration has made no choice", async () => {
    assert.deepEqual(await listNotices({ use_cache: true }), [
      `Changed in ${KVORUM_VERSION}: The cache is shorter`,
    ]);
    assert.deepEqual(await listNotices({ use_cache: false }), []);
    assert.deepEqual(await listNotices({ use_cache: true, cache_max_age: "10s" }), []);
  });
});
