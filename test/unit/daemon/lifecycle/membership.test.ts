import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { EPOCH_FILE, UPGRADE_SNAPSHOT_FILE } from "../../../../src/cluster/storage/index.ts";
import { MembershipFile } from "../../../../src/daemon/lifecycle/membership.ts";
import { LocalFileSystem } from "../../../../src/lib/platform/fs/files.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";

const AGENT_FILES = { "node-id": "id", "services/web": "web" };
const STORE_FILES = { "raft/log/1": "entries", [UPGRADE_SNAPSHOT_FILE]: "snapshot" };

function createDataDirectory(t: TestContext, initial: Record<string, string>) {
  const directory = createTempDirectory("membership");
  t.after(() => removeDirectory(directory));
  const write = (contents: Record<string, string>) => {
    for (const [name, text] of Object.entries(contents)) {
      mkdirSync(dirname(join(directory, name)), { recursive: true });
      writeFileSync(join(directory, name), text);
    }
  };
  const readAll = () => {
    const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
    const paths = entries
      .filter((one) => one.isFile())
      .map((one) => join(one.parentPath, one.name));
    return Object.fromEntries(
      paths.map((path) => [relative(directory, path), readFileSync(path, "utf8")]),
    );
  };
  write(initial);
  return { membership: new MembershipFile(new LocalFileSystem(), directory), write, readAll };
}

describe("the rollback of a failed join", () => {
  it("keeps a store that existed before, and restores the files that were overwritten", async (t) => {
    const before = { ...AGENT_FILES, ...STORE_FILES, "serf/local.keyring": "old key" };
    const { membership, write, readAll } = createDataDirectory(t, before);
    const rollBack = await membership.checkpoint();
    write({ "serf/local.keyring": "new key", "acl-tokens.json": "new tokens" });
    await rollBack();
    assert.deepEqual(readAll(), before);
  });

  it("deletes a store that the join has created", async (t) => {
    const { membership, write, readAll } = createDataDirectory(t, AGENT_FILES);
    const rollBack = await membership.checkpoint();
    write({ ...STORE_FILES, [EPOCH_FILE]: "epoch" });
    await rollBack();
    assert.deepEqual(readAll(), AGENT_FILES);
  });
});

describe("leaving a cluster", () => {
  it("deletes the cluster's data and credentials, and keeps the agent's own files", async (t) => {
    const { membership, readAll } = createDataDirectory(t, {
      ...AGENT_FILES,
      ...STORE_FILES,
      [EPOCH_FILE]: "epoch",
      "acl-tokens.json": "tokens",
      "serf/local.keyring": "key",
    });
    await membership.write({ role: "manager", nodeId: "n1", datacenter: "dc1" } as never);
    await membership.deleteClusterState();
    assert.deepEqual(readAll(), AGENT_FILES);
  });
});

describe("an agent without a data directory", () => {
  it("touches no file, since every path would be relative to its working directory", async () => {
    const files = new Proxy({} as never, {
      get: (_target, method) => assert.fail(`called ${String(method)} on the file system`),
    });
    const membership = new MembershipFile(files, "");
    assert.equal(await membership.read(), undefined);
    await membership.write({ role: "manager", nodeId: "n1", datacenter: "dc1" } as never);
    const rollBack = await membership.checkpoint();
    await rollBack();
    await membership.deleteReplica({ files } as never);
    await membership.deleteClusterState();
  });
});
