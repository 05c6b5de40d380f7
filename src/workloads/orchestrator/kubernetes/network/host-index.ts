import { unescape as decodeEscapes } from "node:querystring";
import { diffTrees } from "../../../../lib/util/collections/cow-diff.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import type { ResourceRow } from "../../../../model/index.ts";
import { listAssignedHosts } from "../../../../model/kubernetes/index.ts";
import {
  findCoveringWildcard,
  getRouteLabels,
  getRouteTenant,
  listRouteHosts,
  type RouteRule,
  type ServiceRow,
  toRouteSpec,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { type IndexedRoute, RuleIndex } from "../rule-index.ts";
import type { Steps } from "../steps.ts";
import { HostOwners } from "./host-owners.ts";

type Claim = readonly [tenant: string, host: string];

/** The owners of route hosts and rules in one view of the store. */
export class HostIndex {
  /** The hosts of stored routes, of route labels and of `assigned`. */
  readonly held = new HostOwners();
  /** The hosts that an operator has assigned to namespaces. */
  readonly assigned = new HostOwners();
  readonly rules: RuleIndex;
  /** The path prefixes of route labels, by host and service ID. */
  readonly #labelPaths = new Map<string, Map<string, readonly string[]>>();
  readonly #onChange: (host: string) => void;

  /**
   * `onChange` is called with each host whose holders change, and with the wildcard above it.
   * `onRuleChange` is called with the key of each rule of a changed route.
   */
  constructor(
    onChange: (host: string) => void = () => {},
    onRuleChange: (key: string) => void = () => {},
  ) {
    this.rules = new RuleIndex(onRuleChange);
    this.#onChange = onChange;
  }

  *update(previous: WorkloadStateView | undefined, view: WorkloadStateView): Steps {
    for (const { before, after } of diffTrees(previous?.routes, view.routes)) {
      this.#replaceRoute(before, after);
      yield;
    }
    for (const { before, after } of diffTrees(previous?.services, view.services)) {
      const [old, current] = [before, after].map(toLabelRoute);
      this.#replaceRoute(old, current);
      if (!deepEqual(old, current)) this.#replaceLabelPaths(old, current);
      yield;
    }
  }

  /** Reports whether several tenants serve a host that no operator has assigned. */
  isSharedWithoutAssignment(host: string): boolean {
    return this.held.countHolders(host) > 1 && this.assigned.countHolders(host) === 0;
  }

  /** Reports whether a namespace's rule would take all requests from a route label. */
  shadowsLabel(namespace: string, { Host, Path, Match }: RouteRule): boolean {
    const host = Host.toLowerCase();
    const prefixes = this.#labelPaths.get(host);
    if (host === "" || Match === "exact" || prefixes === undefined) return false;
    const patterns = [host, findCoveringWildcard(host) ?? host];
    if (patterns.some((pattern) => this.assigned.holds(namespace, pattern))) return false;
    const path = normalizePrefix(Path);
    return [...prefixes.values()].flat().includes(path);
  }

  /** Applies a change to a Kubernetes object. */
  updateObject(before: ResourceRow | undefined, after: ResourceRow | undefined): void {
    for (const owners of [this.held, this.assigned])
      this.#replace(owners, listAssignedClaims(before), listAssignedClaims(after));
  }

  #replaceRoute(before: IndexedRoute | undefined, after: IndexedRoute | undefined): void {
    this.#replace(this.held, listRouteClaims(before), listRouteClaims(after));
    this.rules.replace(before, after);
  }

  #replaceLabelPaths(before: IndexedRoute | undefined, after: IndexedRoute | undefined): void {
    for (const [, host] of listRouteClaims(before)) {
      const services = this.#labelPaths.get(host);
      services?.delete(before?.id ?? "");
      if (services?.size === 0) this.#labelPaths.delete(host);
      this.#onChange(host);
    }
    if (after === undefined) return;
    for (const { Host, Path } of after.spec.Rules) {
      const host = Host.toLowerCase();
      const services = this.#labelPaths.get(host) ?? new Map<string, readonly string[]>();
      services.set(after.id, [...(services.get(after.id) ?? []), normalizePrefix(Path)]);
      this.#labelPaths.set(host, services);
      this.#onChange(host);
    }
  }

  #replace(owners: HostOwners, before: readonly Claim[], after: readonly Claim[]): void {
    const count = ([tenant, host]: Claim, change: 1 | -1): void => {
      if (!owners.count(tenant, host, change)) return;
      this.#onChange(host);
      this.#onChange(findCoveringWildcard(host) ?? host);
    };
    // Add first, so that a claim that remains causes no change.
    for (const claim of after) count(claim, 1);
    for (const claim of before) count(claim, -1);
  }
}

/** Normalizes a path's escapes, slashes and case, and appends a trailing slash. */
function normalizePrefix(path: string): string {
  return `/${decodeEscapes(path)}/`.replace(/\/{2,}/g, "/").toLowerCase();
}

function listRouteClaims(row: IndexedRoute | undefined): readonly Claim[] {
  return row === undefined
    ? []
    : listRouteHosts(row.spec).map((host) => [getRouteTenant(row.spec), host]);
}

/** Returns the route that a service's labels define, if any. */
export function toLabelRoute(row: ServiceRow | undefined): IndexedRoute | undefined {
  const spec = row && toRouteSpec(row.spec.Name, getRouteLabels(row.spec));
  return row && spec && { id: row.id, createIndex: row.createIndex, spec };
}

function listAssignedClaims(row: ResourceRow | undefined): readonly Claim[] {
  if (row?.object.kind !== "Namespace") return [];
  return listAssignedHosts(row.object).map((host) => [row.object.metadata.name, host]);
}
