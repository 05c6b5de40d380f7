import assert from "node:assert/strict";
import { chmodSync, chownSync, statSync } from "node:fs";
import { describe, it } from "node:test";
import { stageFile } from "../../../src/cli/output-file.ts";
import { cannotRun } from "../../support/missing.ts";
import { useAclAgent } from "../../unit/api/consul/acl-agent.ts";
import { ToolSite } from "../../unit/cli/tool-config/support.ts";

const NOBODY = 65_534;
const OWNED_TEMPLATE =
  'template { contents = "a" destination = "@DIR/out" user = "nobody" group = "7" perms = "0640" }';

function readAccess(path: string): readonly number[] {
  const { mode, uid, gid } = statSync(path);
  return [mode & 0o7777, uid, gid];
}

describe("the owner of a rendered file", () => {
  useAclAgent();

  it("sets the user and the group, even if the content is current", async (t) => {
    if (process.getuid?.() !== 0) return cannotRun(t, "root");
    const site = new ToolSite(t, OWNED_TEMPLATE);
    site.write("out", "a");
    assert.equal((await site.runTool("template")).code, 0);
    assert.deepEqual(readAccess(site.path("out")), [0o640, NOBODY, 7]);
  });

  it("replaces another user's file, without giving its own group more access", async (t) => {
    if (process.getuid?.() !== 0) return cannotRun(t, "root");
    const site = new ToolSite(t, "");
    site.write("out", "previous");
    chmodSync(site.directory, 0o777);
    chownSync(site.path("out"), 0, 7);
    chmodSync(site.path("out"), 0o664);
    process.seteuid?.(NOBODY);
    try {
      await using staged = await stageFile(site.path("out"), Buffer.from("new"), {});
      await staged?.swap();
      assert.equal(staged?.surprise, "other-owner");
    } finally {
      process.seteuid?.(0);
    }
    assert.deepEqual([site.read(), ...readAccess(site.path("out"))], ["new", 0o644, NOBODY, 0]);
  });
});
