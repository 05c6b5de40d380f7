// Collects the warnings that agents keep logging from all servers, and merges them.

import { waitAtMost } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { groupBy } from "../../lib/util/collections/maps.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import type { RepeatedWarning, WarningReport, WriteOptions } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import type { Member } from "../member.ts";
import { listKnownWarnings } from "./known-warnings.ts";
import { SURVEY_TIMEOUT_MS, type SurveyResult } from "./server-survey.ts";

const MAX_LISTED_WARNINGS = 10;
const MAX_LISTED_NODES = 5;

/** Asks the surveyed servers that have warnings, and merges those that the caller may read. */
export async function fetchWarnings(
  context: ServerContext,
  survey: readonly SurveyResult[],
  options: WriteOptions,
  authorizer: Authorizer | undefined,
): Promise<readonly RepeatedWarning[]> {
  const { rpc, platform, settings, members } = context;
  const canReadLog = (node: string): boolean => authorizer?.allows("agent", node, "read") ?? true;
  const canReadNode = (node: string): boolean => authorizer?.allows("node", node, "read") ?? true;
  const calls = survey
    .filter(({ id, stats }) => stats?.hasWarnings && id !== settings.id)
    .map(({ id, address }) => rpc.call({ id, address }, "Internal.Warnings", { options }))
    .map((call) => waitAtMost(platform.clock, SURVEY_TIMEOUT_MS, call).catch(crashOnBug));
  const fetched = (await Promise.all(calls)).flatMap((reports) => reports ?? []);
  const own = listKnownWarnings(context).filter(({ node }) => canReadLog(node));
  const merged = mergeReports([...own, ...fetched]);
  if (merged.length === 0) return [];
  const byHost = new Map(groupBy(members.members(), ({ address }) => address.replace(/:\d+$/, "")));
  return merged.map((each) => ({ ...each, Text: nameAddresses(each.Text, byHost, canReadNode) }));
}

function mergeReports(reports: readonly WarningReport[]): RepeatedWarning[] {
  // A client that has changed its server has a report on both.
  const byNode = new Map(reports.map(({ node, warnings }) => [node, warnings]));
  const rows = [...byNode].flatMap(([node, all]) => all.map((each) => ({ ...each, node })));
  rows.sort((a, b) => b.count - a.count);
  return [...groupBy(rows, ({ key }) => key)].slice(0, MAX_LISTED_WARNINGS).map(([, group]) => ({
    Nodes: group
      .slice(0, MAX_LISTED_NODES)
      .map(({ node, count }) => ({ Name: node, Count: count })),
    NodeCount: group.length,
    Text: group[0]?.text ?? "",
  }));
}

/** Adds a name to each address that belongs to exactly one member. */
function nameAddresses(
  text: string,
  byHost: ReadonlyMap<string, readonly Member[]>,
  canReadNode: (node: string) => boolean,
): string {
  return text.replace(
    /(\b\d+(?:\.\d+){3}|\[[\da-f:]+\]):\d+(?![\d/])/g,
    (address, host: string) => {
      const [member, other] = byHost.get(host) ?? [];
      return member && !other && canReadNode(member.name) ? `${address} (${member.name})` : address;
    },
  );
}
