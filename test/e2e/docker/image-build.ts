import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../architecture/files.ts";
import { buildBaseImageArchive } from "./base-image.ts";
import type { Daemon } from "./daemon.ts";

/**
 * Builds the project's image on a substitute for its base image, with files in `directory`. `root`
 * can name the build of an earlier release.
 */
export async function buildImage(
  daemon: Daemon,
  directory: string,
  tag: string,
  root = ROOT,
): Promise<void> {
  const archive = buildBaseImageArchive(join(directory, "base"));
  // This Node may look for OpenSSL's configuration in a directory that only root can read.
  await daemon.docker("import", "-c", "ENV OPENSSL_CONF=/dev/null", archive, "node:24-slim");
  await daemon.docker("build", "-q", "-t", tag, createBuildContext(directory, root));
}

/**
 * Creates a build context whose first stage copies the local build, because tests have no registry
 * to fetch packages from.
 */
function createBuildContext(directory: string, root: string): string {
  const context = join(directory, "context");
  mkdirSync(context, { recursive: true });
  for (const name of ["package.json", "bin", "packaging", "dist"])
    cpSync(join(root, name), join(context, name), { recursive: true });
  execFileSync(process.execPath, [
    join(root, "scripts/build/image-packages.mjs"),
    join(context, "packages"),
  ]);
  const [, ...stages] = readFileSync(join(root, "Dockerfile"), "utf8").split(/^(?=FROM )/m);
  const [, last] = stages;
  assert(stages.length === 2 && last !== undefined, "the Dockerfile has two stages");
  writeFileSync(
    join(context, "Dockerfile"),
    `FROM node:24-slim AS build\nCOPY . /kvorum\nCOPY packages /image\n${last}`,
  );
  return context;
}
