// The overdue jobs of an agent, and their form in a client's gossip tag.

/** The gossip tag of a client that has overdue jobs. */
export const OVERDUE_JOBS_TAG = "jobs";

/** Below this length, an error is of little use, so the tag omits jobs instead. */
const MIN_ERROR_LENGTH = 60;

export interface OverdueJob {
  readonly name: string;
  /** The code of its problem, unless that is `background-job-failing`. */
  readonly problem: string | undefined;
  readonly fault:
    | { readonly kind: "failing"; readonly error: string }
    | { readonly kind: "hung"; readonly timeoutMs: number };
}

export interface JobReport {
  readonly jobs: readonly OverdueJob[];
  /** The number of further overdue jobs, for which the tag had no room. */
  readonly omitted?: number;
}

/**
 * Encodes jobs as `[OMITTED, [NAME, PROBLEM, ERROR or TIMEOUT]...]`. To fit `maxBytes`, it shortens
 * the errors, and then omits the last jobs.
 */
export function encodeJobsTag(jobs: readonly OverdueJob[], maxBytes: number): string {
  for (let count = jobs.length; count > 0; count--) {
    const minLength = count === 1 ? 0 : MIN_ERROR_LENGTH;
    for (let length = maxBytes; length >= minLength; length -= 4) {
      const rows = jobs.slice(0, count).map((job) => encodeRow(job, length));
      const tag = JSON.stringify([jobs.length - count, ...rows]);
      if (Buffer.byteLength(tag) <= maxBytes) return tag;
    }
  }
  return JSON.stringify([jobs.length]);
}

function encodeRow({ name, problem = "", fault }: OverdueJob, maxErrorLength: number): unknown[] {
  if (fault.kind === "hung") return [name, problem, fault.timeoutMs];
  return [name, problem, shortenError(fault.error, maxErrorLength)];
}

/** Omits the middle of a long error, to keep the operation and the cause. */
export function shortenError(error: string, maxLength: number): string {
  if (error.length <= maxLength) return error;
  const half = Math.floor(maxLength / 2);
  return `${error.slice(0, half)}…${error.slice(error.length - half)}`;
}

/** Decodes another agent's tag. A part that cannot be read counts as an omitted job. */
export function decodeJobsTag(tag: string): JobReport {
  const [count, ...rows] = parseArray(tag);
  const jobs = rows.flatMap((row) => decodeRow(row) ?? []);
  const omitted =
    typeof count === "number" && Number.isSafeInteger(count) && count >= 0 ? count : 1;
  return { jobs, omitted: omitted + rows.length - jobs.length };
}

function parseArray(text: string): readonly unknown[] {
  try {
    const value: unknown = JSON.parse(text);
    return Array.isArray(value) ? value : [];
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return [];
  }
}

function decodeRow(row: unknown): OverdueJob | undefined {
  const [name, code, reason]: readonly unknown[] = Array.isArray(row) ? row : [];
  if (typeof name !== "string" || typeof code !== "string") return undefined;
  const problem = code || undefined;
  if (typeof reason === "number")
    return { name, problem, fault: { kind: "hung", timeoutMs: reason } };
  if (typeof reason !== "string") return undefined;
  return { name, problem, fault: { kind: "failing", error: reason } };
}
