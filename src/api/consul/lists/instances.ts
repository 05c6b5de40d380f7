import { bracketIpv6Host } from "../../../lib/util/net/bracket-ipv6.ts";
import type { InstanceWithChecks } from "../../../model/index.ts";
import { parseReadOptions, readListFromBackend } from "../reads.ts";
import {
  findWorstCheck,
  forEachRow,
  formatCheckReason,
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
