import { KvorumError } from "../../../lib/util/errors.ts";
import type { TaskLogOptions } from "../../../model/index.ts";
import { timeOf } from "../events/time.ts";

/** What is asked of the output, and how its lines are to look. */
export interface LogOptions {
  readonly wish: TaskLogOptions;
  readonly timestamps: boolean;
  /** Which task of which node wrote it stands before each line. */
  readonly details: boolean;
}

const OFF = ["", "0", "no", "false", "none"];

/** Reads the query of `GET /services/{id}/logs`. Throws in Docker's words. */
export function logOptionsOf(query: URLSearchParams): LogOptions {
  const flag = (name: string): boolean => !OFF.includes((query.get(name) ?? "").trim().toLowerCase());
  const [stdout, stderr] = [flag("stdout"), flag("stderr")];
  if (!stdout && !stderr) throw new KvorumError("internal", "Bad parameters: you must choose at least one stream");
  const wish = {
    stdout,
    stderr,
    tail: tailOf(query.get("tail") ?? ""),
    sinceMs: msOf(query.get("since")),
    untilMs: msOf(query.get("until")),
    follow: flag("follow"),
  };
  return { wish, timestamps: flag("timestamps"), details: flag("details") };
}

function tailOf(text: string): number {
  if (text === "" || text === "all") return -1;
  if (!/^\d{1,15}$/.test(text)) throw new KvorumError("internal", 'tail value must be a positive integer or "all"');
  return Number(text);
}

function msOf(text: string | null): number {
  return Number((timeOf(text) ?? 0n) / 1_000_000n);
}
