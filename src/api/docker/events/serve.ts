import type { ServerResponse } from "node:http";
import type { Clock } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import { JsonSyntaxError, parseWholeJson } from "../../../lib/util/json-parse.ts";
import { apiHeaders } from "../answer.ts";
import { MAX_EVENTS_BACKLOG_BYTES } from "../limits.ts";
import type { ApiFacts } from "../node-engine.ts";
import type { EngineApiContext } from "../own.ts";
import { engineEvents, type Span } from "./engine-events.ts";
import { isWanted } from "./filter.ts";
import type { TimedEvent } from "./log.ts";
import { timeOf } from "./time.ts";

/**
 * `GET /events`: those of this node's engine and, on managers, those of the cluster. What has happened comes first, in the order of the times, then what happens,
 * until the time asked for or until one side ends. Rejects before anything is sent.
 */
export async function serveEvents(
  context: EngineApiContext,
  response: ServerResponse,
  { query, facts }: { readonly query: string; readonly facts: ApiFacts },
): Promise<void> {
  const asked = new URLSearchParams(query);
  const [since, until] = [timeOf(asked.get("since")), timeOf(asked.get("until"))];
  if (since !== undefined && until !== undefined && since > until)
    throw new KvorumError("bad-request", `\`since\` time (${asked.get("since")}) cannot be after \`until\` time (${asked.get("until")})`);
  const filters = asked.get("filters") ?? "";
  const wanted = filtersIn(filters);
  const gone = new AbortController();
  response.once("close", () => gone.abort());
  const span = { filters, signal: gone.signal };

  const now = BigInt(Math.floor(context.platform.clock.wall())) * 1_000_000n;
  const isOver = until !== undefined && until <= now;
  const past = since === undefined ? [] : await pastEvents(context, { ...span, since, until: isOver ? until : now });
  response.writeHead(200, { ...apiHeaders(facts), "Content-Type": "application/json" });
  response.flushHeaders();
  const tell = ({ event, at }: TimedEvent): void => {
    if (event["scope"] === "swarm" && !isWanted(event, wanted)) return;
    if (until !== undefined && at > until) return;
    response.write(`${writeJson(event)}\n`);
    // events do not wait for a client that does not read
    if (response.writableLength > MAX_EVENTS_BACKLOG_BYTES) response.destroy();
  };
  for (const event of past) tell(event);
  if (!isOver) await liveEvents(context, { ...span, since: now + 1n, until }, tell);
  response.end();
}

async function pastEvents({ engine, events }: EngineApiContext, span: Span & { readonly until: bigint }): Promise<readonly TimedEvent[]> {
  const all = events.from(span.since).filter(({ at }) => at <= span.until);
  if (engine !== undefined) for await (const event of engineEvents(engine.client, span)) all.push(event);
  return all.sort((a, b) => (a.at < b.at ? -1 : a.at > b.at ? 1 : 0));
}

/** Resolves when the time is over, the client has gone or the engine has ended its stream. */
async function liveEvents({ engine, events, platform }: EngineApiContext, span: Span, tell: (event: TimedEvent) => void): Promise<void> {
  for (const event of events.from(span.since)) tell(event);
  using _ours = events.onEvent(tell);
  if (engine === undefined) {
    await waitUntil(platform.clock, span);
    return;
  }
  try {
    for await (const event of engineEvents(engine.client, span)) tell(event);
  } catch (error) {
    if (!span.signal.aborted) throw error;
  }
}

function waitUntil(clock: Clock, { until, signal }: Span): Promise<void> {
  return new Promise((done) => {
    const timer = until === undefined ? undefined : clock.after(Math.max(0, Number(until / 1_000_000n) - clock.wall()), done);
    signal.addEventListener("abort", () => {
      timer?.[Symbol.dispose]();
      done();
    });
  });
}

function filtersIn(text: string): JsonValue {
  if (text === "") return {};
  try {
    return parseWholeJson(text);
  } catch (error) {
    if (error instanceof JsonSyntaxError) throw new KvorumError("internal", error.message);
    throw error;
  }
}
