import type { ResourceRow } from "../../model/index.ts";
import { NAMESPACE_HOSTS_ANNOTATION } from "../../model/kubernetes/index.ts";
import {
  findCoveringWildcard,
  getRouteTenant,
  listRouteHosts,
  OPERATOR_TENANT,
  parseRoutesFromLabels,
  type RouteRow,
  type ServiceRow,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { HostOwners } from "./host-owners.ts";
import { diffRows } from "./owned-rows.ts";
import type { Steps } from "./steps.ts";

type Claim = readonly [tenant: string, host: string];

/** The owners of route hosts in one view of the store. */
export class HostIndex {
  /** The hosts of stored routes, of route labels and of `assigned`. */
  readonly held = new HostOwners();
  /** The hosts that an operator has assigned to namespaces. */
  readonly assigned = new HostOwners();
  readonly #onChange: (host: string) => void;

  /** `onChange` is called with each host whose holders change, and with the wildcard above it. */
  constructor(onChange: (host: string) => void) {
    this.#onChange = onChange;
  }

  *update(previous: WorkloadStateView | undefined, view: WorkloadStateView): Steps {
    for (const { before, after } of diffRows(previous?.routes, view.routes)) {
      this.#replace(this.held, listRouteClaims(before), listRouteClaims(after));
      yield;
    }
    for (const { before, after } of diffRows(previous?.services, view.services)) {
      this.#replace(this.held, listLabelClaims(before), listLabelClaims(after));
      yield;
    }
  }

  /** Applies a change to a Kubernetes object. */
  updateObject(before: ResourceRow | undefined, after: ResourceRow | undefined): void {
    for (const owners of [this.held, this.assigned])
      this.#replace(owners, listAssignedClaims(before), listAssignedClaims(after));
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

function listRouteClaims(row: RouteRow | undefined): readonly Claim[] {
  return row === undefined
    ? []
    : listRouteHosts(row.spec).map((host) => [getRouteTenant(row.spec), host]);
}

function listLabelClaims(row: ServiceRow | undefined): readonly Claim[] {
  return parseRoutesFromLabels(row?.spec.Labels ?? {}).map(({ host }) => [OPERATOR_TENANT, host]);
}

function listAssignedClaims(row: ResourceRow | undefined): readonly Claim[] {
  if (row?.object.kind !== "Namespace") return [];
  const { name, annotations } = row.object.metadata;
  const hosts = annotations?.[NAMESPACE_HOSTS_ANNOTATION]?.toLowerCase().match(/[^\s,]+/g) ?? [];
  return hosts.map((host) => [name, host === "*" ? "" : host]);
}
