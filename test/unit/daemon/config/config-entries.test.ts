import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SettingsTree } from "../../../../src/daemon/config/settings.ts";
import { loadConfig, startAgent } from "../../../../src/index.ts";
import { until } from "../../../support/until.ts";

const load = (...bootstrap: SettingsTree[]) =>
  loadConfig({ dev: true, settings: { config_entries: { bootstrap } } });

describe("config_entries.bootstrap", () => {
  const defaults = { kind: "service-defaults", name: "web" };

  it("skips an invalid entry, and warns with its index and the reason", async () => {
    for (const [entry, reason] of [
      [{ Kind: "service-intentions", Name: "db" }, "service-intentions is not supported"],
      [{ ...defaults, mutual_tls_mode: "strict" }, "MutualTLSMode is not supported"],
      [{ ...defaults, rate_limits: [{ per_second: 1 }] }, "RateLimits is not supported"],
      [{ ...defaults, namespace: "team" }, "Namespace is not supported"],
      [{ kind: "service-default", name: "web" }, "invalid config entry kind"],
    ] as const) {
      const { warnings } = await load(defaults, entry);
      assert.match(warnings.join(), new RegExp(`bootstrap\\[1\\] is skipped.*: ${reason}`));
    }
  });

  it("stores valid entries and warns that they have no effect [slow]", async () => {
    const config = await load(
      { kind: "service-intentions", name: "db" },
      { ...defaults, protocol: "http" },
      { ...defaults, protocol: "tcp" },
    );
    assert.match(config.warnings.join(), /config_entries.bootstrap: .*no effect/);
    await using agent = await startAgent({ config });
    const stored = await until("the entry is stored", async () => {
      const response = await fetch(`http://${agent.httpAddress}/v1/config/service-defaults/web`);
      const text = await response.text();
      return response.ok && text;
    });
    assert.match(String(stored), /"Protocol": *"http"/);
  });
});
