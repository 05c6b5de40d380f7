import { bracketIpv6Host } from "../../../lib/util/bracket-ipv6.ts";
import type { CatalogNodeDetails, InstanceWithChecks, ReadOptions } from "../../../model/index.ts";
import { parseReadOptions, readFromBackend } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import type { RouteContext } from "../route.ts";
import {
  findWorstCheck,
  formatCheckReason,
  type UiListHandler,
  type UiListResult,
  type UiListRow,
} from "./row.ts";

/** Lists one row per service, with the status of its worst check. */
export async function readCatalogServiceRows(
  call: HttpApiRequest,
  context: RouteContext,
  options: ReadOptions,
): Promise<UiListResult> {
  const { value, meta } = await readFromBackend(call, context, "Internal.Services", { options });
  const byName = new Map<string, InstanceWithChecks[]>();
  for (const instance of value) {
    const { service } = instance.service;
    const known = byName.get(service);
    if (known === undefined) byName.set(service, [instance]);
    else known.push(instance);
  }
  return { rows: [...byName].map(([name, instances]) => serviceRow(name, instances)), meta };
}

function serviceRow(name: string, instances: readonly InstanceWithChecks[]): UiListRow {
  const checks =
    instances.length === 1
      ? (instances[0]?.checks ?? [])
      : instances.flatMap((instance) => instance.checks);
  const { status, check } = findWorstCheck(checks);
  const tags = (): string[] => [...new Set(instances.flatMap(({ service }) => service.tags ?? []))];
  const countUnhealthy = (): number =>
    instances.filter((instance) =>
      ["critical", "warning"].includes(findWorstCheck(instance.checks).status),
    ).length;
  return {
    order: name,
    status,
    search: () =>
      [
        name,
        ...tags(),
        ...instances.flatMap(({ node, service }) => [node.node, service.address || node.address]),
      ].join("\n"),
    toJson: () => ({
      Name: name,
      Status: status,
      Reason: formatCheckReason(check),
      Tags: tags().sort(),
      Instances: instances.length,
      Sick: countUnhealthy(),
    }),
  };
}

export const listNodeRows: UiListHandler = async (call, context) => {
  const options = parseReadOptions(call, context);
  const { value, meta } = await readFromBackend(call, context, "Internal.Nodes", { options });
  const leader = await context.backend.call("Status.Leader", { datacenter: options.datacenter });
  return { rows: value.map((node) => nodeRow(node, leader)), meta };
};

/**
 * Builds a node's row. Its status ignores service checks. `leader` is the leader's Raft address.
 */
function nodeRow({ node, services, checks }: CatalogNodeDetails, leader: string): UiListRow {
  const { status, check } = findWorstCheck(checks.filter(({ serviceId }) => serviceId === ""));
  const failing = checks.filter(
    ({ serviceId, status }) => serviceId !== "" && status !== "passing",
  );
  return {
    order: node.node,
    status,
    search: () => `${node.node}\n${node.address}`,
    toJson: () => ({
      Name: node.node,
      Status: status,
      Reason: formatCheckReason(check),
      Address: node.address,
      Services: services.length,
      UnhealthyServices: new Set(failing.map(({ serviceId }) => serviceId)).size,
      Leader: services.some(
        ({ id, port }) => id === "consul" && bracketIpv6Host(`${node.address}:${port}`) === leader,
      ),
    }),
  };
}
