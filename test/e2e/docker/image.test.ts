import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import { ROOT, readProjectFile } from "../../architecture/files.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram } from "../../support/programs.ts";
import { buildBaseImageArchive, missingForBaseImage } from "./base-image.ts";
import { Daemon, missingForEngine } from "./daemon.ts";

const missing = missingForEngine() ?? missingForBaseImage();

/**
 * Creates a build context whose first stage copies the local build, because tests have no registry
 * to fetch packages from.
 */
function createBuildContext(directory: string): string {
  const context = join(directory, "context");
  mkdirSync(context, { recursive: true });
  for (const name of ["package.json", "bin", "packaging", "dist"])
    cpSync(join(ROOT, name), join(context, name), { recursive: true });
  execFileSync(process.execPath, [
    join(ROOT, "scripts/image-packages.mjs"),
    join(context, "packages"),
  ]);
  const [, ...stages] = readProjectFile("Dockerfile").split(/^(?=FROM )/m);
  const [, last] = stages;
  assert(stages.length === 2 && last !== undefined, "the Dockerfile has two stages");
  writeFileSync(
    join(context, "Dockerfile"),
    `FROM node:24-slim AS build\nCOPY . /kvorum\nCOPY packages /image\n${last}`,
  );
  return context;
}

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
    const archive = buildBaseImageArchive(join(directory, "base"));
    // This Node may look for OpenSSL's configuration in a directory that only root can read.
    await daemon.docker("import", "-c", "ENV OPENSSL_CONF=/dev/null", archive, "node:24-slim");
    await daemon.docker("build", "-q", "-t", "kvorum:check", createBuildContext(directory));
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
