import type { IncomingMessage } from "node:http";
import type { Engine } from "../../../lib/docker-client/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { isJsonObject } from "../../../lib/util/json.ts";
import { parseJson } from "../../../lib/util/json-parse.ts";
import { MAX_EVENTS_BACKLOG_BYTES } from "../limits.ts";
import type { TimedEvent } from "./log.ts";
import { formatTime } from "./time.ts";

export interface Span {
  readonly since: bigint;
  /** `undefined`: for ever. */
  readonly until: bigint | undefined;
  /** As the client gave them. */
  readonly filters: string;
  readonly signal: AbortSignal;
}

/** The engine's events as they come, an event a line. Rejects with its refusal, and with `unavailable`. */
export async function* engineEvents(engine: Engine, { since, until, filters, signal }: Span): AsyncGenerator<TimedEvent> {
  const query = new URLSearchParams({
    since: formatTime(since),
    ...(until === undefined ? {} : { until: formatTime(until) }),
    ...(filters === "" ? {} : { filters }),
  });
  const stream: IncomingMessage = await engine.stream({ method: "GET", path: `/events?${query}`, signal });
  stream.setEncoding("utf8");
  let rest = "";
  for await (const piece of stream as AsyncIterable<string>) {
    const lines = (rest + piece).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > MAX_EVENTS_BACKLOG_BYTES) throw new KvorumError("too-large", `The engine sent an event of more than ${MAX_EVENTS_BACKLOG_BYTES} bytes`);
    for (const line of lines) {
      const event = line.trim() === "" ? undefined : parseJson(line);
      if (isJsonObject(event)) yield { event, at: BigInt((event["timeNano"] as number | bigint | undefined) ?? 0) };
    }
  }
}
