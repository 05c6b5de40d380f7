// Describes a survey and a plan to the operator.
import { isEpochSupersededBy } from "../../cluster/raft/index.ts";
import { formatGoJsonTime } from "../../lib/platform/index.ts";
import { ignoreOperationalError } from "../../lib/util/errors.ts";
import type { Findings } from "./base.ts";
import {
  groupHistories,
  type History,
  judgeSource,
  listContenders,
  listPossiblyLive,
  listUnseenMajority,
} from "./histories.ts";
import type { InstallPlan, Plan, PlanOptions } from "./plan.ts";
import { HOLD_NOTICE, needsUpgradeHold } from "./precautions.ts";
import type { Source, Survey, UnseenSource } from "./sources/source.ts";
import { traceHistory } from "./trace.ts";

const EARLY_STOP_NOTICE =
  "The stop time is before the first dated write, so the store may be empty afterward. Check its date and time zone.";

/** A line of text, or the rows of a table. */
export type ReportItem = string | readonly (readonly string[])[];

export interface RecoveryRequest
  extends Omit<PlanOptions, "onProgress" | "isExport" | "isBackupGrowing"> {
  /** Additional data directories, backups and snapshot files. */
  readonly from: readonly string[];
  readonly isConfirmed: boolean;
  /** Whether going back in time applies to the ACLs too. */
  readonly restoresAcls?: boolean | undefined;
}

export interface Reporter {
  print(...items: readonly ReportItem[]): void;
  readonly onProgress: (text: string) => Promise<void>;
}

/** `unconfirmed`: the plan needs `-yes`. `refused`: it needs another flag or more data. */
export type Outcome = "done" | "unneeded" | "unconfirmed" | "refused";

/** Returns why a plan is not carried out, or `undefined` if it is. */
export function findReasonToStop(plan: Plan, request: RecoveryRequest): Outcome | undefined {
  if (plan.kind === "choose" || plan.kind === "no-data") return "refused";
  if (plan.kind === "wait" || (plan.kind === "continue" && plan.released.length === 0))
    return "unneeded";
  const needsForce =
    plan.kind === "install" && (plan.obstacles.length > 0 || plan.leaderEvidence !== undefined);
  if (needsForce && !request.isForced) return "refused";
  return request.isConfirmed ? undefined : "unconfirmed";
}

export async function printPlan(
  reporter: Reporter,
  survey: Survey,
  plan: Plan,
  request: RecoveryRequest,
  notes: readonly string[] = [],
): Promise<void> {
  const rows = survey.sources.map((source) => describeSource(source, plan));
  const unseen = listUnseen(survey, plan).map(({ name, reason }) => `${name}: ${reason}`);
  reporter.print(
    [["Source", "Epoch", "Last entry", "Last write", "State"], ...rows],
    ...formatSection("Not examined", unseen),
    "",
    ...(await describePlan(survey, plan, reporter)),
    ...notes,
  );
  const outcome = findReasonToStop(plan, request);
  if (outcome === "unconfirmed")
    reporter.print(
      "",
      "Nothing was changed. Run the command again with -yes to carry out this plan.",
    );
  if (outcome !== "refused" || plan.kind !== "install") return;
  if (plan.leaderEvidence !== undefined)
    reporter.print(
      "",
      `Nothing was changed, because the cluster has a leader: ${plan.leaderEvidence}.`,
      "Repair this server's connection to the others. To replace that cluster and lose its later writes, add -force.",
    );
  else
    reporter.print(
      "",
      ...formatSection("Nothing was changed, because", plan.obstacles),
      "Make that data available, and run the command again. If it is lost for good, add -force.",
    );
}

function describeSource(source: Source, plan: Plan): string[] {
  const { name, epoch, end, lastWriteMs, condition, damage } = source;
  if (end.index === 0 && damage.length === 0) return [name, "-", "-", "-", "empty"];
  // The files of a server that is writing can end with an incomplete record.
  const isInUse = condition !== undefined && condition !== "unused";
  const notes = [isInUse ? condition : damage.length > 0 ? "damaged" : "readable"];
  if (condition === "unused") notes.push("not in use");
  if ("history" in plan && !plan.history.sources.includes(source))
    notes.push(
      judgeSource(plan.history.configuration, source) === "contained"
        ? "older"
        : "has other writes",
    );
  return [
    name,
    epoch === "" ? "none" : (epoch ?? "unknown"),
    String(end.index),
    formatTime(lastWriteMs),
    notes.join(", "),
  ];
}

/** Adds the voters that the survey has not heard of. */
function listUnseen({ sources, unseen }: Survey, plan: Plan): UnseenSource[] {
  const histories = plan.kind === "choose" ? plan.choices : "history" in plan ? [plan.history] : [];
  const absent = histories
    .flatMap(({ configuration }) => configuration.servers)
    .filter(
      ({ id, name }) =>
        !sources.some((source) => source.log?.nodeId === id || source.name === name),
    )
    .map(({ id, name }) => name || id)
    .filter((name) => !unseen.some((other) => other.name === name));
  const reason = "it is not running, or cannot be reached";
  return [
    ...unseen,
    ...[...new Set(absent)].map((name) => ({ name, reason, isWithinReach: false })),
  ].sort((a, b) => (a.name < b.name ? -1 : 1));
}

async function describePlan(survey: Survey, plan: Plan, reporter: Reporter): Promise<string[]> {
  switch (plan.kind) {
    case "no-data":
      return [
        "No source has any data. Start the other servers, or name a backup, a data directory or a snapshot with -from.",
      ];
    case "wait":
      return [
        "Waiting is enough: a majority of the voters is intact, and can elect a leader.",
        "If none is elected, run `kvorum status`, and check the disks and the network. To recover anyway, add -force.",
      ];
    case "choose":
      return [
        "Nothing was changed, because each of these may have writes that the others lack. Choose one:",
        ...(await describeChoices(plan.choices, reporter)),
        ...plan.choices.flatMap(describeServers),
        "The files of the others are kept, and -out can save them as a snapshot.",
      ];
    case "continue":
      if (plan.released.length > 0)
        return [
          `Plan: keep the running cluster of ${plan.leader.name}, and let the other servers join it.`,
          ...describeReleased(plan.released),
        ];
      return [
        `No recovery is needed: ${plan.leader.name} leads the cluster, and refills the servers that need it.`,
        ...describeLeftOut(survey, plan.history),
        ...(await describeAlternatives(survey, plan.history, reporter)),
      ];
    case "install":
      return describeInstall(survey, plan);
  }
}

/** Describes each history with its number of keys, which takes a build of its state. */
export async function describeChoices(
  choices: readonly History[],
  { onProgress }: Partial<Reporter>,
  getFlag = formatKeepFlag,
): Promise<string[]> {
  const lines: string[] = [];
  for (const history of choices) {
    const { sources } = history;
    const keys = await traceHistory(sources, { at: {}, skipsGaps: true, onProgress })
      .then(async (trace) => `${(await trace.build()).tables.kv.rows.size} keys`)
      .catch(ignoreOperationalError);
    const lastWrite = formatTime(Math.max(...sources.map(({ lastWriteMs }) => lastWriteMs)));
    const isLive = sources.some(({ condition }) => condition === "leader");
    lines.push(
      `    ${getFlag(history)} (${keys ?? "unreadable"}, last write at ${lastWrite}${isLive ? ", running" : ""})`,
    );
  }
  return lines;
}

/** Says which servers a history had, which tells a cluster from a copy of it. */
function describeServers(history: History): string[] {
  const names = history.configuration.servers.map(({ name, address }) => `${name} (${address})`);
  return names.length === 0
    ? []
    : [`${findKeepName(history)} is from the cluster of ${names.sort().join(", ")}.`];
}

function formatKeepFlag(history: History): string {
  return `-keep=${findKeepName(history)}`;
}

/** Names a history by its leader, or else by its source with the latest write. */
function findKeepName({ sources }: History): string | undefined {
  const [latest] = sources.toSorted((a, b) => b.lastWriteMs - a.lastWriteMs);
  return (sources.find(({ condition }) => condition === "leader") ?? latest)?.name;
}

/** Points to the earlier histories of this cluster whose writes it does not all have. */
function describeLeftOut({ sources }: Survey, history: History): string[] {
  const leftOut = sources.filter(
    (source) =>
      !history.sources.includes(source) &&
      !isOfOtherCluster(source, history) &&
      judgeSource(history.configuration, source) !== "contained",
  );
  return formatSection(
    "The cluster lacks writes of these sources. Save one with -out=FILE, or return to it with -yes",
    groupHistories(leftOut).map(formatKeepFlag),
  );
}

function isOfOtherCluster({ epoch = "" }: Source, history: History): boolean {
  return epoch !== history.epoch && !isEpochSupersededBy(epoch, history.configuration);
}

function describeInstall(survey: Survey, plan: InstallPlan): string[] {
  const { trace, history, released } = plan;
  const findings = formatFindings(trace);
  const isComplete = trace.missing.length + trace.uncertain.length + released.length === 0;
  const absent = listUnseen(survey, plan).filter(({ name }) =>
    history.configuration.servers.some((server) => server.name === name),
  );
  const names = absent.map(({ name }) => name).join(" or ");
  const unseen = listPossiblyLive(survey, history).flatMap((each) =>
    listUnseenMajority(survey, each),
  );
  // A server with a new disk has the name of the voter that it replaces.
  const describe = (name: string): string =>
    survey.sources.some((source) => source.name === name) ? `the previous ${name}` : name;
  const majority = [...new Set(unseen)].sort().map(describe).join(", ");
  const caution = [
    `First check the network, and make sure that these servers are off: ${majority}.`,
    "They could still be serving clients. A recovery would stop them, and leave out their writes.",
    "",
  ];
  return [
    ...(majority === "" ? [] : caution),
    `Plan: continue on this server from entry ${trace.index}, written at ${formatTime(trace.timeMs)}.`,
    ...findings,
    ...(trace.hasPassedPoint ? ["All later writes are undone."] : []),
    ...(trace.hasPassedPoint && trace.timeMs === 0 ? [EARLY_STOP_NOTICE] : []),
    ...describeReleased(released),
    ...(needsUpgradeHold(survey.sources[0]) ? [HOLD_NOTICE] : []),
    ...(isComplete && !trace.hasPassedPoint ? ["No acknowledged write is missing."] : []),
    ...(absent.length > 0 && !isComplete
      ? [`If ${names} can come back, start it first. Waiting may then be enough.`]
      : []),
  ];
}

/** Offers the latest history of each other cluster, such as the one that new machines replace. */
async function describeAlternatives(
  { sources }: Survey,
  history: History,
  reporter: Reporter,
): Promise<string[]> {
  const others = sources.filter(
    (source) => source.kind !== "server" && isOfOtherCluster(source, history),
  );
  const choices = await describeChoices(listContenders(groupHistories(others)), reporter);
  return choices.length === 0
    ? []
    : ["To replace this data with that of another cluster, add:", ...choices];
}

function describeReleased(released: readonly Source[]): string[] {
  const lines = released.map(
    ({ name, lastWriteMs }) => `${name}, with its last write at ${formatTime(lastWriteMs)}`,
  );
  return formatSection(
    "These may have writes that the cluster will lack. Their files are kept in raft/damaged",
    lines,
  );
}

export function formatFindings({ damage, missing, uncertain }: Findings): string[] {
  return [
    ...formatSection("Damaged", damage),
    ...formatSection("Missing", missing),
    ...formatSection("Uncertain", uncertain),
  ];
}

function formatSection(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`${title}:`, ...lines.map((line) => `    ${line}`)];
}

export function formatTime(timeMs: number): string {
  return timeMs === 0 ? "an unknown time" : formatGoJsonTime(timeMs);
}
