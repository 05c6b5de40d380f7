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

const TOKEN_FILE = "acl-tokens.json";
/** Files that have the same name and format in both programs. */
const COMMON_FILES = [
  "node-id",
  TOKEN_FILE,
  "serf/local.keyring",
  "serf/remote.keyring",
  "serf/local.snapshot",
  "serf/remote.snapshot",
];
/** Holds the hashes of Consul's state at the last import. It is empty after an export. */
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

interface ImportOptions extends TransferOptions {
  /** Converts Consul's file of agent tokens. */
  readonly importTokenFile: (content: Buffer) => Buffer;
}

/**
 * Imports what has changed in Consul's state since the last import. The first import, and the first
 * after an export, replace the agent's whole state. Rejects with code `config` or `disk`.
 */
export async function importConsulDirectory(options: ImportOptions): Promise<void> {
  const { platform, directory, consulDirectory, importTokenFile } = options;
  const { files } = platform;
  const logger = platform.log.logger.named("migration");
  await using _lock = await openDataDirectory(options);
  const pending = await readPendingImport(options);
  if (pending === undefined) return;
  const { source, hashes, importedHash } = pending;
  const found = decodeRegistrations(source, Math.floor(platform.clock.wall()));
  for (const file of found.damaged) logger.warn("Ignoring a damaged file of Consul", { file });
  const common = new Map([...source].filter(([path]) => COMMON_FILES.includes(path)));
  const tokens = common.get(TOKEN_FILE);
  if (tokens !== undefined) common.set(TOKEN_FILE, importTokenFile(tokens));
  if (!importedHash) await replaceFiles(files, directory, common);
  const store = new RegistrationFileStore({ directory, files, logger });
  // The store deletes only files that it has read.
  if (importedHash) await Promise.all([store.services(), store.checks(), store.reports()]);
  const reports = new Map(found.reports.map((report) => [report.checkId, report]));
  const importItem = async (item: string): Promise<void> => {
    const [kind, encodedId = ""] = item.split("/");
    const id = decodeURIComponent(encodedId);
    const [service, check] = [found.services.get(id), found.checks.get(id)];
    const [report, content] = [reports.get(id), common.get(id)];
    if (kind === "service")
      await (service ? store.saveService(id, service) : store.deleteService(id));
    if (kind === "check") await (check ? store.saveCheck(id, check) : store.deleteCheck(id));
    if (kind === "report" && report) await store.saveReport(report);
    if (kind === "file" && content && importedHash)
      await writeFile(files, directory, [id, content]);
  };
  const changed = findChangedItems(new Set(importedHash?.split("\n")), new Set(hashes));
  await mapConcurrently(changed, WRITE_CONCURRENCY, importItem);
  await writeFile(files, directory, [IMPORT_HASH_FILE, Buffer.from(hashes.join("\n"))]);
  logger.info("Imported Consul's data directory", { path: consulDirectory, files: source.size });
}

/** Rejects if an import would fail. It imports nothing, so Consul may still be running. */
export async function rehearseImport(options: TransferOptions): Promise<void> {
  const { platform, directory } = options;
  await platform.files.makeDirectory(directory);
  await using _lock = await platform.files.lock(directory);
  await readPendingImport(options);
}

interface PendingImport {
  readonly source: AgentFiles;
  readonly hashes: readonly string[];
  readonly importedHash: string | undefined;
}

/** Reads and validates Consul's state. Returns `undefined` if there is nothing to import. */
async function readPendingImport(options: TransferOptions): Promise<PendingImport | undefined> {
  const { platform, directory, consulDirectory } = options;
  const { files } = platform;
  const importedHash = (await files.read(join(directory, IMPORT_HASH_FILE)))?.toString();
  // The operator may delete Consul's directory after the migration.
  if (importedHash !== undefined && (await files.list(consulDirectory)).length === 0)
    return undefined;
  const source = await readConsulFiles(files, consulDirectory);
  // The first line keeps the file from being empty, which would mean that an export has run.
  const hashes = ["imported", ...hashItems(source)];
  if (hashes.join("\n") === importedHash) return undefined;
  await checkSameNode(options);
  return { source, hashes, importedHash };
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
    return new Map([...common, ...(await encodeRegistrations(store, log.logger))]);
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

/**
 * Returns a line `kind/id hash` for each item of Consul's state. Ignores the lists of gossip
 * members, which even a failed start of Consul can change.
 */
function hashItems(contents: AgentFiles): readonly string[] {
  const { services, checks, reports } = decodeRegistrations(contents, 0);
  const items = {
    service: [...services],
    check: [...checks],
    report: reports.map((report) => [report.checkId, report] as const),
    file: [...contents].filter(
      ([path]) => COMMON_FILES.includes(path) && !path.endsWith(".snapshot"),
    ),
  };
  return Object.entries(items).flatMap(([kind, entries]) =>
    entries.map(([id, value]) => {
      const hash = createHash("sha256").update(serializeItem(value)).digest("hex");
      return `${kind}/${encodeURIComponent(id)} ${hash}`;
    }),
  );
}

function serializeItem(item: unknown): string {
  return JSON.stringify(item, (_, value) => (typeof value === "bigint" ? String(value) : value));
}

/** Returns `kind/id` for each item that was added, changed or removed. */
function findChangedItems(before: ReadonlySet<string>, after: ReadonlySet<string>): string[] {
  const lines = [...before, ...after].filter((line) => !before.has(line) || !after.has(line));
  return [...new Set(lines.map((line) => line.replace(/ .*/, "")))];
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
