import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { RegistrationFileStore } from "../../../agent/discovery/index.ts";
import { type DataEncryption, openDataDirectory } from "../../../cluster/storage/index.ts";
import {
  type FileSystem,
  type Platform,
  runAsDirectoryOwner,
} from "../../../lib/platform/index.ts";
import { mapConcurrently } from "../../../lib/util/async/concurrency-limiter.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { type AgentFiles, decodeRegistrations, encodeRegistrations } from "./registrations.ts";

/** Files that have the same name and format in both programs. */
const COMMON_FILES = [
  "node-id",
  "acl-tokens.json",
  "serf/local.keyring",
  "serf/remote.keyring",
  "serf/local.snapshot",
  "serf/remote.snapshot",
];
/** Holds the hash of Consul's files at the last import. It is empty after an export. */
const IMPORT_HASH_FILE = "services/consul-import";
/** Concurrent writes share disk syncs, which shortens the time in which the host has no agent. */
const WRITE_CONCURRENCY = 16;

interface TransferOptions {
  readonly platform: Pick<Platform, "files" | "random" | "clock" | "log">;
  /** Kvorum's data directory. */
  readonly directory: string;
  readonly consulDirectory: string;
  readonly encryption?: DataEncryption | undefined;
}

/**
 * Replaces the agent's local state with Consul's, unless that has not changed since the last
 * import. Rejects with code `config` or `disk`.
 */
export async function importConsulDirectory(options: TransferOptions): Promise<void> {
  const { platform, directory, consulDirectory } = options;
  const { files } = platform;
  const logger = platform.log.logger.named("migration");
  await using _lock = await openDataDirectory(options);
  const importedHash = (await files.read(join(directory, IMPORT_HASH_FILE)))?.toString();
  // The operator may delete Consul's directory after the migration.
  if (importedHash !== undefined && (await files.list(consulDirectory)).length === 0) return;
  const source = await readConsulFiles(files, consulDirectory);
  const hash = hashFiles(source);
  if (hash === importedHash) return;
  await checkSameNode(options);
  const found = decodeRegistrations(source, Math.floor(platform.clock.wall()));
  for (const file of found.damaged) logger.warn("Ignoring a damaged file of Consul", { file });
  const common = new Map([...source].filter(([path]) => COMMON_FILES.includes(path)));
  await replaceFiles(files, directory, common);
  const store = new RegistrationFileStore({ directory, files, logger });
  const writes = [
    ...[...found.services].map((entry) => () => store.saveService(...entry)),
    ...[...found.checks].map((entry) => () => store.saveCheck(...entry)),
    ...found.reports.map((report) => () => store.saveReport(report)),
  ];
  await mapConcurrently(writes, WRITE_CONCURRENCY, (write) => write());
  await writeFile(files, directory, [IMPORT_HASH_FILE, Buffer.from(hash)]);
  logger.info("Imported Consul's data directory", { path: consulDirectory, files: source.size });
}

/**
 * Replaces Consul's local state with that of a stopped agent. Returns false if the agent has not
 * run since the last export. Changes the effective user, so only a command may call it.
 */
export async function exportConsulDirectory(options: TransferOptions): Promise<boolean> {
  const { platform, directory, consulDirectory } = options;
  const { files, log } = platform;
  const hashPath = join(directory, IMPORT_HASH_FILE);
  const importedHash = await files.read(hashPath);
  if (importedHash === undefined)
    throw new KvorumError("config", `The agent in "${directory}" has imported nothing from Consul`);
  await using _lock = await runAsDirectoryOwner(directory, () => files.lock(directory));
  if (importedHash.length === 0) return false;
  await readConsulFiles(files, consulDirectory); // Rejects if the path is mistyped.
  await checkSameNode(options);
  const store = new RegistrationFileStore({ directory, files, logger: log.logger });
  const contents = await runAsDirectoryOwner(directory, async () => {
    const common = await readFiles(files, directory, COMMON_FILES);
    return new Map([...common, ...(await encodeRegistrations(store))]);
  });
  await runAsDirectoryOwner(consulDirectory, () => replaceFiles(files, consulDirectory, contents));
  await runAsDirectoryOwner(directory, () => files.replace(hashPath, Buffer.alloc(0)));
  return true;
}

/** Returns the damaged files that an import would ignore. Rejects if it could not read the rest. */
export async function inspectConsulDirectory(files: FileSystem, path: string): Promise<string[]> {
  return decodeRegistrations(await readConsulFiles(files, path), 0).damaged;
}

async function checkSameNode(options: TransferOptions): Promise<void> {
  const paths = [options.directory, options.consulDirectory].map((path) => join(path, "node-id"));
  const contents = await Promise.all(paths.map((path) => options.platform.files.read(path)));
  const ids = new Set(contents.flatMap((id) => id?.toString().trim().toLowerCase() ?? []));
  if (ids.size > 1)
    throw new KvorumError("config", `"${paths.join('" and "')}" belong to different nodes`);
}

async function readConsulFiles(files: FileSystem, directory: string): Promise<AgentFiles> {
  const paths = [...COMMON_FILES, ...(await listRegistrationFiles(files, directory))];
  const contents = await readFiles(files, directory, paths);
  const isKvorum = (await files.list(directory)).includes("format.json");
  if (contents.size > 0 && !isKvorum) return contents;
  throw new KvorumError("config", `"${directory}" is not the data directory of a Consul agent`);
}

/** Ignores the lists of gossip members, which even a failed start of Consul can change. */
function hashFiles(contents: AgentFiles): string {
  const hash = createHash("sha256");
  for (const [path, content] of contents)
    if (!path.endsWith(".snapshot")) hash.update(path).update(content);
  return hash.digest("hex");
}

async function listRegistrationFiles(files: FileSystem, directory: string): Promise<string[]> {
  const paths: string[] = [];
  for (const parent of ["services", "checks", "checks/state"])
    for (const name of await files.list(join(directory, parent)))
      if (/^[0-9a-f]{32,64}$/.test(name)) paths.push(`${parent}/${name}`);
  return paths;
}

async function readFiles(files: FileSystem, root: string, paths: string[]): Promise<AgentFiles> {
  const contents = new Map<string, Buffer>();
  for (const path of paths) {
    const content = await files.read(join(root, path));
    if (content !== undefined) contents.set(path, content);
  }
  return contents;
}

/** Writes the files, and then removes all other registration files. */
async function replaceFiles(files: FileSystem, root: string, contents: AgentFiles): Promise<void> {
  await mapConcurrently([...contents], WRITE_CONCURRENCY, (file) => writeFile(files, root, file));
  for (const path of await listRegistrationFiles(files, root))
    if (!contents.has(path)) await files.remove(join(root, path));
}

async function writeFile(files: FileSystem, root: string, file: [string, Buffer]): Promise<void> {
  const [path, content] = file;
  if (path.includes("/")) await files.makeDirectory(join(root, dirname(path)), { private: true });
  await files.replace(join(root, path), content);
}
