import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { ROOT } from "../../architecture/files.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";

/** Uses an npm-style installation under a prefix, with a fake Node that prints its arguments. */
describe("bin/kvorum", () => {
  let prefix = "";
  let program = "";

  before(() => {
    prefix = createTempDirectory("launcher");
    const directory = join(prefix, "lib", "node_modules", "kvorum", "bin");
    program = join(directory, "kvorum");
    mkdirSync(directory, { recursive: true });
    cpSync(join(ROOT, "bin", "kvorum"), program);
  });
  after(() => removeDirectory(prefix));

  function writeFakeNode(path: string): void {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `#!/bin/sh\necho "${path} $*"\n`);
    chmodSync(path, 0o755);
  }

  function start(
    command: string,
    env: Readonly<Record<string, string>>,
  ): { readonly status: number | null; readonly out: string } {
    const { status, stdout, stderr } = spawnSync(command, ["kv", "get", "a b"], {
      env,
      encoding: "utf8",
    });
    return { status, out: stdout + stderr };
  }

  it("finds Node in the npm prefix when it is not in PATH, including through symlinks", () => {
    writeFakeNode(join(prefix, "bin", "node"));
    const link = join(prefix, "bin", "kvorum");
    symlinkSync("../lib/node_modules/kvorum/bin/kvorum", link);
    const tools = join(prefix, "tools");
    mkdirSync(tools);
    symlinkSync("/usr/bin/readlink", join(tools, "readlink"));
    for (const command of [program, link])
      assert.match(start(command, { PATH: tools }).out, /\/bin\/node -- .*\/kvorum kv get a b\n$/);
  });

  it("prefers KVORUM_NODE, then the bundled Node, then the one in PATH", () => {
    const inPath = join(prefix, "path", "node");
    const own = join(prefix, "lib", "node_modules", "kvorum", "runtime", "node");
    const named = join(prefix, "named");
    const PATH = dirname(inPath);
    writeFakeNode(inPath);
    assert(start(program, { PATH }).out.startsWith(inPath));
    writeFakeNode(own);
    assert(start(program, { PATH }).out.startsWith(own));
    writeFakeNode(named);
    assert(start(program, { PATH, KVORUM_NODE: named }).out.startsWith(named));
  });

  it("limits an agent's heap to three quarters of memory unless NODE_OPTIONS sets a limit", () => {
    const KVORUM_NODE = join(prefix, "named");
    writeFakeNode(KVORUM_NODE);
    const limitWith = (env: object): number =>
      Number(
        /--max-old-space-size=(\d+)/.exec(
          spawnSync(program, ["agent"], { env: { KVORUM_NODE, ...env }, encoding: "utf8" }).stdout,
        )?.[1] ?? 0,
      );
    const megabytes = Math.floor(
      Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY) / 2 ** 20,
    );
    assert.equal(
      limitWith({}),
      process.platform === "linux" && megabytes > 3072 ? Math.floor(megabytes * 0.75) : 0,
    );
    assert.equal(limitWith({ NODE_OPTIONS: "--max-old-space-size=500" }), 0);
    assert.doesNotMatch(
      spawnSync(program, ["agent"], {
        env: { KVORUM_NODE, NODE_OPTIONS: "--max-semi-space-size=16" },
        encoding: "utf8",
      }).stdout,
      /semi/,
    );
  });

  it("fails when KVORUM_NODE is not an executable", () => {
    const { status, out } = start(program, { PATH: "/nowhere", KVORUM_NODE: "/no/such/node" });
    assert.equal(status, 127);
    assert.equal(out, "kvorum: KVORUM_NODE is /no/such/node, which is not executable\n");
  });
});
