import { quoteJson } from "../../lib/util/json.ts";
import type { InstanceWithChecks } from "../catalog.ts";
import type { CatalogNodeDetails, QueryExecution } from "../discovery.ts";
import type { PreparedQuery } from "../operator.ts";
import type { ReadMeta } from "../options.ts";
import { writeNode, writeService } from "./catalog.ts";
import { writeCheck } from "./check.ts";
import { writePreparedQuery } from "./query.ts";
import { writeJsonList, writeStringList, writeStringMap } from "./write.ts";

/**
 * Encodes the `internal/ui/node` response, in which unset tags are `null`. The texts of a node's
 * parts form the response when they are joined with commas.
 */
export function writeNodeDetails({ node, services, checks, part }: CatalogNodeDetails): string {
  const head = `{"ID":${quoteJson(node.id)},"Node":${quoteJson(node.node)},"Address":${quoteJson(node.address)},"TaggedAddresses":${writeStringMap(node.taggedAddresses)},"Meta":${writeStringMap(node.meta)},"Services":[`;
  return [
    part?.isFirst === false ? "" : head,
    services.map((service) => writeService(service, "null")).join(","),
    part?.isMiddle === false ? "" : '],"Checks":[',
    checks.map((check) => writeCheck(check, "null")).join(","),
    part?.isLast === false ? "" : "]}",
  ].join("");
}

/** The summary of one service in the web UI. */
interface Summary {
  kind: string;
  readonly tags: Set<string>;
  readonly nodes: string[];
  readonly proxyFor: Set<string>;
  readonly sources: Set<string>;
  readonly checks: Record<string, number>;
}

/** Builds the `internal/ui/services` response, which has one entry per service, sorted by name. */
export class ServiceSummaries {
  readonly #summaries = new Map<string, Summary>();

  add(instances: readonly InstanceWithChecks[]): void {
    for (const instance of instances) {
      const { service } = instance.service;
      const summary = this.#summaries.get(service) ?? {
        kind: "",
        tags: new Set(),
        nodes: [],
        proxyFor: new Set(),
        sources: new Set(),
        checks: {},
      };
      this.#summaries.set(service, summary);
      addTo(summary, instance);
    }
  }

  /** The names of the services, in no particular order. */
  get names(): readonly string[] {
    return [...this.#summaries.keys()];
  }

  /** Encodes the entry of a service, or returns an empty string if it has no instance. */
  readonly write = (name: string): string => {
    const summary = this.#summaries.get(name);
    return summary === undefined ? "" : writeSummary(name, summary);
  };
}

function addTo(summary: Summary, { service, node, checks }: InstanceWithChecks): void {
  summary.kind = service.kind;
  summary.nodes.push(node.node);
  for (const tag of service.tags ?? []) summary.tags.add(tag);
  if (service.kind === "connect-proxy") summary.proxyFor.add(getProxyDestination(service.proxy));
  const source = service.meta?.["external-source"] ?? "";
  if (source !== "") summary.sources.add(source);
  for (const { status } of checks) summary.checks[status] = (summary.checks[status] ?? 0) + 1;
}

function writeSummary(name: string, summary: Summary): string {
  const kind = summary.kind === "" ? "" : `"Kind":${quoteJson(summary.kind)},`;
  const proxyFor =
    summary.proxyFor.size === 0
      ? ""
      : `"ProxyFor":${writeStringList([...summary.proxyFor].sort())},`;
  const count = (status: string): number => summary.checks[status] ?? 0;
  return `{${kind}"Name":${quoteJson(name)},"Tags":${sortedOrNull(summary.tags)},"Nodes":${writeStringList(summary.nodes.sort())},"InstanceCount":${summary.nodes.length},${proxyFor}"ChecksPassing":${count("passing")},"ChecksWarning":${count("warning")},"ChecksCritical":${count("critical")},"ExternalSources":${sortedOrNull(summary.sources)},"GatewayConfig":{}}`;
}

function sortedOrNull(texts: ReadonlySet<string>): string {
  return texts.size === 0 ? "null" : writeStringList([...texts].sort());
}

function getProxyDestination(proxy: unknown): string {
  const name: unknown =
    typeof proxy === "object" && proxy !== null
      ? Reflect.get(proxy, "DestinationServiceName")
      : undefined;
  return typeof name === "string" ? name : "";
}

/**
 * Encodes the read metadata in the body of a prepared query's `execute` or `explain` response.
 * `Index` is always 0, and `LastContact` is in nanoseconds.
 */
function writeMeta({ lastContactMs, knownLeader }: ReadMeta, consistency: string): string {
  return `"Index":0,"LastContact":${Math.trunc(lastContactMs) * 1_000_000},"KnownLeader":${knownLeader},"ConsistencyLevel":${quoteJson(consistency)}`;
}

/**
 * Encodes the text before and after the instances of a `query/…/execute` response. `consistency` is
 * the value of the response header.
 */
export function writeQueryExecutionFrame(
  { found, failovers, meta }: QueryExecution,
  consistency: string,
): { readonly open: string; readonly close: string } {
  return {
    open: `{"Service":${quoteJson(found.service)},"Nodes":[`,
    close: `],"DNS":{"TTL":${quoteJson(found.ttl)}},"Datacenter":${quoteJson(found.datacenter)},"Failovers":${failovers},${writeMeta(meta, consistency)}}`,
  };
}

/** Encodes one instance of a `query/…/execute` response. */
export function writeQueryInstance({ node, service, checks }: InstanceWithChecks): string {
  const shown =
    checks.length === 0 ? "null" : writeJsonList(checks, (check) => writeCheck(check, "null"));
  return `{"Node":${writeNode(node)},"Service":${writeService(service, "null")},"Checks":${shown}}`;
}

/** Encodes the `query/…/explain` response. */
export function writeQueryExplanation(
  query: PreparedQuery,
  meta: ReadMeta,
  consistency: string,
): string {
  return `{"Query":${writePreparedQuery(query)},${writeMeta(meta, consistency)}}`;
}
