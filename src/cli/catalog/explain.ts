import type { Client, Query } from "../../api/client/index.ts";
import { formatAddress } from "../../lib/platform/index.ts";
import {
  type ClusterOverview,
  type ClusterProblem,
  describeProblem,
  explain,
  isMaintenanceCheck,
  type JournalEventJson,
  type OverviewNode,
} from "../../model/index.ts";
import { formatEvent } from "../events.ts";

const MAX_INSTANCES = 50;
const MAX_EVENTS = 10;
/** From the worst to the best. */
const STATUSES = ["critical", "warning", "passing"];

export interface ServiceHealth {
  readonly Node: { readonly Node: string; readonly Address: string };
  readonly Service: {
    readonly ID: string;
    readonly Service: string;
    readonly Address: string;
    readonly Port: number;
    readonly Tags?: readonly string[] | null;
  };
  readonly Checks: readonly Readonly<
    Record<"CheckID" | "Name" | "Status" | "Output" | "Notes", string>
  >[];
}

interface InstanceExplanation {
  readonly id: string;
  readonly node: string;
  readonly address: string;
  readonly status: string;
  /** The checks that do not pass, with their output. */
  readonly reasons: readonly string[];
  readonly remedies: readonly string[];
}

interface DnsInstanceExplanation extends InstanceExplanation {
  /** Whether an agent with `dns_config.fail_open` can return the instance although it fails. */
  readonly canFailOpen: boolean;
}

interface CatalogExplanation {
  readonly kind: "catalog-service";
  readonly name: string;
  readonly summary: string;
  /** The least healthy come first. */
  readonly instances: readonly DnsInstanceExplanation[];
  readonly omitted: number;
  /** The reason and remedy, if the last instance was removed automatically. */
  readonly loss: readonly string[];
  /** The recent registrations and changes of health, oldest first. */
  readonly events: readonly JournalEventJson[];
}

/**
 * Explains a catalog service. Returns `undefined` if it has no instance, loss or recent event.
 * With `staleReason`, any server may respond, and the summary includes that reason.
 */
export async function explainCatalogService(
  client: Client,
  name: string,
  staleReason?: string,
): Promise<CatalogExplanation | undefined> {
  const path = `/v1/health/service/${encodeURIComponent(name)}`;
  const stale = staleReason !== undefined;
  const found = (await readJson<readonly ServiceHealth[]>(client, path, { stale })) ?? [];
  const overview = await readOverview(
    client,
    found.length === 0 ? { service: name, stale } : { stale },
  );
  const lost = found.length === 0 && overview?.Problems.find(({ Code }) => Code === "service-lost");
  const query = { service: name, kind: "check", instances: 1, limit: MAX_EVENTS, stale };
  const events =
    (await readJson<readonly JournalEventJson[]>(client, "/v1/agent/journal", query)) ?? [];
  if (found.length === 0 && !lost && events.length === 0) return undefined;
  const nodes = new Map(overview?.Nodes.map((node) => [node.Name, node]));
  const failOpenInstances = selectFailOpenInstances(found);
  const instances = found
    .map((each) => ({
      ...explainInstance(each, nodes.get(each.Node.Node)),
      canFailOpen: failOpenInstances.has(each),
    }))
    .sort((a, b) => STATUSES.indexOf(a.status) - STATUSES.indexOf(b.status));
  const passing = instances.filter(({ status }) => status === "passing").length;
  const caveat = stale ? `, which may be out of date (${staleReason})` : "";
  return {
    kind: "catalog-service",
    name,
    summary:
      found.length === 0
        ? `no instance in the catalog${caveat}`
        : `${passing} of ${instances.length} passing in the catalog${caveat}`,
    instances: instances.slice(0, MAX_INSTANCES),
    omitted: Math.max(0, instances.length - MAX_INSTANCES),
    loss: lost ? describeLoss(lost) : [],
    events,
  };
}

/** Returns the instances outside maintenance mode that have a DNS name with no passing instance. */
function selectFailOpenInstances(instances: readonly ServiceHealth[]): ReadonlySet<ServiceHealth> {
  // The empty string stands for the service's DNS name that has no tag.
  const listTags = ({ Service }: ServiceHealth): readonly string[] =>
    ["", ...(Service.Tags ?? [])].map((tag) => tag.toLowerCase());
  const passing = instances.filter(({ Checks }) =>
    Checks.every(({ Status }) => Status === "passing"),
  );
  const passingTags = new Set(passing.flatMap(listTags));
  return new Set(
    instances
      .filter((each) => listTags(each).some((tag) => !passingTags.has(tag)))
      .filter(({ Checks }) => !Checks.some(({ CheckID }) => isMaintenanceCheck(CheckID))),
  );
}

/**
 * Describes the effect of `dns_config.fail_open` without checking its value, because the setting
 * can differ among the agents that serve DNS.
 */
function formatStatus(status: string, canFailOpen: boolean): string {
  if (status !== "critical") return status;
  return `critical, not in DNS${canFailOpen ? " unless dns_config.fail_open is set" : ""}`;
}

/** Omits the remedy that suggests `why` itself. */
function describeLoss(problem: ClusterProblem): readonly string[] {
  const Remedies = problem.Remedies?.filter(({ Code }) => Code !== "fix-inspect") ?? [];
  return describeProblem({ ...problem, Remedies }).details;
}

/** Returns the cluster's overview, or `undefined` if the agent does not serve it. */
export function readOverview(client: Client, query: Query): Promise<ClusterOverview | undefined> {
  return readJson(client, "/v1/internal/ui/overview", query);
}

export function formatCatalogExplanation(explanation: CatalogExplanation): readonly string[] {
  const { name, summary, instances, omitted, loss, events } = explanation;
  return [
    `${name}: ${summary}`,
    ...instances.flatMap(({ id, node, address, status, canFailOpen, reasons, remedies }) => [
      `  ${id} on ${node} (${address})  ${formatStatus(status, canFailOpen)}`,
      ...reasons.map((reason) => `    ${reason}`),
      ...remedies.map((remedy) => `    → ${remedy}`),
    ]),
    ...(omitted > 0 ? [`  … and ${omitted} more`] : []),
    ...loss.map((line) => `  ${line}`),
    ...(events.length > 0 ? ["Recent events:"] : []),
    ...events.map((event) => `  ${formatEvent(event)}`),
  ];
}

export function explainInstance(
  { Node, Service, Checks }: ServiceHealth,
  node: OverviewNode | undefined,
): InstanceExplanation {
  const isNotRun = node?.UncheckedServices?.some((id) => id === "" || id === Service.ID);
  const isUnchecked = isNotRun || node?.Condition === "unchecked";
  const remedies = isNotRun
    ? (["fix-check-not-run", "fix-check-type"] as const)
    : (["fix-unchecked"] as const);
  const failing = Checks.filter(({ Status }) => Status !== "passing");
  const worst = failing.find(({ Status }) => Status === "critical") ?? failing[0];
  return {
    id: Service.ID,
    node: Node.Node,
    address: formatAddress(Service.Address || Node.Address, Service.Port),
    status: worst?.Status ?? (isUnchecked ? "unchecked" : "passing"),
    reasons: failing.map(
      ({ Name, Output, Notes }) => `${Name}: ${Output.trim() || Notes || "no output"}`,
    ),
    remedies: isUnchecked ? remedies.map((code) => explain(code).Text) : [],
  };
}

async function readJson<T>(
  client: Client,
  path: string,
  query: Query = {},
): Promise<T | undefined> {
  const { status, body } = await client.call("GET", path, { query });
  return status === 200 ? (JSON.parse(body.toString("utf8")) as T) : undefined;
}
