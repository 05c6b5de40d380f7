// The forms of a recovery that use only one server's files: `raft recover` and `peers.json`.
import { readPeersFile, toRaftConfiguration } from "../../cluster/storage/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { judgeSource, toHistory } from "./histories.ts";
import { type InstallTarget, installEpoch } from "./install.ts";
import { type InstallPlan, planInstall, planRecovery } from "./plan.ts";
import { HOLD_NOTICE, needsUpgradeHold } from "./precautions.ts";
import { formatTime } from "./report.ts";
import { examineDirectory } from "./sources/directory.ts";
import type { Source, Survey } from "./sources/source.ts";
import { traceHistory } from "./trace.ts";

/** Plans a recovery from a server's files. Rejects if they are incomplete or empty. */
export async function planFromOwnFiles(survey: Survey): Promise<InstallPlan> {
  const [own] = survey.sources;
  // After an interrupted recovery, the data is in the files that were set aside.
  const keep = own !== undefined && own.end.index > 0 ? own.name : "";
  const plan = await planRecovery(survey, { keep, isForced: true });
  if (plan.kind === "no-data")
    throw new KvorumError("conflict", "Cannot recover: this server has no log and no snapshot");
  if (plan.kind === "install" && !plan.trace.hasGaps && plan.trace.missing.length === 0)
    return plan;
  throw new KvorumError(
    "corrupt",
    "Cannot recover: this server's files are damaged or incomplete. Run `kvorum recover` instead, which also examines the other copies",
  );
}

/** Plans a recovery from a snapshot file alone. Unless forced, rejects if the server has more. */
export async function planFromSnapshot(
  survey: Survey,
  snapshot: Source,
  isForced: boolean,
): Promise<InstallPlan> {
  const trace = await traceHistory([snapshot], { at: {}, skipsGaps: false });
  const plan = planInstall(survey, toHistory([snapshot]), trace);
  const [own] = survey.sources;
  if (own === undefined || isForced || judgeSource(plan, own) === "contained") return plan;
  if ((own.epoch ?? snapshot.epoch) === snapshot.epoch && own.end.index <= snapshot.end.index)
    return plan;
  throw new KvorumError(
    "conflict",
    `"${snapshot.name}" ends at ${formatTime(snapshot.lastWriteMs)}, and lacks writes that this server has, the last from ${formatTime(own.lastWriteMs)}. ` +
      "Run `kvorum recover`, which uses the most complete data, or add -force to give up those writes",
  );
}

/** Applies `peers.json`, if it exists, before the server opens its storage. */
export async function recoverFromPeersFile(
  target: Pick<InstallTarget, "platform" | "directory" | "encryption">,
): Promise<void> {
  const { platform, directory, encryption } = target;
  const { rawFiles: files, masterKeys: masters } = encryption;
  const file = await readPeersFile(files, directory);
  const survey = await examineDirectory({ files, masters }, directory, {
    name: directory,
    kind: "server",
  });
  const [own] = survey.sources;
  if (file === undefined || own === undefined) return;
  const plan = await planFromOwnFiles(survey);
  const { servers } = toRaftConfiguration(file, plan.trace.configuration);
  platform.log.logger.warn(
    "Recovering from peers.json: writes that only the removed servers had are lost",
    { servers: servers.length, lastWrite: formatTime(plan.trace.timeMs) },
  );
  const print = (line: unknown): void => platform.log.logger.warn(String(line));
  if (needsUpgradeHold(own)) print(HOLD_NOTICE);
  await installEpoch(plan, { ...target, own, servers, print });
}
