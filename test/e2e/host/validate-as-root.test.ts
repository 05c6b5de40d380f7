import assert from "node:assert/strict";
import { chmodSync, chownSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { kvorum } from "../../unit/cli/support.ts";

const USERS = { "with an account": 65_534, "without an account": 54_321 };

describe("validate, run by root for an agent of another user", () => {
  const root = createTempDirectory("validate-as-root");
  chmodSync(root, 0o755);
  after(() => removeDirectory(root));

  for (const [kind, uid] of Object.entries(USERS))
    it(`names each file that a user ${kind} cannot read`, async (t) => {
      if (process.getuid?.() !== 0) return cannotRun(t, "root (validate for another user)");
      const directory = join(root, String(uid));
      const [data, config] = [join(directory, "data"), join(directory, "config")];
      for (const path of [data, config]) mkdirSync(path, { recursive: true });
      const [nodeId, keyFile] = [join(data, "node-id"), join(directory, "data.key")];
      const configFile = join(config, "agent.json");
      const settings = { data_dir: data, bind_addr: "127.0.0.1", data_key_file: keyFile };
      writeFileSync(nodeId, "5d5a6a5e-6c1f-4c0e-9a57-0d6a1c1f2b3c");
      writeFileSync(keyFile, Buffer.alloc(32, 1).toString("base64"), { mode: 0o640 });
      writeFileSync(configFile, JSON.stringify(settings), { mode: 0o640 });
      for (const path of [data, nodeId]) chownSync(path, uid, uid);

      for (const path of [configFile, keyFile]) {
        const { err } = await kvorum(["validate", config]);
        assert.match(err, RegExp(`its user cannot read a file: .*${path}`));
        chownSync(path, 0, uid);
      }
      const { code, err } = await kvorum(["validate", config]);
      assert.doesNotMatch(err, /cannot read/);
      assert.equal(code, 0, err);
    });
});
