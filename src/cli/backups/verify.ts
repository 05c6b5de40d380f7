import type { Client } from "../../api/client/index.ts";
import { type MasterKey, readMasterKeys } from "../../cluster/storage/index.ts";
import {
  type BackupObject,
  type Destination,
  listBackups,
  openDestination,
  selectByIndex,
  waitForBackupIndex,
} from "../../daemon/backup/index.ts";
import { buildFromBackups } from "../../daemon/recovery/index.ts";
import { formatGoJsonTime, LocalFileSystem, realClock } from "../../lib/platform/index.ts";
import { BadRequestError, ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import { runAllSteps } from "../../lib/util/steps.ts";
import type { VerificationReport } from "../../model/index.ts";
import { combineHashes, hashTables } from "../../server/index.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { runWithClient } from "../command-helpers.ts";
import { KEY_FILE_FLAG } from "../consul/snapshot-file.ts";
import { escapeControlCharacters } from "../escape.ts";
import type { FlagSet } from "../flags.ts";

/** Each attempt has the servers hash their state, and reads the whole backup. */
const MAX_ATTEMPTS = 5;

interface RebuildOptions {
  readonly client: Client;
  readonly destinations: readonly Destination[];
  readonly masters: readonly MasterKey[];
  readonly expectsLogs: boolean;
}

interface Rebuild {
  readonly report: VerificationReport;
  readonly built: Awaited<ReturnType<typeof buildFromBackups>>;
}

interface AgentBackupSettings {
  readonly location: string;
  readonly isContinuous: boolean;
}

export const backupVerifyCommand: Command = {
  usage: "backup verify [options] [LOCATION...]",
  writes: false,
  help: "Rebuilds the store from its backup in memory, and compares its hash with the servers' at the same index.\nLOCATION is a directory or s3://BUCKET/PREFIX, and defaults to the agent's backup.directory.\nWithout backup.continuous, it only loads the newest snapshot.\nExits with 1 if the store cannot be rebuilt, and with 2 if the hashes differ or a snapshot is damaged.",
  api: CLIENT_FLAGS,
  flags: [KEY_FILE_FLAG],
  run: runWithClient("Error verifying the backup", verifyBackup),
};

async function verifyBackup(client: Client, flags: FlagSet, terminal: Terminal): Promise<number> {
  const print = (line: string): void => terminal.print(escapeControlCharacters(line));
  const platform = { files: new LocalFileSystem(), clock: realClock };
  const settings = (await client.json(
    "GET",
    "/v1/backup/directory",
  )) as unknown as AgentBackupSettings;
  const locations = flags.rest.length > 0 ? flags.rest : [settings.location];
  if (locations.includes(""))
    throw new BadRequestError("specify the backup's location, or an agent with backup.directory");
  const destinations = await Promise.all(
    locations.map((location) => openDestination(location, { platform, env: terminal.env })),
  );
  const keyFile = flags.string("key-file");
  const masters = keyFile === "" ? [] : await readMasterKeys(platform.files, keyFile);

  const expectsLogs = settings.isContinuous || settings.location === "";
  const { report, built } = await rebuildWithRetries({
    client,
    destinations,
    masters,
    expectsLogs,
  });
  const { Epoch: epoch, Index: index, Servers } = report;
  const { state, warnings, basePath, timeMs } = built;
  for (const warning of warnings) print(warning);
  print(`Rebuilt ${state.tables.kv.rows.size} keys, starting from ${basePath}`);
  if (!expectsLogs) {
    print(
      `The backup ends at ${formatGoJsonTime(timeMs)}. It was not compared with the cluster, which needs backup.continuous`,
    );
    return warnings.length === 0 ? 0 : 2;
  }

  const hash = combineHashes(runAllSteps(hashTables(state.tables)));
  const answered = Servers.filter(({ Hash }) => Hash !== "");
  if (answered.length === 0) throw new KvorumError("unavailable", "no server returned its hash");
  const differing = answered.filter(({ Hash }) => Hash !== hash);
  for (const { Name, Hash } of differing) print(`Server ${Name} has hash ${Hash}`);
  const verdict = differing.length === 0 ? "matches" : "differs from";
  print(`The backup ${verdict} the cluster at index ${index} of epoch ${epoch}, with hash ${hash}`);
  return differing.length === 0 && warnings.length === 0 ? 0 : 2;
}

/** Repeats a failed attempt if the leader has meanwhile replaced the snapshot that it needed. */
async function rebuildWithRetries(options: RebuildOptions): Promise<Rebuild> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    // The attempt itself reports a destination that it cannot list.
    const before = (await listAll(options).catch(ignoreOperationalError)) ?? [];
    const answer = await options.client.json("PUT", "/v1/operator/kvorum/verify");
    const report = answer as unknown as VerificationReport;
    const rebuilding = rebuild(options, report);
    const result = await rebuilding.catch(ignoreOperationalError);
    if (result?.built.warnings.length === 0) return result;
    const base = selectSnapshotPaths(before, report.Epoch).at(-1);
    const after = selectSnapshotPaths(await listAll(options), report.Epoch);
    const isReplaced = after.length > 0 && (base === undefined || !after.includes(base));
    if (!isReplaced) return rebuilding;
  }
  throw new KvorumError(
    "conflict",
    "its snapshots expire faster than they can be checked. Raise backup.retain or backup.interval",
  );
}

async function listAll({ destinations }: RebuildOptions): Promise<BackupObject[]> {
  return (await Promise.all(destinations.map(listBackups))).flat();
}

/** Returns the paths of an epoch's snapshots, oldest first. */
function selectSnapshotPaths(backups: readonly BackupObject[], epoch: string): string[] {
  const own = backups.filter((backup) => backup.epoch === epoch);
  return selectByIndex(own, "snap").map(({ path }) => path);
}

async function rebuild(
  { destinations, masters, expectsLogs }: RebuildOptions,
  report: VerificationReport,
): Promise<Rebuild> {
  const { Epoch: epoch, Index: index } = report;
  if (expectsLogs && !(await waitForBackupIndex(realClock, destinations, { epoch, index })))
    throw new KvorumError(
      "timeout",
      `it has not reached index ${index} of epoch ${epoch}. Name the leader's backup.directory, and check \`kvorum status\``,
    );
  const at = expectsLogs ? { index } : {};
  return { report, built: await buildFromBackups({ destinations, masters, epoch, at }) };
}
