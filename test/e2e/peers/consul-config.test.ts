import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { ROOT_CONFIG_SCHEMA } from "../../../src/daemon/config/decode.ts";
import { AGENT_FLAGS } from "../../../src/daemon/config/index.ts";
import type { ConfigObjectSchema, SettingKind } from "../../../src/daemon/config/schema/kinds.ts";
import { ALL_SETTINGS } from "../../../src/daemon/config/table/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram } from "../../support/programs.ts";

const consul = findPeerProgram("usr/bin/consul");
const MISSING = "consul 1.8.7, to compare configuration keys and flags (scripts/peers)";
/**
 * Documented keys that Consul rejects because of a bug: two fields of Consul's configuration struct
 * have the same key name.
 */
const BROKEN_IN_CONSUL = ["advertise_addr_wan_ipv6"];
/** Keys and sections that Consul added after 1.8.7. */
const ADDED_LATER = ["tls", ...ALL_SETTINGS.filter(({ later }) => later).map(({ key }) => key)];
/** Matches the keys of service and check definitions that Consul added after 1.8.7. */
const LATER_DEFINITION_KEY =
  /^(service|check)s?\b.*\.(tls_server_name|udp|h2ping\w*|disable_redirects|tcp_use_tls|failures_before_warning|\w*socket_\w+|os_service|namespace|(destination_)?(partition|peer)|locality|ports|mode|transparent_proxy|mutual_tls_mode|access_logs)$/;
/**
 * Sections that only Kvorum supports. Consul reports the whole section as unknown and does not list
 * its keys.
 */
const OWN_SECTIONS = ["journal", "backup", "acme", "migration"];

describe("the configuration keys", () => {
  it("are all accepted by Consul 1.8.7, except Kvorum's extensions", (t) => {
    if (consul === undefined) return cannotRun(t, MISSING);
    const directory = createTempDirectory("keys");
    try {
      const path = join(directory, "all.json");
      writeFileSync(path, JSON.stringify(buildConfigTree(ROOT_CONFIG_SCHEMA, 0)));
      const { stderr } = spawnSync(consul, ["validate", path], { encoding: "utf8" });
      // When a whole section is unknown, Consul reports only the section name, so match parents of
      // newer keys too.
      const isLater = (key: string): boolean =>
        LATER_DEFINITION_KEY.test(key) ||
        ADDED_LATER.some((later) => `${later}.`.startsWith(`${key}.`));
      const unknown = [...stderr.matchAll(/invalid config key (\S+)/g)]
        .map(([, key = ""]) => key)
        .filter((key) => !isLater(key));
      assert.deepEqual(
        unknown.sort(),
        [
          ...BROKEN_IN_CONSUL,
          ...OWN_SECTIONS,
          ...ALL_SETTINGS.filter(
            ({ own, key }) => own && !OWN_SECTIONS.includes(key.split(".")[0] ?? ""),
          ).map(({ key }) => key),
        ].sort(),
      );
    } finally {
      removeDirectory(directory);
    }
  });
});

describe("the agent flags", () => {
  it("match those of Consul 1.8.7", (t) => {
    if (consul === undefined) return cannotRun(t, MISSING);
    const help = execFileSync(consul, ["agent", "-h"], { encoding: "utf8" });
    const theirs = [...help.matchAll(/^ {2}-([a-z_-]+)/gm)].map((match) => match[1]).sort();
    assert.deepEqual(AGENT_FLAGS.map(({ name }) => name).sort(), theirs);
  });
});

/**
 * Builds a configuration with every key set to `null`, which Consul accepts for any type. Nests
 * services three levels deep.
 */
function buildConfigTree(keys: ConfigObjectSchema, depth: number): Record<string, unknown> {
  return Object.fromEntries(
    [...keys.kinds].map(([key, kind]) => [key, buildSampleValue(kind, depth + 1)]),
  );
}

function buildSampleValue(kind: SettingKind, depth: number): unknown {
  if (depth > 6) return null;
  if (kind.kind === "object") return buildConfigTree(kind.keys(), depth);
  if (kind.kind === "list")
    return kind.of.kind === "object" ? [buildSampleValue(kind.of, depth)] : null;
  return kind.kind === "map" && kind.of.kind === "object"
    ? { x: buildSampleValue(kind.of, depth) }
    : null;
}
