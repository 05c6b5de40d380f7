import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { createReadStream, existsSync } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { dirname, join, normalize } from "node:path";
import { arch, execPath, platform, version } from "node:process";
import { pipeline } from "node:stream/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { pack } from "tar-stream";
import type { DockerClient } from "../../../lib/docker-client/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { isJsonArray } from "../../../lib/util/json.ts";
import { list, stringSchema } from "../../../lib/util/schema.ts";

/** Time allowed for importing the worker's image, which has about 100 MB. */
const IMAGE_IMPORT_TIMEOUT_MS = 300_000;

const REPOSITORY = "kvorum-volume-worker";
const SCRIPT = "volume-worker.cjs";
const PACKAGE_DIRECTORY = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/;

/** The settings of a container that runs the worker. */
export interface WorkerImage {
  readonly Image: string;
  readonly Cmd: readonly string[];
  readonly Env: readonly string[];
}

/**
 * Imports an image with this agent's Node executable, its libraries and the worker script, unless
 * the engine has it. No registry is needed. Each file has the same path as on this machine.
 */
export async function ensureWorkerImage(engine: DockerClient): Promise<WorkerImage> {
  if (platform !== "linux")
    throw new KvorumError("config", "volumes can be copied only by an agent that runs on Linux");
  const script = findScript();
  const listing = await promisify(execFile)(execPath, [script, "--list-files"]);
  const loaded = list(stringSchema)(JSON.parse(listing.stdout), "files").map(normalize);
  const packages = new Set(loaded.flatMap((path) => PACKAGE_DIRECTORY.exec(path) ?? []));
  const files = new Set([...loaded, ...[...packages].map((path) => join(path, "package.json"))]);
  const hash = createHash("sha256").update([version, arch, execPath, ...files].join("\n"));
  const tag = hash
    .update(await readFile(script))
    .digest("hex")
    .slice(0, 12);
  const image = `${REPOSITORY}:${tag}`;
  if ((await engine.call({ method: "GET", path: `/images/${image}/json` })).status === 404) {
    await removeWorkerImages(engine);
    await importImage(engine, tag, files);
  }
  const joinParents = (paths: Iterable<string>): string =>
    [...new Set([...paths].map((path) => dirname(path)))].join(":");
  const libraries = loaded.filter((path) => /\.so[.\d]*$/.test(path));
  return {
    Image: image,
    Cmd: [execPath, script],
    Env: [`LD_LIBRARY_PATH=${joinParents(libraries)}`, `NODE_PATH=${joinParents(packages)}`],
  };
}

/** The script is next to the bundle in a build, or in dist/ when running from source. */
function findScript(): string {
  const here = dirname(fileURLToPath(import.meta.url));
  const path = [join(here, SCRIPT), join(here, "../../../../dist", SCRIPT)].find(existsSync);
  if (path === undefined)
    throw new KvorumError("config", `${SCRIPT} is missing; reinstall Kvorum or run npm run build`);
  return path;
}

async function importImage(
  engine: DockerClient,
  tag: string,
  files: Iterable<string>,
): Promise<void> {
  const archive = pack();
  const addFile = async (path: string): Promise<void> => {
    const { size } = await stat(path);
    const entry = archive.entry({ name: path.slice(1), size, mode: 0o555 });
    await pipeline(createReadStream(path), entry);
  };
  const addFiles = async (): Promise<void> => {
    for (const path of [execPath, ...files]) await addFile(path);
    archive.finalize();
  };
  const request = engine.request({
    method: "POST",
    path: `/images/create?${new URLSearchParams({ fromSrc: "-", repo: REPOSITORY, tag })}`,
    body: archive as AsyncIterable<Uint8Array>,
    timeoutMs: IMAGE_IMPORT_TIMEOUT_MS,
  });
  const [{ body }] = await Promise.all([request, addFiles()]).finally(() => archive.destroy());
  // The engine reports a late failure, such as a full disk, in a successful response.
  const [, failure] = /"error":"(.*)"/.exec(body.toString()) ?? [];
  if (failure !== undefined)
    throw new KvorumError("unavailable", `cannot import ${REPOSITORY}: ${failure}`);
}

/** Removes the images of earlier versions. The engine refuses to remove one that is in use. */
async function removeWorkerImages(engine: DockerClient): Promise<void> {
  const filters = JSON.stringify({ reference: [REPOSITORY] });
  const path = `/images/json?${new URLSearchParams({ filters })}`;
  for (const { RepoTags } of await engine.list(path))
    for (const name of isJsonArray(RepoTags) ? RepoTags : [])
      await engine.call({ method: "DELETE", path: `/images/${String(name)}` });
}
