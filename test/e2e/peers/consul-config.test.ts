import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { AGENT_FLAGS } from "../../../src/daemon/config/index.ts";
import type { Keys, Kind } from "../../../src/daemon/config/schema/kinds.ts";
import { ROOT } from "../../../src/daemon/config/schema/root.ts";
import { SETTINGS } from "../../../src/daemon/config/table/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { removeFolder, scratchFolder } from "../../support/processes.ts";
import { peer } from "../../support/programs.ts";

const consul = peer("usr/bin/consul");
const MISSING = "consul 1.8.7, to compare configuration keys and flags with (scripts/peers)";
/** Documented, but lost in Consul by a slip of its own: two fields answer to one name there. */
const LOST_THERE = ["advertise_addr_wan_ipv6"];
/** Sections that Consul added after 1.8.7. */
const ADDED_LATER = ["tls"];

describe("the known keys", () => {
  it("are all known to Consul 1.8.7, apart from our own", (t) => {
    if (consul === undefined) return cannotRun(t, MISSING);
    const folder = scratchFolder("keys");
    try {
      const path = join(folder, "all.json");
      writeFileSync(path, JSON.stringify(tree(ROOT, 0)));
      const { stderr } = spawnSync(consul, ["validate", path], { encoding: "utf8" });
      const unknown = [...stderr.matchAll(/invalid config key (\S+)/g)].map((match) => match[1]);
      assert.deepEqual(unknown.sort(), [...LOST_THERE, ...ADDED_LATER, ...SETTINGS.filter(({ own }) => own).map(({ key }) => key)].sort());
    } finally {
      removeFolder(folder);
    }
  });
});

describe("the flags of agent", () => {
  it("are those of Consul 1.8.7", (t) => {
    if (consul === undefined) return cannotRun(t, MISSING);
    const help = execFileSync(consul, ["agent", "-h"], { encoding: "utf8" });
    const theirs = [...help.matchAll(/^ {2}-([a-z_-]+)/gm)].map((match) => match[1]).sort();
    assert.deepEqual(AGENT_FLAGS.map(({ name }) => name).sort(), theirs);
  });
});

/** Every key with a `null`, which Consul takes for any type; services inside services three deep. */
function tree(keys: Keys, depth: number): Record<string, unknown> {
  return Object.fromEntries([...keys.kinds].map(([key, kind]) => [key, sample(kind, depth + 1)]));
}

function sample(kind: Kind, depth: number): unknown {
  if (depth > 6) return null;
  if (kind.kind === "object") return tree(kind.keys(), depth);
  if (kind.kind === "list") return kind.of.kind === "object" ? [sample(kind.of, depth)] : null;
  return kind.kind === "map" && kind.of.kind === "object" ? { x: sample(kind.of, depth) } : null;
}
