import type { ServerResponse } from "node:http";
import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import type { Clock } from "../../../../lib/platform/index.ts";
import {
  JsonSyntaxError,
  parseJson,
  parseSingleJsonValue,
} from "../../../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import {
  asJsonObject,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../../../../lib/util/json.ts";
import { LOG_PROBE_NAME_PREFIX } from "../../../../model/workload/index.ts";
import type { EngineApiContext } from "../info.ts";
import type { ApiServerInfo } from "../node-engine.ts";
import { buildEngineApiHeaders } from "../response.ts";
import type { TimestampedEvent } from "./log.ts";
import { formatEngineTimestamp, parseEngineTimestamp } from "./time.ts";

/** Maximum bytes of unsent events before a slow client is disconnected. */
const MAX_EVENTS_BACKLOG_BYTES = 4 * 1024 * 1024;
/**
 * Object types that can be used as filter names. Such a filter matches a prefix of the object's ID
 * or name.
 */
const KINDS = [
  "container",
  "daemon",
  "image",
  "network",
  "node",
  "plugin",
  "secret",
  "config",
  "service",
  "volume",
];

/**
 * Serves `GET /events` with events from the local engine and, on managers, from the cluster. Sends
 * past events in time order, then live events. The stream ends at the `until` time, or when the
 * client or the engine disconnects. Invalid parameters are rejected before anything is sent.
 */
export async function serveEvents(
  context: EngineApiContext,
  response: ServerResponse,
  { query, serverInfo }: { readonly query: string; readonly serverInfo: ApiServerInfo },
): Promise<void> {
  const params = new URLSearchParams(query);
  const [since, until] = [
    parseEngineTimestamp(params.get("since")),
    parseEngineTimestamp(params.get("until")),
  ];
  if (since !== undefined && until !== undefined && since > until)
    throw new KvorumError(
      "bad-request",
      `\`since\` time (${params.get("since")}) cannot be after \`until\` time (${params.get("until")})`,
    );
  const filters = params.get("filters") ?? "";
  const wanted = parseFilters(filters);
  const disconnect = new AbortController();
  response.once("close", () => disconnect.abort());
  const span = { filters, signal: disconnect.signal };

  const now = BigInt(Math.floor(context.platform.clock.wall())) * 1_000_000n;
  const isOver = until !== undefined && until <= now;
  const past =
    since === undefined
      ? []
      : await getPastEvents(context, { ...span, since, until: isOver ? until : now });
  response.writeHead(200, {
    ...buildEngineApiHeaders(serverInfo),
    "Content-Type": "application/json",
  });
  response.flushHeaders();
  const emit = ({ event, at }: TimestampedEvent): void => {
    if (event["scope"] === "swarm" && !matchesEventFilters(event, wanted)) return;
    if ((until !== undefined && at > until) || isAboutLogProbe(event)) return;
    response.write(`${writeJson(event)}\n`);
    // Disconnect a slow client instead of buffering without limit.
    if (response.writableLength > MAX_EVENTS_BACKLOG_BYTES) response.destroy();
  };
  for (const event of past) emit(event);
  if (!isOver) await streamLiveEvents(context, { ...span, since: now + 1n, until }, emit);
  response.end();
}

/** Reports whether an event is about the agent's own probe, which uses a task's image. */
function isAboutLogProbe({ Actor }: TimestampedEvent["event"]): boolean {
  const { name } = asJsonObject(asJsonObject(Actor)["Attributes"]);
  return typeof name === "string" && name.startsWith(LOG_PROBE_NAME_PREFIX);
}

async function getPastEvents(
  { engine, events }: EngineApiContext,
  span: EventQuery & { readonly until: bigint },
): Promise<readonly TimestampedEvent[]> {
  const all = events.from(span.since).filter(({ at }) => at <= span.until);
  if (engine !== undefined)
    for await (const event of streamEngineEvents(engine.client, span)) all.push(event);
  return all.sort((a, b) => (a.at < b.at ? -1 : a.at > b.at ? 1 : 0));
}

/**
 * Streams live events until `until` is reached, the client disconnects or the engine ends its
 * stream.
 */
async function streamLiveEvents(
  { engine, events, platform }: EngineApiContext,
  span: EventQuery,
  emit: (event: TimestampedEvent) => void,
): Promise<void> {
  for (const event of events.from(span.since)) emit(event);
  using _ours = events.onEvent(emit);
  if (engine === undefined) {
    await waitUntil(platform.clock, span);
    return;
  }
  try {
    for await (const event of streamEngineEvents(engine.client, span)) emit(event);
  } catch (error) {
    if (!span.signal.aborted) throw error;
  }
}

function waitUntil(clock: Clock, { until, signal }: EventQuery): Promise<void> {
  return new Promise((done) => {
    const timer =
      until === undefined
        ? undefined
        : clock.after(Math.max(0, Number(until / 1_000_000n) - clock.wall()), done);
    signal.addEventListener("abort", () => {
      timer?.[Symbol.dispose]();
      done();
    });
  });
}

function parseFilters(text: string): JsonValue {
  if (text === "") return {};
  try {
    return parseSingleJsonValue(text);
  } catch (error) {
    if (error instanceof JsonSyntaxError) throw new KvorumError("internal", error.message);
    throw error;
  }
}

interface EventQuery {
  readonly since: bigint;
  /** `undefined` means no end time. */
  readonly until: bigint | undefined;
  /** The client's raw `filters` parameter. */
  readonly filters: string;
  readonly signal: AbortSignal;
}

/** Streams the local engine's events. Rejects with the engine's error, or with `unavailable`. */
async function* streamEngineEvents(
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

/**
 * Returns whether a cluster event matches the `filters` of `GET /events`. As in Docker, unknown
 * filter names are ignored.
 */
function matchesEventFilters(event: JsonObject, filters: JsonValue): boolean {
  const wanted = (name: string): readonly string[] =>
    getFilterValues(isJsonObject(filters) ? filters[name] : undefined);
  const matchesValue = (name: string, value: unknown): boolean =>
    wanted(name).length === 0 || wanted(name).includes(String(value));
  const { Type, Action, scope, Actor } = event;
  const { ID, Attributes } = Actor as {
    readonly ID: string;
    readonly Attributes: Readonly<Record<string, string>>;
  };
  const matchesPrefix = (name: string): boolean =>
    wanted(name).length === 0 ||
    wanted(name).some((text) => ID.startsWith(text) || (Attributes["name"] ?? "").startsWith(text));
  return (
    matchesValue("type", Type) &&
    matchesValue("event", Action) &&
    matchesValue("scope", scope) &&
    KINDS.every(matchesPrefix) &&
    wanted("label").every((label) => hasLabel(Attributes, label))
  );
}

function hasLabel(labels: Readonly<Record<string, string>>, wanted: string): boolean {
  const at = wanted.indexOf("=");
  return at === -1
    ? labels[wanted] !== undefined
    : labels[wanted.slice(0, at)] === wanted.slice(at + 1);
}

/** Returns a filter's values, from either `["a"]` or the older `{"a":true}` format. */
function getFilterValues(value: JsonValue | undefined): readonly string[] {
  if (isJsonArray(value)) return value.map(String);
  return isJsonObject(value) ? Object.keys(value) : [];
}
