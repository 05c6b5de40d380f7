import { join } from "node:path";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { CorruptError } from "../errors.ts";
import { findRecordsAfter, scanLogFile } from "./log-file.ts";
import { type LevelDbManifest, readManifest } from "./manifest.ts";
import { verifySstable } from "./table-file.ts";

/** A write-ahead log whose last record is incomplete. */
interface TornWalInfo {
  readonly path: string;
  readonly brokenAt: number;
  readonly sizeBytes: number;
}

export interface LevelDbStatus {
  /** Whether the database has never been written. */
  readonly isNew: boolean;
  readonly torn: TornWalInfo | undefined;
  /**
   * The manifest's path, set only if the manifest ends with an incomplete record. LevelDB decides
   * whether such a manifest can be opened.
   */
  readonly tornManifest: string | undefined;
}

/**
 * Maximum plausible gap between the sequence numbers of consecutive batches. Each operation uses
 * one sequence number, and real batches have far fewer operations than this.
 */
const MAX_SEQUENCE_STEP = 1 << 24;

/**
 * Checks LevelDB's files read-only before they are opened, because LevelDB silently skips damaged
 * write-ahead log records and then deletes the log. Rejects with code `corrupt` for any damage
 * except a torn tail in the newest log.
 */
export async function inspectLevelDb(files: FileSystem, directory: string): Promise<LevelDbStatus> {
  const names = await files.list(directory);
  const current = await files.read(join(directory, "CURRENT"));
  if (current === undefined) {
    const table = names.find((name) => /\.(ldb|sst|log)$/.test(name));
    if (table !== undefined)
      throw new CorruptError(
        join(directory, "CURRENT"),
        `it is missing, although "${table}" exists`,
      );
    return { isNew: true, torn: undefined, tornManifest: undefined };
  }
  const manifestPath = join(directory, manifestName(directory, current));
  const manifest = await inspectManifest(files, manifestPath);
  for (const [number, sizeBytes] of manifest.tables)
    await checkTableSize(files, directory, { number, sizeBytes });
  const torn = await inspectLogs(files, directory, { names, logNumber: manifest.logNumber });
  return { isNew: false, torn, tornManifest: manifest.isIntact ? undefined : manifestPath };
}

/**
 * Returns the first damaged table and its problem, if any. Reads every table in full, so use it
 * only to diagnose known corruption.
 */
export async function findDamagedTable(
  files: FileSystem,
  directory: string,
): Promise<{ readonly path: string; readonly error: string } | undefined> {
  for (const name of await files.list(directory)) {
    if (!/\.(ldb|sst)$/.test(name)) continue;
    const path = join(directory, name);
    const content = await files.read(path);
    const error = content === undefined ? undefined : verifySstable(content);
    if (error !== undefined) return { path, error };
  }
  return undefined;
}

/**
 * Returns the paths of the tables that the manifest does not list, such as the output of an
 * unfinished compaction. Returns none if the manifest is torn, because it may then be incomplete.
 */
export async function listOrphanedTables(files: FileSystem, directory: string): Promise<string[]> {
  const current = await files.read(join(directory, "CURRENT"));
  if (current === undefined) return [];
  const manifest = await inspectManifest(files, join(directory, manifestName(directory, current)));
  if (!manifest.isIntact) return [];
  return (await files.list(directory))
    .filter((name) => /^\d+\.ldb$/.test(name) && !manifest.tables.has(Number.parseInt(name, 10)))
    .map((name) => join(directory, name));
}

function manifestName(directory: string, current: Buffer): string {
  const name = current.toString("latin1").trimEnd();
  if (!/^MANIFEST-\d+$/.test(name))
    throw new CorruptError(join(directory, "CURRENT"), "it does not name a manifest");
  return name;
}

async function inspectManifest(
  files: FileSystem,
  path: string,
): Promise<LevelDbManifest & { readonly isIntact: boolean }> {
  const content = await files.read(path);
  if (content === undefined) throw new CorruptError(path, "it is missing");
  const scan = scanLogFile(content);
  if (scan.brokenAt !== undefined && !findRecordsAfter(content, scan.brokenAt).next().done) {
    throw new CorruptError(path, `the record at byte ${scan.brokenAt} fails its checksum`);
  }
  if (scan.records.length === 0) throw new CorruptError(path, "it holds no whole record");
  try {
    return { ...readManifest(scan.records), isIntact: scan.brokenAt === undefined };
  } catch (error) {
    throw new CorruptError(path, getErrorMessage(error), { cause: error });
  }
}

async function checkTableSize(
  files: FileSystem,
  directory: string,
  table: { readonly number: number; readonly sizeBytes: number },
): Promise<void> {
  const path = join(directory, `${String(table.number).padStart(6, "0")}.ldb`);
  const sizeBytes = await files.size(path);
  if (sizeBytes === table.sizeBytes) return;
  throw new CorruptError(
    path,
    sizeBytes === undefined
      ? "it is missing"
      : `it has ${sizeBytes} bytes in place of ${table.sizeBytes}`,
  );
}

async function inspectLogs(
  files: FileSystem,
  directory: string,
  from: { readonly names: readonly string[]; readonly logNumber: number },
): Promise<TornWalInfo | undefined> {
  const numbers = from.names.flatMap((name) => /^(\d+)\.log$/.exec(name)?.[1] ?? []).map(Number);
  const live = numbers.filter((number) => number >= from.logNumber).sort((a, b) => a - b);
  if (from.logNumber > 0 && !live.includes(from.logNumber))
    throw new CorruptError(logPath(directory, from.logNumber), "it is missing");
  let torn: TornWalInfo | undefined;
  let sequence = 0;
  for (const number of live) {
    const path = logPath(directory, number);
    const content = (await files.read(path)) ?? Buffer.alloc(0);
    // LevelDB creates its next log before it retires a torn one, and may crash in between.
    if (content.length === 0) continue;
    if (torn !== undefined)
      throw new CorruptError(
        torn.path,
        `the record at byte ${torn.brokenAt} is damaged, and later ones are in "${path}"`,
      );
    const scan = scanLogFile(content);
    for (const record of scan.records) sequence = Math.max(sequence, getLastSequence(record));
    if (scan.brokenAt === undefined) continue;
    rejectMidLogCorruption(path, content, { brokenAt: scan.brokenAt, sequence });
    torn = { path, brokenAt: scan.brokenAt, sizeBytes: content.length };
  }
  return torn;
}

/**
 * Throws if another batch follows the damaged record. Each batch is written only after the previous
 * batch is synced, so damage before the last batch cannot be a torn write.
 */
function rejectMidLogCorruption(
  path: string,
  content: Buffer,
  broken: { readonly brokenAt: number; readonly sequence: number },
): void {
  for (const start of findRecordsAfter(content, broken.brokenAt)) {
    const first = start.length >= 12 ? Number(start.readBigUInt64LE(0)) : 0;
    const isLater =
      first > broken.sequence &&
      (broken.sequence === 0 || first < broken.sequence + MAX_SEQUENCE_STEP);
    if (isLater)
      throw new CorruptError(
        path,
        `the record at byte ${broken.brokenAt} is damaged, and later ones follow it`,
      );
  }
}

/**
 * Returns the sequence number of a batch's last operation. A batch starts with its first sequence
 * number (u64) and its operation count (u32).
 */
function getLastSequence(record: Buffer): number {
  return record.length < 12 ? 0 : Number(record.readBigUInt64LE(0)) + record.readUInt32LE(8) - 1;
}

function logPath(directory: string, number: number): string {
  return join(directory, `${String(number).padStart(6, "0")}.log`);
}
