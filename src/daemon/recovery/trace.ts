// Determines the last index that a history's sources can restore, and rebuilds the state up to it.
import {
  comparePositions,
  LOG_START,
  type LogExtent,
  type RaftConfiguration,
} from "../../cluster/raft/index.ts";
import { type MergedLog, mergeLogs } from "../../cluster/storage/index.ts";
import { formatGoJsonTime } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { extendLogHash, type StateStore } from "../../server/state/index.ts";
import { type Base, chooseBase, type Findings, loadBase } from "./base.ts";
import { CommandPool } from "./command-pool.ts";
import { ForkError } from "./fork-error.ts";
import { findConfiguration } from "./histories.ts";
import type { Source } from "./sources/source.ts";
import { type Gap, type StopPoint, Walk, type WalkOptions } from "./walk.ts";

export const NO_EXTENT: LogExtent = { committed: LOG_START, termEnds: [] };

export interface TraceOptions {
  readonly at: StopPoint;
  /** Whether to apply the commands that follow a missing one. */
  readonly skipsGaps: boolean;
  /** Reports what the trace is doing, and yields to the event loop. */
  readonly onProgress?: ((text: string) => Promise<void>) | undefined;
}

export interface Trace extends Findings, Pick<Walk, "index" | "timeMs" | "hasPassedPoint"> {
  readonly basePath: string;
  readonly configuration: RaftConfiguration;
  /** The term of the last entry, or a lower bound on it. */
  readonly term: number;
  /** The part of the log whose writes the state is certain to have. */
  readonly extent: LogExtent;
  /** Whether the state may lack writes from before `index`. */
  readonly hasGaps: boolean;
  /** Whether the state is the one with which a recovery began the epoch. */
  readonly isAtEpochStart: boolean;
  /** Builds the state. Call this once. It reads the backups again, but no server. */
  build(): Promise<StateStore>;
}

/** Rejects with `ForkError`, or with code `not-found` if no snapshot precedes the stop point. */
export async function traceHistory(
  sources: readonly Source[],
  options: TraceOptions,
): Promise<Trace> {
  const getLast = ({ log }: Source): Source["end"] => log?.last ?? LOG_START;
  const logs = sources
    .filter(({ log }) => log !== undefined)
    .sort((a, b) => comparePositions(getLast(b), getLast(a)));
  // The best log usually has everything, which saves the transfer and the memory of the others.
  if (logs.length > 1 && options.at.timeMs === undefined) {
    const trace = await traceWithLogs(sources, logs.slice(0, 1), options);
    if (!trace.hasGaps && trace.missing.length === 0) return trace;
  }
  return traceWithLogs(sources, logs, options);
}

async function traceWithLogs(
  sources: readonly Source[],
  logs: readonly Source[],
  options: TraceOptions,
): Promise<Trace> {
  const { at, skipsGaps, onProgress = async () => {} } = options;
  const findings: Findings = {
    damage: sources.flatMap(({ damage }) => damage),
    missing: [],
    uncertain: [],
  };
  await onProgress("Reading the logs");
  const log = await readMergedLog(sources, logs);
  const walking = { sources, log, at, pause: () => onProgress("Checking the entries") };
  await onProgress("Reading the snapshots");
  const { base, walk: whole } = await chooseBase(walking, findings);
  const stopsAtGap = !skipsGaps && whole.gaps.length > 0;
  const walk = stopsAtGap
    ? await Walk.run(base, { ...walking, at: { index: whole.contiguousIndex } })
    : whole;
  const configuration = findConfiguration(sources);
  if (!whole.hasPassedPoint)
    findings.uncertain.push(...describeUnknownEnds(sources, configuration));
  describeWalk(whole, skipsGaps, findings);
  assert(
    [walk.extent.committed, ...walk.extent.termEnds].every(
      ({ index }) => index <= walk.contiguousIndex,
    ),
    "the lineage ends at the first gap",
  );
  const isBaseExact = !base.hasGaps && base.doubt === undefined;
  return {
    ...findings,
    basePath: base.path,
    configuration,
    index: walk.index,
    term: Math.max(1, base.term, log.entries.get(walk.index)?.term ?? 0),
    timeMs: walk.timeMs,
    hasPassedPoint: whole.hasPassedPoint,
    extent: isBaseExact ? walk.extent : NO_EXTENT,
    hasGaps: !isBaseExact || walk.contiguousIndex < walk.index || walk.uncertain.length > 0,
    isAtEpochStart: base.startsEpoch === true && walk.commands === 0,
    build: () => buildState(base, walk, walking, onProgress),
  };
}

/** Merges the entries of `logs`. The other sources contribute only the ends of their logs. */
async function readMergedLog(
  sources: readonly Source[],
  logs: readonly Source[],
): Promise<MergedLog> {
  const withLogs = sources.filter(({ log }) => log !== undefined);
  const inputs: Parameters<typeof mergeLogs>[0][number][] = [];
  const commands = new CommandPool();
  for (const source of withLogs) {
    const records = logs.includes(source) ? await commands.readLog(source) : [];
    inputs.push({ records, head: source.log?.head, snapshots: source.snapshots });
  }
  const merged = mergeLogs(inputs);
  for (const source of withLogs) {
    const { end, log } = source;
    const entry = merged.entries.get(end.index);
    if (log?.endHash === undefined || entry?.term !== end.term) continue;
    if (entry.kind !== "command" || extendLogHash(0, entry.data) !== log.endHash)
      throw new ForkError(
        end.index,
        withLogs.filter((other) => other !== source),
        [source],
      );
  }
  return merged;
}

async function buildState(
  base: Base,
  planned: Walk,
  walking: WalkOptions,
  onProgress: NonNullable<TraceOptions["onProgress"]>,
): Promise<StateStore> {
  const report = (step: string, done: number, total: number): Promise<void> =>
    onProgress(`${step}: ${Math.floor((100 * done) / Math.max(1, total))}%`);
  const blocks = base.blocks.length;
  const state = await loadBase(base, () =>
    report("Loading the snapshot", blocks - base.blocks.length, blocks),
  );
  let applied = 0;
  await Walk.run(base, {
    ...walking,
    at: { index: planned.index },
    pause: () => report("Applying the entries", applied, planned.commands),
    apply: (index, data, followsGap) => {
      if (followsGap) state.tables.receipts.tolerateGaps();
      state.apply(index, data);
      state.applied(index);
      applied++;
    },
  });
  if (applied !== planned.commands)
    throw new KvorumError("conflict", "the backup has changed since it was examined. Try again");
  return state;
}

function describeUnknownEnds(sources: readonly Source[], { servers }: RaftConfiguration): string[] {
  const voters = servers.filter(({ suffrage }) => suffrage === "voter");
  const unknown = voters.filter(
    ({ id }) => !sources.some(({ log }) => log?.isEndKnown === true && log.nodeId === id),
  );
  if (unknown.length < voters.length / 2) return [];
  const names =
    unknown
      .map(({ name, id }) => name || id)
      .sort()
      .join(", ") || "any server";
  return [
    `Later writes may have been acknowledged, because the end of these servers' logs is not known: ${names}`,
  ];
}

function describeWalk(walk: Walk, skipsGaps: boolean, { missing, uncertain }: Findings): void {
  for (const index of walk.uncertain)
    uncertain.push(
      `A later leader may have replaced log entry ${index} and those of its term before it`,
    );
  let later = walk.index - walk.contiguousIndex;
  for (const gap of walk.gaps) {
    missing.push(describeGap(gap));
    if (gap.last < walk.index) later -= gap.last - gap.after;
  }
  if (later === 0) return;
  if (skipsGaps)
    uncertain.push(
      `${later} entries were applied after a gap, so their conditions can have had other results`,
    );
  else missing.push(`${later} intact entries after the first gap. Add -skip-gaps to apply them`);
}

function describeGap({ after, last, timeMs }: Gap): string {
  const range = last === after + 1 ? `entry ${last}` : `entries ${after + 1} to ${last}`;
  return `Log ${range}${timeMs === 0 ? "" : `, written after ${formatGoJsonTime(timeMs)}`}`;
}
