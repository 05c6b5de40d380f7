// Decides what a recovery does with the sources that it has examined. It changes nothing.
import {
  extendLineage,
  isEpochReplacedBy,
  isSameCluster,
  type Lineage,
  LOG_START,
  type ReleasedLog,
} from "../../cluster/raft/index.ts";
import { BadRequestError, ignoreNotFound, KvorumError } from "../../lib/util/errors.ts";
import { ForkError } from "./fork-error.ts";
import {
  groupHistories,
  type History,
  isPrimary,
  isSettledBy,
  judgeSource,
  listContenders,
  listPossiblyLive,
  toHistory,
} from "./histories.ts";
import type { Source, Survey } from "./sources/source.ts";
import { NO_EXTENT, type Trace, type TraceOptions, traceHistory } from "./trace.ts";

export interface PlanOptions extends Pick<TraceOptions, "onProgress"> {
  /** The name of a source whose history the operator has chosen, or empty. */
  readonly keep: string;
  /** The Unix time of the last write to include, in milliseconds. */
  readonly atMs?: number | undefined;
  /** Whether to start a new epoch although the cluster could continue, or data is not examined. */
  readonly isForced: boolean;
  /** Whether the result is only saved to a file. */
  readonly isExport?: boolean;
  readonly isBackupGrowing?: (sources: readonly Source[]) => Promise<boolean>;
}

export interface InstallPlan {
  readonly kind: "install";
  readonly history: History;
  readonly trace: Trace;
  readonly lineage: Lineage;
  /** The newest known epoch of the cluster. */
  readonly replaces: string;
  /** The servers that have readable entries which the new epoch lacks. */
  readonly released: readonly Source[];
  /** Why the plan needs `-force`. */
  readonly obstacles: readonly string[];
  /** Shows a leader that the recovery cannot pause. The plan then needs `-force` too. */
  readonly leaderEvidence?: string | undefined;
}

export type Plan =
  | InstallPlan
  /** The cluster has a leader. It takes over the `released` servers, if there are any. */
  | {
      readonly kind: "continue";
      readonly history: History;
      readonly leader: Source;
      readonly released: readonly Source[];
    }
  /** A majority of the voters is intact, and can elect a leader. */
  | { readonly kind: "wait"; readonly history: History }
  | { readonly kind: "choose"; readonly choices: readonly History[] }
  | { readonly kind: "no-data" };

/** Rejects with code `bad-request` if `keep` names no source, or as `traceHistory` does. */
export async function planRecovery(survey: Survey, options: PlanOptions): Promise<Plan> {
  const plan = await choosePlan(survey, options);
  if (plan.kind !== "install" || options.isForced) return plan;
  return { ...plan, leaderEvidence: await findLeaderEvidence(survey, plan.history, options) };
}

async function findLeaderEvidence(
  survey: Survey,
  history: History,
  options: PlanOptions,
): Promise<string | undefined> {
  const servers = survey.sources.filter(({ kind }) => kind === "server");
  const follower = servers.find(
    ({ leaderId }) => leaderId && !servers.some(({ log }) => log?.nodeId === leaderId),
  );
  if (follower !== undefined) return `${follower.name} is receiving messages from it`;
  const watched = listPossiblyLive(survey, history).flatMap(({ sources }) => sources);
  const isGrowing = watched.length > 0 && (await options.isBackupGrowing?.(watched));
  return isGrowing ? "it is still writing to the backup" : undefined;
}

async function choosePlan(survey: Survey, options: PlanOptions): Promise<Plan> {
  const histories = groupHistories(survey.sources);
  const kept = findKeptSource(histories, options.keep);
  const choices =
    kept === undefined ? listContenders(histories) : selectKeptHistory(histories, kept, options);
  const [history, ...rivals] = choices;
  if (history === undefined) return { kind: "no-data" };
  if (rivals.some(({ sources }) => sources.some(isPrimary))) return { kind: "choose", choices };
  const hasMismatch = history.sources.some(({ condition }) => condition === "mismatch");
  if (hasMismatch && kept === undefined) {
    const servers = history.sources.filter(({ kind }) => kind === "server");
    return { kind: "choose", choices: servers.map((source) => toHistory([source])) };
  }
  const isCurrent = findNewestEpoch(survey, history) === history.epoch;
  if (isCurrent && !hasMismatch && !options.isForced && options.atMs === undefined) {
    const plan = planWithoutNewEpoch(survey, history);
    if (plan !== undefined) return plan;
  }
  // An archive competes only once the data is about to be replaced.
  if (rivals.length > 0) return { kind: "choose", choices };
  if (!hasMismatch) return planFromHistory(survey, history, options);
  // The replicas differ although the logs agree, so only the chosen server's snapshots count.
  const sources = history.sources.map((each) =>
    each === kept ? each : { ...each, snapshots: [] },
  );
  const trace = await traceHistory(sources, toTraceOptions(options));
  return planInstall(survey, history, { ...trace, extent: NO_EXTENT });
}

function findKeptSource(histories: readonly History[], keep: string): Source | undefined {
  if (keep === "") return undefined;
  const sources = histories.flatMap((history) => history.sources);
  const kept =
    sources.find(({ name }) => name === keep) ??
    sources.find(({ name }) => name.toLowerCase() === keep.toLowerCase());
  if (kept !== undefined) return kept;
  const names = sources.map(({ name }) => name).join(", ");
  throw new BadRequestError(
    `-keep must name a source with data, but "${keep}" is none of: ${names}`,
  );
}

/** Returns the source's history, or its successor if an earlier run has already recovered it. */
function selectKeptHistory(
  histories: readonly History[],
  kept: Source,
  options: PlanOptions,
): History[] {
  const own = histories.filter(({ sources }) => sources.includes(kept));
  const isRecoveredBy = ({ configuration }: History): boolean =>
    own
      .flatMap(({ sources }) => sources)
      .every((source) => judgeSource(configuration, source) === "contained");
  const successors = options.isExport ? [] : listContenders(histories).filter(isRecoveredBy);
  return successors.length === 1 ? successors : own;
}

function planWithoutNewEpoch({ sources }: Survey, history: History): Plan | undefined {
  const leader = history.sources.find(({ condition }) => condition === "leader");
  if (leader !== undefined) {
    const released = sources.filter(
      (source) =>
        source.kind === "server" &&
        !history.sources.includes(source) &&
        judgeSource(history.configuration, source) === undefined,
    );
    return { kind: "continue", history, leader, released };
  }
  const voters = history.configuration.servers.filter(({ suffrage }) => suffrage === "voter");
  const intact = voters.filter(({ id }) =>
    history.sources.some(({ condition, log }) => condition === "intact" && log?.nodeId === id),
  );
  return intact.length > voters.length / 2 ? { kind: "wait", history } : undefined;
}

async function planFromHistory(
  survey: Survey,
  history: History,
  options: PlanOptions,
): Promise<Plan> {
  const previous = options.atMs === undefined ? undefined : findPrevious(survey, history);
  let trace: Trace;
  try {
    trace = await traceHistory(history.sources, toTraceOptions(options));
  } catch (error) {
    if (error instanceof ForkError) return planFromFork(survey, history, error, options);
    const isTooEarly = error instanceof KvorumError && error.code === "not-found";
    if (!isTooEarly || previous === undefined) throw error;
    return planFromHistory(survey, previous, options);
  }
  // If this epoch began after the stop time, the previous one had the store at that time.
  if (previous !== undefined && trace.isAtEpochStart) {
    const earlier = await planFromHistory(survey, previous, options).catch(ignoreNotFound);
    if (earlier?.kind === "install" && earlier.trace.timeMs > trace.timeMs) return earlier;
  }
  return planInstall(survey, history, trace);
}

/** Returns the latest history that a recovery has replaced with this one. */
function findPrevious({ sources }: Survey, history: History): History | undefined {
  const earlier = groupHistories(sources).filter(
    ({ epoch, hasDiverged }) => !hasDiverged && isEpochReplacedBy(epoch, history.epoch),
  );
  return earlier.find(
    ({ epoch }) => !earlier.some((other) => isEpochReplacedBy(epoch, other.epoch)),
  );
}

async function planFromFork(
  survey: Survey,
  history: History,
  fork: ForkError,
  options: PlanOptions,
): Promise<Plan> {
  const [one, other] = fork.sides;
  if (one.length === 0 || one.some((source) => other.includes(source))) throw fork;
  const kept = findKeptSource(groupHistories(survey.sources), options.keep);
  const dropped = fork.sides.filter((side) => !side.some((source) => source === kept));
  if (kept === undefined) return { kind: "choose", choices: fork.sides.map(toHistory) };
  const remaining = history.sources.filter((source) => !dropped.flat().includes(source));
  return planFromHistory(survey, { ...toHistory(remaining), hasDiverged: true }, options);
}

function toTraceOptions({ atMs, onProgress }: PlanOptions): TraceOptions {
  return { at: { timeMs: atMs }, skipsGaps: true, onProgress };
}

/** Plans a new epoch that starts with the result of a trace. */
export function planInstall(survey: Survey, history: History, trace: Trace): InstallPlan {
  const { epoch, configuration, hasDiverged } = history;
  // In a forked epoch, a committed entry does not rule out another one at the same index.
  const extent = hasDiverged ? { ...trace.extent, committed: LOG_START } : trace.extent;
  const inherited = configuration.lineage;
  // A state with gaps may also lack writes of the earlier ancestors.
  const ancestors = (inherited?.ancestors ?? []).map((ancestor) =>
    trace.extent === NO_EXTENT ? { ...ancestor, ...NO_EXTENT } : ancestor,
  );
  const lineage = extendLineage(
    { ancestors, released: inherited?.released ?? [] },
    { ancestors: [{ epoch, ...extent }], released: [] },
  );
  const isOtherFork = (source: Source): boolean =>
    hasDiverged && source.epoch === epoch && !history.sources.includes(source);
  const released = survey.sources.filter(
    (source) =>
      source.log?.nodeId !== undefined &&
      (isOtherFork(source) || judgeSource({ lineage }, source) === undefined),
  );
  const withServers = extendLineage(lineage, {
    ancestors: [],
    released: released.map(toReleasedLog),
  });
  // Record the archives that the operator gives up, so that a later recovery does not ask again.
  const archives = survey.sources.filter(
    (source) =>
      !isPrimary(source) &&
      isSameCluster(source.epoch ?? "", epoch) &&
      !isSettledBy({ lineage: withServers }, source),
  );
  const replaces = findNewestEpoch(survey, history);
  return {
    kind: "install",
    history,
    trace,
    // The list is bounded, and drops its first entries. The servers need theirs to rejoin.
    lineage: extendLineage(lineage, {
      ancestors: [],
      released: [...archives, ...released].map(toReleasedLog),
    }),
    replaces,
    released,
    obstacles: listObstacles(survey, trace, replaces),
  };
}

function listObstacles({ sources, unseen }: Survey, trace: Trace, newestEpoch: string): string[] {
  const isComplete = trace.missing.length + trace.uncertain.length === 0;
  const obstacles = unseen
    .filter(({ isWithinReach }) => isWithinReach && !isComplete)
    .map(({ name }) => `${name} may have more, but could not be examined`);
  if (sources.every(({ epoch }) => (epoch ?? newestEpoch) !== newestEpoch))
    obstacles.push(
      `A later recovery has started epoch ${newestEpoch}, and none of its servers could be examined`,
    );
  return obstacles;
}

function findNewestEpoch({ sources }: Survey, history: History): string {
  return sources
    .flatMap(({ epoch, log }) => [epoch ?? history.epoch, log?.newestEpoch ?? history.epoch])
    .reduce((newest, epoch) => (isEpochReplacedBy(newest, epoch) ? epoch : newest), history.epoch);
}

export function toReleasedLog({ log, epoch = "", end }: Source): ReleasedLog {
  return { serverId: log?.nodeId ?? "", epoch, end };
}
