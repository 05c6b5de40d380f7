import type { Client } from "../../api/client/index.ts";
import { readMasterKeys } from "../../cluster/storage/index.ts";
import { openDestination, waitForBackupIndex } from "../../daemon/backup/index.ts";
import { buildFromBackups } from "../../daemon/recovery/index.ts";
import { formatGoJsonTime, LocalFileSystem, realClock } from "../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import { runAllSteps } from "../../lib/util/steps.ts";
import type { VerificationReport } from "../../model/index.ts";
import { combineHashes, hashTables } from "../../server/index.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { runWithClient } from "../command-helpers.ts";
import { KEY_FILE_FLAG } from "../consul/snapshot-file.ts";
import { escapeControlCharacters } from "../escape.ts";
import type { FlagSet } from "../flags.ts";

interface AgentBackupSettings {
  readonly location: string;
  readonly isContinuous: boolean;
}

export const backupVerifyCommand: Command = {
  usage: "backup verify [options] [LOCATION...]",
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

  const report = await client.json("PUT", "/v1/operator/kvorum/verify");
  const { Epoch: epoch, Index: index, Servers } = report as unknown as VerificationReport;
  const expectsLogs = settings.isContinuous || settings.location === "";
  if (expectsLogs && !(await waitForBackupIndex(realClock, destinations, { epoch, index })))
    throw new KvorumError(
      "timeout",
      `it has not reached index ${index} of epoch ${epoch}. Name the leader's backup.directory, and check \`kvorum status\``,
    );
  const at = expectsLogs ? { index } : {};
  const { state, warnings, basePath, timeMs } = await buildFromBackups({
    destinations,
    masters,
    epoch,
    at,
  });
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
