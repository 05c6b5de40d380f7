import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ALL_SETTINGS } from "../../../../src/daemon/config/table/index.ts";
import { AutoConfigServer } from "../../../../src/daemon/roles/certificates/auto-config-server.ts";
import { selectAllowedSettings } from "../../../../src/daemon/roles/certificates/auto-config-settings.ts";
import { createServerConfig } from "../../server/cluster.ts";

/** Returns the response of a server that uses every feature that it can pass on. */
async function fetchSettings() {
  const base = createServerConfig(1);
  const access = { ...base.access, enabled: true, enableHostPolicy: true };
  const server: AutoConfigServer = Reflect.construct(AutoConfigServer, [{ ...base, access }]);
  const lan = { members: () => [], encrypted: true, primaryKey: "key" };
  server.begin({ call: async () => ({ secretId: "secret" }) } as never, lan as never);
  return server.getSettings({ node: "c1", token: "jwt" });
}

const hasPath = (tree: unknown, key: string): boolean =>
  key.split(".").reduce((at, name) => (at as Record<string, unknown>)?.[name], tree) !== undefined;

describe("the settings of an auto_config response", () => {
  it("are all applied if the server sends only its standard ones", async () => {
    const settings = await fetchSettings();
    assert.deepEqual(selectAllowedSettings(settings), settings);
  });

  it("include no other setting of the table", async () => {
    const sent = { ...(await fetchSettings()), node_id: "id" };
    const others = ALL_SETTINGS.filter(({ key }) => !hasPath(sent, key));
    assert.ok(
      ["enable_script_checks", "watches"].every((key) => others.some((each) => each.key === key)),
    );
    for (const { key } of others) {
      const response = key
        .split(".")
        .reduceRight<unknown>((value, name) => ({ [name]: value }), true);
      assert.ok(!hasPath(selectAllowedSettings(response as never), key), key);
    }
  });
});
