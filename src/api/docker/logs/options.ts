import { KvorumError } from "../../../lib/util/errors.ts";
import type { TaskLogOptions } from "../../../model/workload/index.ts";
import { parseEngineTimestamp } from "../events/time.ts";

/** Selects the log lines to return and their format. */
export interface LogOptions {
  readonly logOptions: TaskLogOptions;
  readonly timestamps: boolean;
  /** Prefix each line with its node, service and task IDs. */
  readonly details: boolean;
}

/**
 * The length of a container name is limited, because a log request must fit into a gossip event.
 */
const MAX_CONTAINER_NAME_LENGTH = 128;
const FALSE_VALUES = ["", "0", "no", "false", "none"];

/** Parses the query of `GET /services/{id}/logs`. Error messages match Docker's. */
export function parseLogOptions(query: URLSearchParams): LogOptions {
  const flag = (name: string): boolean =>
    !FALSE_VALUES.includes((query.get(name) ?? "").trim().toLowerCase());
  const [stdout, stderr] = [flag("stdout"), flag("stderr")];
  if (!stdout && !stderr)
    throw new KvorumError("internal", "Bad parameters: you must choose at least one stream");
  // The `container` and `previous` parameters are Kvorum extensions.
  const container = query.get("container") ?? "";
  if (container.length > MAX_CONTAINER_NAME_LENGTH)
    throw new KvorumError(
      "bad-request",
      `A container name has at most ${MAX_CONTAINER_NAME_LENGTH} characters`,
    );
  const request = {
    stdout,
    stderr,
    tail: parseTail(query.get("tail") ?? ""),
    sinceMs: parseTimeMs(query.get("since")),
    untilMs: parseTimeMs(query.get("until")),
    follow: flag("follow"),
    ...(container !== "" && { container }),
    ...(flag("previous") && { previous: true }),
  };
  return { logOptions: request, timestamps: flag("timestamps"), details: flag("details") };
}

function parseTail(text: string): number {
  if (text === "" || text === "all") return -1;
  if (!/^\d{1,15}$/.test(text))
    throw new KvorumError("internal", 'tail value must be a positive integer or "all"');
  return Number(text);
}

function parseTimeMs(text: string | null): number {
  return Number((parseEngineTimestamp(text) ?? 0n) / 1_000_000n);
}
