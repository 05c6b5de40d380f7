import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { dirname, join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import { ROOT } from "../../architecture/files.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram } from "../../support/programs.ts";
import { missingForBaseImage } from "./base-image.ts";
import { Daemon, missingForEngine } from "./daemon.ts";
import { buildImage } from "./image-build.ts";

const missing = missingForEngine() ?? missingForBaseImage();

describe("the container image", { timeout: 400_000 }, () => {
  let directory = "";
  let network: Network;
  let daemon: Daemon;

  before(async () => {
    if (missing !== undefined) return;
    directory = createTempDirectory("i");
    network = new Network(1);
    const [host] = network.hosts;
    assert(host !== undefined);
    daemon = new Daemon({ ...host, name: "h1", directory: join(directory, "h1") });
    await daemon.start();
    await buildImage(daemon, directory, "kvorum:check");
  });
  after(async () => {
    if (missing !== undefined) return;
    await daemon[Symbol.asyncDispose]();
    network[Symbol.dispose]();
    removeDirectory(directory);
  });

  it("passes scripts/image-check", async (t: TestContext) => {
    if (missing !== undefined) return cannotRun(t, `${missing} (the container image)`);
    const env = {
      ...process.env,
      DOCKER_HOST: daemon.host,
      PATH: `${dirname(findPeerProgram("usr/bin/docker") ?? "")}:${process.env["PATH"]}`,
    };
    const { stdout } = await promisify(execFile)(
      join(ROOT, "scripts/image-check"),
      ["-i", "kvorum:check"],
      { env },
    );
    assert.match(stdout, /^-- all is well$/m);
  });
});
