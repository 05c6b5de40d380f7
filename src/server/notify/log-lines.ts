import { crashOnBug } from "../../lib/util/assert.ts";
import type { ReportedProblem } from "../../model/index.ts";
import { MAX_LOG_LINE_LENGTH, MAX_PROBLEMS_WITH_LOGS } from "./limits.ts";
import type { NoticeChange } from "./planner.ts";
import { toSingleLine } from "./sightings.ts";

/** Adds the end of the task's log to new notices about exits, if it can be read. */
export function addLogLines(
  changes: readonly NoticeChange[],
  problems: readonly ReportedProblem[],
  readLogTail: (problem: ReportedProblem) => Promise<readonly string[]>,
): Promise<readonly NoticeChange[]> {
  const starting = new Set(
    changes.flatMap(({ phase, problem }) => (phase === "starting" ? problem.id : [])),
  );
  const exits = problems
    .filter(({ ID, ExitCode }) => ExitCode !== undefined && starting.has(ID))
    .slice(0, MAX_PROBLEMS_WITH_LOGS);
  const completed = changes.map(async ({ phase, problem }) => {
    const exit = exits.find(({ ID }) => ID === problem.id);
    const tail =
      exit && (await readLogTail(exit).catch((error: unknown) => void crashOnBug(error)));
    const lines = (tail ?? [])
      .map((line) => toSingleLine(line, MAX_LOG_LINE_LENGTH))
      .filter(Boolean);
    const details = [...problem.details, ...lines.map((line) => `Log: ${line}`)];
    return { phase, problem: { ...problem, details } };
  });
  return Promise.all(completed);
}
