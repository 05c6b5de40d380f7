// Collects the findings of this server and its clients, and judges those of all servers together.

import type { Clock } from "../../lib/platform/index.ts";
import { memoizeByObject } from "../../lib/util/memoize.ts";
import {
  type AgentFindings,
  type ClusterProblem,
  type DueToken,
  MAX_FINDINGS_PER_AGENT,
  type MethodRequest,
  type RefusedAgent,
  type ServerStats,
  TOKEN_REPORT_INTERVAL_MS,
  WARNING_REPORT_INTERVAL_MS,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { listRefusalProblems } from "./refusal-problems.ts";
import { listSettingProblems } from "./setting-problems.ts";
import { listTokenProblems } from "./token-problems.ts";

/** A server keeps the findings of one kind of this many clients, and passes on as many findings. */
const MAX_FINDINGS = 100;
/** Limits the texts that come from other agents. */
const MAX_TEXT_LENGTH = 128;

type ServerFindings = Pick<ServerStats, "settings" | "refusedAgents" | "dueTokens">;

/** Holds the last findings of one kind from each client agent that has any. */
class ClientFindingStore<T> {
  readonly #clock: Pick<Clock, "now">;
  readonly #lifetimeMs: number;
  readonly #reports = new Map<string, { readonly at: number; readonly items: readonly T[] }>();

  constructor(clock: Pick<Clock, "now">, reportIntervalMs: number) {
    this.#clock = clock;
    // This outlasts one lost report.
    this.#lifetimeMs = 2.5 * reportIntervalMs;
  }

  record(node: string, all: readonly T[]): void {
    const hasRoom = this.#reports.has(node) || this.#reports.size < MAX_FINDINGS;
    const items = all.slice(0, MAX_FINDINGS_PER_AGENT);
    if (items.length === 0) this.#reports.delete(node);
    else if (hasRoom) this.#reports.set(node, { at: this.#clock.now(), items });
  }

  /** Deletes the expired reports, and returns the others' findings with the age of their report. */
  list(): readonly { readonly node: string; readonly ageMs: number; readonly item: T }[] {
    const now = this.#clock.now();
    for (const [node, { at }] of this.#reports)
      if (now - at > this.#lifetimeMs) this.#reports.delete(node);
    return [...this.#reports].flatMap(([node, { at, items }]) =>
      items.map((item) => ({ node, ageMs: Math.round(now - at), item })),
    );
  }
}

const getStores = memoizeByObject(({ platform: { clock } }: ServerContext) => ({
  refusals: new ClientFindingStore<RefusedAgent>(clock, WARNING_REPORT_INTERVAL_MS),
  tokens: new ClientFindingStore<DueToken>(clock, TOKEN_REPORT_INTERVAL_MS),
}));

/** Stores the findings in the report of a member. */
export function recordClientFindings(
  context: ServerContext,
  node: string,
  {
    refusedAgents = [],
    dueTokens = [],
  }: Pick<MethodRequest<"Internal.ReportWarnings">, keyof AgentFindings>,
): void {
  const { refusals, tokens } = getStores(context);
  refusals.record(node, refusedAgents.map(shortenRefusal));
  tokens.record(
    node,
    dueTokens.map((token) => ({ ...token, accessorId: shorten(token.accessorId) })),
  );
  context.presentedTokens.confirmAgentToken(node);
}

/** Returns this server's part of the statistics. Any peer may read it, so it describes no token. */
export function getServerFindings(context: ServerContext): ServerFindings {
  const { settings, presentedTokens } = context;
  const { refusals, tokens } = getStores(context);
  const own = settings.getOwnFindings?.();
  const refusedAgents = [
    ...(own?.refusedAgents.map(shortenRefusal) ?? []),
    ...refusals.list().map(({ item, ageMs }) => ({ ...item, ageMs: item.ageMs + ageMs })),
  ].slice(0, MAX_FINDINGS);
  const held = [
    ...(own?.dueTokens.map((token) => ({ ...token, node: settings.nodeName })) ?? []),
    ...tokens.list().map(({ item, node }) => ({ ...item, node })),
  ];
  const presented = presentedTokens.list(held);
  const dueTokens = [...held.slice(0, MAX_FINDINGS), ...presented.slice(0, MAX_FINDINGS)];
  const compared = settings.getComparedSettings?.();
  return {
    ...(compared && { settings: compared }),
    ...(refusedAgents.length > 0 && { refusedAgents }),
    ...(dueTokens.length > 0 && { dueTokens }),
  };
}

/** Returns the problems that this server's findings show, together with those of other servers. */
export function listFindingProblems(
  context: ServerContext,
  stats: readonly ServerStats[],
): readonly ClusterProblem[] {
  const { settings, members, platform, presentedTokens } = context;
  const own = { name: settings.nodeName, ...getServerFindings(context) };
  const servers = [own, ...stats.filter(({ id }) => id !== settings.id)];
  const refused = servers.flatMap(({ refusedAgents = [] }) => refusedAgents);
  const due = servers.flatMap(({ dueTokens = [] }) => dueTokens);
  return [
    ...listSettingProblems(servers),
    ...listRefusalProblems(refused, members.members(), settings.datacenter, platform.clock.now()),
    ...listTokenProblems(due, {
      now: platform.clock.wall(),
      findDescription: (accessorId) => presentedTokens.findDescription(accessorId),
    }),
  ];
}

function shortenRefusal(agent: RefusedAgent): RefusedAgent {
  const { name, address, id, datacenter } = agent;
  return {
    ...agent,
    name: shorten(name),
    address: shorten(address),
    id: shorten(id),
    datacenter: shorten(datacenter),
  };
}

function shorten(text: string): string {
  return text.slice(0, MAX_TEXT_LENGTH);
}
