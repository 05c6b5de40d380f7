// The options that say when a program is ready, and how its instances take turns.
import { basename } from "node:path";
import type { Client } from "../../api/client/index.ts";
import { realClock } from "../../lib/platform/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import { tryParseDurationMs } from "../../lib/util/duration.ts";
import { BadRequestError, getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asString, type JsonObject } from "../../lib/util/json.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";
import type { ReadinessProbe, TrialRules } from "./program-trial.ts";

const DEFAULT_TRIAL_MS = 60_000;
const MAX_TRIAL_MS = 24 * 3_600_000;
const NS_PER_MS = 1_000_000;
const PROBE_TIMEOUT_MS = 5_000;
/** Stands in for the interval of a check that has none, such as a TTL check. */
const DEFAULT_CHECK_INTERVAL_MS = 10_000;

export const ROLLOUT_FLAGS: readonly FlagSpec[] = [
  {
    name: "batch",
    kind: "uint",
    help: "How many instances restart together. By default, one goes first, and batches grow to a quarter of all instances.",
  },
  {
    name: "name",
    kind: "string",
    help: "The program's name in kv watchers. Instances with the same name and layers take turns. Defaults to the name of the executable.",
  },
  {
    name: "ready",
    kind: "string",
    value: "URL",
    help: "The program is ready once this HTTP or HTTPS URL responds with a status below 400.",
  },
  {
    name: "service",
    kind: "string",
    value: "ID",
    help: "The program is ready once the checks of this service on the agent pass.",
  },
  {
    name: "trial",
    kind: "duration",
    help: "How long the program must run, once it is ready, to prove new settings. Defaults to 1m.",
  },
];

export interface RolloutOptions {
  readonly name: string;
  readonly instance: string | undefined;
  readonly batch: number | undefined;
  readonly createRules: (client: Client) => TrialRules;
}

/** Throws `BadRequestError` if an option is invalid. */
export function parseRolloutOptions(flags: FlagSet, words: readonly string[]): RolloutOptions {
  const trialMs = (flags.number("trial") ?? DEFAULT_TRIAL_MS * NS_PER_MS) / NS_PER_MS;
  if (trialMs < 0 || trialMs > MAX_TRIAL_MS)
    throw new BadRequestError("-trial must be from 0s to 24h");
  const batch = flags.number("batch");
  if (batch === 0) throw new BadRequestError("-batch must be at least 1");
  const empty = ["name", "ready", "service"].find((it) => flags.has(it) && !flags.string(it));
  if (empty !== undefined) throw new BadRequestError(`-${empty} is empty`);
  const url = flags.string("ready");
  const service = flags.string("service");
  if (url && service) throw new BadRequestError("Use only one of -ready and -service");
  if (url && !(URL.canParse(url) && /^https?:/.test(url)))
    throw new BadRequestError("-ready must be a URL, such as http://127.0.0.1:8080/health");
  return {
    name: flags.string("name") || basename(words[0] ?? ""),
    instance: service || undefined,
    batch,
    createRules(client) {
      if (url) return { trialMs, createProbe: () => (signal) => probeUrl(url, signal) };
      if (service) return { trialMs, createProbe: () => createServiceProbe(client, service) };
      return { trialMs };
    },
  };
}

async function probeUrl(url: string, stop: AbortSignal): Promise<string | undefined> {
  const signal = combineSignals(stop, AbortSignal.timeout(PROBE_TIMEOUT_MS));
  try {
    const { status, body } = await fetch(url, { signal, redirect: "manual" });
    await body?.cancel();
    return status < 400 ? undefined : `the URL of -ready has the status ${status}`;
  } catch (error) {
    // `fetch` puts the network error in `cause`.
    const reason = getErrorMessage((error instanceof Error && error.cause) || error);
    return `the URL of -ready does not respond: ${reason}`;
  }
}

/** A check that passes may still show the previous program, until it has failed or run again. */
function createServiceProbe(client: Client, id: string): ReadinessProbe {
  const startedAt = realClock.now();
  let hasFailed = false;
  return async (signal) => {
    let checks: readonly JsonObject[];
    try {
      const query = { filter: `ServiceID == ${JSON.stringify(id)}` };
      const options = { query, signal, timeoutMs: PROBE_TIMEOUT_MS };
      const byId = asJsonObject(await client.json("GET", "/v1/agent/checks", options));
      checks = Object.values(byId).map(asJsonObject);
    } catch (error) {
      if (!(error instanceof KvorumError || signal.aborted)) throw error;
      return `failed to read the checks of "${id}": ${getErrorMessage(error)}`;
    }
    // An instance in maintenance can be ready.
    const own = checks.filter(({ Type }) => Type !== "maintenance");
    const failing = own.find(({ Status }) => Status === "critical");
    hasFailed ||= failing !== undefined || own.length === 0;
    if (own.length === 0)
      return `the agent has no check of "${id}" that the token may read, which needs service:read`;
    if (failing !== undefined) return `the check "${asString(failing["Name"])}" is critical`;
    const settleMs = 2 * Math.max(...own.map(getIntervalMs));
    return hasFailed || realClock.now() - startedAt >= settleMs ? undefined : "no new check result";
  };
}

function getIntervalMs({ Interval }: JsonObject): number {
  return tryParseDurationMs(asString(Interval)) || DEFAULT_CHECK_INTERVAL_MS;
}
