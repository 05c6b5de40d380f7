import type { DockerClient } from "../../../lib/docker-client/index.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { isJsonObject } from "../../../lib/util/json.ts";
import { MAX_EVENTS_BACKLOG_BYTES } from "../limits.ts";
import type { TimestampedEvent } from "./log.ts";
import { formatEngineTimestamp } from "./time.ts";

export interface EventQuery {
  readonly since: bigint;
  /** `undefined` means no end time. */
  readonly until: bigint | undefined;
  /** The client's raw `filters` parameter. */
  readonly filters: string;
  readonly signal: AbortSignal;
}

/** Streams the local engine's events. Rejects with the engine's error, or with `unavailable`. */
export async function* streamEngineEvents(
  engine: DockerClient,
  { since, until, filters, signal }: EventQuery,
): AsyncGenerator<TimestampedEvent> {
  const query = new URLSearchParams({
    since: formatEngineTimestamp(since),
    ...(until === undefined ? {} : { until: formatEngineTimestamp(until) }),
    ...(filters === "" ? {} : { filters }),
  });
  const stream = await engine.stream({
    method: "GET",
    path: `/events?${query}`,
    signal,
  });
  stream.setEncoding("utf8");
  let rest = "";
  for await (const chunk of stream as AsyncIterable<string>) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > MAX_EVENTS_BACKLOG_BYTES)
      throw new KvorumError(
        "too-large",
        `The engine sent an event of more than ${MAX_EVENTS_BACKLOG_BYTES} bytes`,
      );
    for (const line of lines) {
      const event = line.trim() === "" ? undefined : parseJson(line);
      if (isJsonObject(event))
        yield { event, at: BigInt((event["timeNano"] as number | bigint | undefined) ?? 0) };
    }
  }
}
