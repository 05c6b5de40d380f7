import { tryParseDurationMs } from "../../lib/util/duration.ts";
import { memoizeByObject } from "../../lib/util/memoize.ts";
import { type AutoscalingTargetValue, parseCpuTarget, parseMemoryTarget } from "./autoscaling.ts";
import { type ParsedLabel, parseBooleanLabel, parseWord } from "./common.ts";
import {
  getRouteLabelError,
  parseRouteOptionLabel,
  ROUTE_LABEL,
  ROUTE_TLS_LABEL,
} from "./network/route-label.ts";
import type { Labels } from "./spec.ts";

/**
 * Maps each service option to the label that sets it. The options use labels because Docker's API
 * has no fields for them.
 */
export const SERVICE_OPTION_LABELS = {
  placement: "kvorum.placement",
  rebalance: "kvorum.rebalance",
  volumes: "kvorum.volumes",
  sharedMounts: "kvorum.volumes.shared",
  allowsOtherWriters: "kvorum.volumes.multi-writer",
  canaries: "kvorum.update.canary",
  updateDeadlineMs: "kvorum.update.deadline",
  compareMs: "kvorum.update.compare",
  schedule: "kvorum.schedule",
  timeZone: "kvorum.schedule.timezone",
  overlap: "kvorum.schedule.overlap",
  runTimeoutMs: "kvorum.schedule.timeout",
  drainMs: "kvorum.publish.drain",
  proxyProtocol: "kvorum.publish.proxy-protocol",
  publishLocally: "kvorum.publish.local",
  routes: ROUTE_LABEL,
  routeSecret: ROUTE_TLS_LABEL,
  autoscaleMin: "kvorum.autoscale.min",
  autoscaleMax: "kvorum.autoscale.max",
  autoscaleCpu: "kvorum.autoscale.cpu",
  autoscaleMemory: "kvorum.autoscale.memory",
  autoscaleWindowMs: "kvorum.autoscale.window",
} as const satisfies Record<keyof ServiceOptions, string>;

/** The options of a service. An option is absent if its label is absent or invalid. */
export interface ServiceOptions {
  readonly placement?: "spread" | "binpack";
  /** `auto` moves tasks to less loaded nodes, for example when a node joins. */
  readonly rebalance?: "auto" | "off";
  /**
   * With `cache`, the service's local data is disposable, and with `shared`, every node has it. In
   * both cases, replicas are not pinned to nodes.
   */
  readonly volumes?: "data" | "cache" | "shared";
  /** The sources or targets of the individual mounts that do not pin replicas to nodes. */
  readonly sharedMounts?: readonly string[];
  /** Declares that other services are meant to write to this service's volumes too. */
  readonly allowsOtherWriters?: boolean;
  /**
   * The number of canary tasks. An update pauses after replacing this many tasks, until a user
   * promotes it.
   */
  readonly canaries?: number;
  /** How long a new task may take to start during an update. */
  readonly updateDeadlineMs?: number;
  /** Asks for the strict comparison of a new revision's requests, for this long. */
  readonly compareMs?: number;
  /** When a job runs: a cron expression, such as `0 3 * * *`. */
  readonly schedule?: string;
  /** The time zone of the schedule, such as `Europe/Paris`. */
  readonly timeZone?: string;
  /** What to do when a run is due while the previous one is active. */
  readonly overlap?: "forbid" | "allow" | "replace";
  /** How long a run of a scheduled job may take, with all its attempts. */
  readonly runTimeoutMs?: number;
  /** How long a stopping task may take to finish in-flight requests. */
  readonly drainMs?: number;
  /** Sends the client's address to tasks with the PROXY protocol. */
  readonly proxyProtocol?: "v1" | "v2";
  /**
   * If true, ports are published only on the nodes that run one of the service's tasks, and each
   * node forwards traffic only to its own tasks.
   */
  readonly publishLocally?: boolean;
  /** HTTP routes to the service, such as `example.com/api:8080`. */
  readonly routes?: string;
  /**
   * The name of the secret that holds the TLS certificate and key for the service's HTTP routes.
   */
  readonly routeSecret?: string;
  readonly autoscaleMin?: number;
  /** The maximum number of replicas. A service autoscales if this option is set. */
  readonly autoscaleMax?: number;
  readonly autoscaleCpu?: AutoscalingTargetValue;
  readonly autoscaleMemory?: AutoscalingTargetValue;
  /** How long usage must stay low before the autoscaler removes replicas. */
  readonly autoscaleWindowMs?: number;
}

/**
 * Maximum autoscaling window. It bounds the history that the leader holds in memory for each
 * service.
 */
const MAX_AUTOSCALE_WINDOW_MS = 86_400_000;

type Option = keyof ServiceOptions;

const PARSERS: {
  readonly [O in Option]-?: (text: string) => ParsedLabel<Required<ServiceOptions>[O]>;
} = {
  placement: (text) => parseWord(text, "spread", "binpack"),
  rebalance: (text) => parseWord(text, "auto", "off"),
  volumes: (text) => parseWord(text, "data", "cache", "shared"),
  sharedMounts: (text) => ({
    value: text
      .split(",")
      .map((name) => name.trim())
      .filter(Boolean),
  }),
  allowsOtherWriters: parseBooleanLabel,
  canaries: (text) =>
    /^\s*\d+\s*$/.test(text) ? { value: Number(text) } : { error: "expected a number of tasks" },
  updateDeadlineMs: parseDurationLabel,
  compareMs: (text) => {
    const period = parseDurationLabel(text);
    return "value" in period && period.value === 0 ? { error: "it must not be zero" } : period;
  },
  schedule: (value) => ({ value }),
  timeZone: (value) => ({ value }),
  overlap: (text) => parseWord(text, "forbid", "allow", "replace"),
  runTimeoutMs: (text) => {
    const limit = parseDurationLabel(text);
    return "value" in limit && limit.value === 0 ? { error: "it must be positive" } : limit;
  },
  drainMs: parseDurationLabel,
  proxyProtocol: (text) => parseWord(text, "v1", "v2"),
  routes: (value) => {
    const error = getRouteLabelError({ [ROUTE_LABEL]: value });
    return error === undefined ? { value } : { error };
  },
  routeSecret: (value) => ({ value }),
  publishLocally: parseBooleanLabel,
  autoscaleMin: parseReplicaBound,
  autoscaleMax: parseReplicaBound,
  autoscaleCpu: parseCpuTarget,
  autoscaleMemory: parseMemoryTarget,
  autoscaleWindowMs: (text) => {
    const window = parseDurationLabel(text);
    const isTooLong = "value" in window && window.value > MAX_AUTOSCALE_WINDOW_MS;
    return isTooLong ? { error: "it must not be longer than 24h" } : window;
  },
};

const OPTIONS = Object.keys(SERVICE_OPTION_LABELS) as readonly Option[];

/** Returns the options that a service's labels set. The result is cached. */
export const getServiceOptions = memoizeByObject((labels: Labels): ServiceOptions => {
  const entries = OPTIONS.flatMap((option) => {
    const text = labels[SERVICE_OPTION_LABELS[option]];
    const parsed = text === undefined ? undefined : PARSERS[option](text);
    return parsed !== undefined && "value" in parsed ? [[option, parsed.value] as const] : [];
  });
  return Object.fromEntries(entries);
});

/** Parses one label. Returns `undefined` if it does not set an option. */
export function parseOptionLabel(label: string, text: string): ParsedLabel<unknown> | undefined {
  const option = OPTIONS.find((name) => SERVICE_OPTION_LABELS[name] === label);
  return option === undefined ? parseRouteOptionLabel(label, text) : PARSERS[option](text);
}

/** Parses a non-negative duration, and returns it in milliseconds. */
export function parseDurationLabel(text: string): ParsedLabel<number> {
  const value = tryParseDurationMs(text.trim());
  if (value === undefined) return { error: "expected a duration, such as 30s or 5m" };
  return value < 0 ? { error: "it must not be negative" } : { value };
}

function parseReplicaBound(text: string): ParsedLabel<number> {
  const value = /^\s*\d{1,9}\s*$/.test(text) ? Number(text) : 0;
  return value > 0 ? { value } : { error: "expected a number of replicas, at least 1" };
}

/** Reports whether the labels of a job make it run at set times. */
export function hasSchedule(labels: Labels): boolean {
  return (labels[SERVICE_OPTION_LABELS.schedule] ?? "") !== "";
}
