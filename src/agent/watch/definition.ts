import { tryParseDurationMs } from "../../lib/util/duration.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../../lib/util/json.ts";
import {
  type CommonWatchParams,
  isConnectWatchType,
  parseCommonWatchParams,
  parseWatchPlan,
  rejectUnknownWatchParams,
  WatchConfigError,
  WatchParameters,
  type WatchPlan,
} from "./core/index.ts";

/** Maximum watches per agent. Each holds a blocking query on the agent's HTTP API. */
const MAX_WATCHES_PER_AGENT = 1_024;
/** Default timeout of an HTTP handler. Matches Consul. */
const HTTP_HANDLER_TIMEOUT_MS = 10_000;

/** The action to run when a watch fires. */
export type WatchHandler =
  /** An argument list or a shell command. An undefined `timeoutMs` means no timeout. */
  | {
      readonly kind: "program";
      readonly command: readonly string[] | string;
      readonly timeoutMs: number | undefined;
    }
  | {
      readonly kind: "web";
      readonly url: string;
      readonly method: string;
      readonly headers: readonly (readonly [string, string])[];
      readonly timeoutMs: number;
      readonly skipVerify: boolean;
    };

/** A watch from the agent configuration. */
export interface AgentWatch {
  /** A stable ID derived from the definition. */
  readonly id: string;
  readonly plan: WatchPlan;
  readonly handler: WatchHandler;
  /** Whether to run the handler after every start, even without a change (`fire_on_start`). */
  readonly fireAtStart: boolean;
  /** Whether the definition uses the deprecated `handler` field. */
  readonly usesDeprecatedHandler: boolean;
}

/**
 * Parses the configured watches. Throws an error with code `config` with Consul's error message for
 * the first invalid one.
 */
export function decodeWatches(definitions: readonly JsonObject[]): readonly AgentWatch[] {
  if (definitions.length > MAX_WATCHES_PER_AGENT)
    throw new WatchConfigError(
      `There are ${definitions.length} watches; the maximum is ${MAX_WATCHES_PER_AGENT}`,
    );
  const counts = new Map<string, number>();
  return definitions.map((definition) => {
    const watch = decodeWatch(definition);
    const before = counts.get(watch.id) ?? 0;
    counts.set(watch.id, before + 1);
    return before === 0 ? watch : { ...watch, id: `${watch.id} ${before + 1}` };
  });
}

function decodeWatch(definition: JsonObject): AgentWatch {
  const { handler_type: type, type: watched } = definition;
  if (type !== undefined && type !== "script" && type !== "http")
    throw new WatchConfigError(`Handler type '${formatValue(type)}' not recognized`);
  if (typeof watched === "string" && isConnectWatchType(watched))
    throw new WatchConfigError(`Watch type ${watched} is not allowed in agent config`);
  const isProgram = (name: string): boolean => SCRIPT_FIELDS.includes(name);
  const params = new WatchParameters({
    handler_type: "script",
    ...pick(definition, (name) => !isProgram(name)),
  });
  const { plan, web, fireAtStart } = parsePlanAndHttpHandler(params);
  const program = parseScriptHandler(new WatchParameters(pick(definition, isProgram)));
  if (program !== undefined && web !== undefined)
    throw new WatchConfigError("Only one watch handler allowed");
  const handler = program ?? web;
  if (handler === undefined) throw new WatchConfigError("Must define a watch handler");
  return {
    id: writeJson(sortKeys(definition)),
    plan,
    handler,
    fireAtStart,
    usesDeprecatedHandler: definition["handler"] !== undefined,
  };
}

/** Parses everything except the script handler fields. */
function parsePlanAndHttpHandler(params: WatchParameters): {
  readonly plan: WatchPlan;
  readonly web: WatchHandler | undefined;
  readonly fireAtStart: boolean;
} {
  try {
    const common: CommonWatchParams = parseCommonWatchParams(params);
    const web = params.text("handler_type") === "http" ? parseHttpHandler(params) : undefined;
    const plan = parseWatchPlan(params, common);
    // A start is no event, whereas a handler of a state may have lost its output in a reboot.
    const fireAtStart = params.flag("fire_on_start", plan.type !== "event");
    rejectUnknownWatchParams(params);
    return { plan, web, fireAtStart };
  } catch (error) {
    if (!(error instanceof WatchConfigError)) throw error;
    throw new WatchConfigError(`Failed to parse watch (${params.toString()}): ${error.message}`);
  }
}

/** Fields that define a script handler. They are validated last, as in Consul. */
const SCRIPT_FIELDS = ["handler", "args", "handler_timeout"];

function parseScriptHandler(params: WatchParameters): WatchHandler | undefined {
  const line = params.take("handler");
  const args = params.take("args");
  const timeoutMs = params.has("handler_timeout")
    ? duration(params.take("handler_timeout"), "handler_timeout")
    : undefined;
  if (line !== undefined && typeof line !== "string")
    throw new WatchConfigError("Watch handler must be a string");
  const argv = args === undefined || isJsonArray(args) ? args : [args];
  if (argv !== undefined && !argv.every((word) => typeof word === "string"))
    throw new WatchConfigError("Watch args must be a list of strings");
  if (line !== undefined && argv !== undefined)
    throw new WatchConfigError("Only one watch handler allowed");
  const command = line ?? argv;
  return command === undefined || command.length === 0
    ? undefined
    : { kind: "program", command, timeoutMs };
}

function parseHttpHandler(params: WatchParameters): WatchHandler {
  if (!params.has("http_handler_config"))
    throw new WatchConfigError("Handler type 'http' requires 'http_handler_config' to be set");
  try {
    const raw = params.peek("http_handler_config");
    const config = isJsonArray(raw) && raw.length === 1 ? raw[0] : raw;
    if (!isJsonObject(config)) throw new WatchConfigError("expected a map");
    const handler = parseHttpHandlerConfig(config);
    params.take("http_handler_config");
    return handler;
  } catch (error) {
    if (!(error instanceof WatchConfigError)) throw error;
    throw new WatchConfigError(`Failed to parse 'http_handler_config': ${error.message}`);
  }
}

function parseHttpHandlerConfig(config: JsonObject): WatchHandler {
  const fields = new WatchParameters(config);
  const url = fields.text("path");
  if (url === "") throw new WatchConfigError("Requires 'path' to be set");
  const timeout = fields.take("timeout");
  return {
    kind: "web",
    url,
    method: fields.text("method") || "POST",
    headers: parseHeaders(fields.take("header")),
    timeoutMs: timeout === undefined ? HTTP_HANDLER_TIMEOUT_MS : duration(timeout, "timeout"),
    skipVerify: fields.flag("tls_skip_verify"),
  };
}

function parseHeaders(value: JsonValue | undefined): readonly (readonly [string, string])[] {
  if (value === undefined) return [];
  const map = isJsonArray(value) && value.length === 1 ? value[0] : value;
  if (!isJsonObject(map))
    throw new WatchConfigError("Expecting header to be a map of lists of strings");
  return Object.entries(map).flatMap(([name, values]) => {
    const list = isJsonArray(values) ? values : [values ?? null];
    if (!list.every((each) => typeof each === "string"))
      throw new WatchConfigError("Expecting header to be a map of lists of strings");
    return list.map((each) => [name, each] as const);
  });
}

function duration(value: JsonValue | undefined, name: string): number {
  if (typeof value !== "string") throw new WatchConfigError(`Expecting ${name} to be a string`);
  const ms = tryParseDurationMs(value);
  if (ms !== undefined && ms > 0) return ms;
  const quoted = JSON.stringify(value);
  const reason =
    ms === undefined ? `time: invalid duration ${quoted}` : `${quoted} must be longer than 0`;
  throw new WatchConfigError(`Failed to parse ${name}: ${reason}`);
}

function pick(definition: JsonObject, wanted: (name: string) => boolean): JsonObject {
  return Object.fromEntries(Object.entries(definition).filter(([name]) => wanted(name)));
}

function formatValue(value: JsonValue): string {
  return typeof value === "string" ? value : writeJson(value);
}

function sortKeys(value: JsonValue): JsonValue {
  if (isJsonArray(value)) return value.map(sortKeys);
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, each]) => [key, each === undefined ? undefined : sortKeys(each)]),
  );
}

/**
 * Throws an error with code `config` if there are watches but no HTTP endpoint for them to query.
 */
export function checkWatchEndpoint(
  watches: readonly AgentWatch[],
  httpAddresses: readonly string[],
): void {
  if (watches.length > 0 && httpAddresses.length === 0)
    throw new KvorumError("config", "watch plans require an HTTP or HTTPS endpoint");
}
