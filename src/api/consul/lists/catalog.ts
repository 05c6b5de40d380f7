import { TimeSlicer } from "../../../lib/platform/index.ts";
import { appendToGroup } from "../../../lib/util/collections/maps.ts";
import { bracketIpv6Host } from "../../../lib/util/net/bracket-ipv6.ts";
import type {
  CatalogNodeDetails,
  InstanceWithChecks,
  ReadMeta,
  ReadOptions,
} from "../../../model/index.ts";
import { CONDITION_STATUSES, type NodeCondition } from "../../../model/workload/index.ts";
import { parseReadOptions, readListFromBackend } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import type { RouteContext } from "../route.ts";
import {
  findWorstCheck,
  forEachRow,
  formatCheckReason,
  limitWait,
  readConditions,
  type UiListHandler,
  type UiListRow,
} from "./row.ts";

/** Lists the instances of the service named in the `under` query parameter. */
export const listInstanceRows: UiListHandler = async (call, context, add) => {
  const instances = await readListFromBackend(call, context, "Health.ServiceNodes", {
    service: call.query.get("under"),
    connect: false,
    tags: [],
    nodeMeta: {},
    near: "",
    options: parseReadOptions(call, context),
  });
  await forEachRow(context, instances, (instance) => add(buildInstanceRow(instance)));
  return instances.meta;
};

/** Lists one row per service, with the status of its worst check. */
export async function readCatalogServiceRows(
  call: HttpApiRequest,
  context: RouteContext,
  { options, add }: { readonly options: ReadOptions; readonly add: (row: UiListRow) => void },
): Promise<ReadMeta> {
  const all = await readListFromBackend(call, context, "Internal.Services", { options });
  const byName = new Map<string, InstanceWithChecks[]>();
  await forEachRow(context, all, (instance) => {
    const { service } = instance.service;
    appendToGroup(byName, service, instance);
  });
  const slices = new TimeSlicer(context.platform.clock);
  for (const [name, instances] of byName) {
    add(serviceRow(name, instances));
    await slices.next();
  }
  return all.meta;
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

export const listNodeRows: UiListHandler = async (call, context, add) => {
  const options = limitWait(parseReadOptions(call, context));
  const nodes = await readListFromBackend(call, context, "Internal.Nodes", { options });
  using _ = nodes.more;
  const leader = await context.backend.call("Status.Leader", { datacenter: options.datacenter });
  const conditions = (await readConditions(call, context)).nodes;
  await forEachRow(context, nodes, (row) =>
    add(nodeRow(row, leader, conditions.get(row.node.node))),
  );
  return nodes.meta;
};

/**
 * Builds a node's row. Its status ignores service checks. `leader` is the leader's Raft address, and
 * `condition` is set for a node of the orchestrator, and for one that nothing checks.
 */
function nodeRow(
  { node, services, checks }: CatalogNodeDetails,
  leader: string,
  condition: NodeCondition | undefined,
): UiListRow {
  const worst = findWorstCheck(checks.filter(({ serviceId }) => serviceId === ""));
  // A node that is ready or unchecked may still have a failing check of its own.
  const showsChecks =
    condition === "ready" || (condition === "unchecked" && worst.check !== undefined);
  const isSpecial = condition !== undefined && !showsChecks;
  const status = isSpecial ? CONDITION_STATUSES[condition] : worst.status;
  const check = condition === "restarting" ? undefined : worst.check;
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
      ...(condition && { Condition: condition }),
      Address: node.address,
      Services: services.length,
      UnhealthyServices: new Set(failing.map(({ serviceId }) => serviceId)).size,
      Leader: services.some(
        ({ id, port }) => id === "consul" && bracketIpv6Host(`${node.address}:${port}`) === leader,
      ),
    }),
  };
}

function buildInstanceRow({ node, service, checks }: InstanceWithChecks): UiListRow {
  const { status, check } = findWorstCheck(checks);
  const host = service.address || node.address;
  const address = service.port === 0 ? host : bracketIpv6Host(`${host}:${service.port}`);
  const tags = service.tags ?? [];
  const { slot, "service-id": serviceId } = service.meta ?? {};
  const task = slot && serviceId ? `${service.service}.${slot === "0" ? node.node : slot}` : "";
  return {
    order: `${task || service.id}\n${node.node}`,
    status,
    search: () => [service.id, task, node.node, address, ...tags].join("\n"),
    toJson: () => ({
      ID: service.id,
      ...(task !== "" && { Task: task }),
      Node: node.node,
      Address: address,
      Status: status,
      Reason: formatCheckReason(check),
      Tags: [...tags],
    }),
  };
}
