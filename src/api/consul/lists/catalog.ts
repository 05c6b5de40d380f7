import type { CheckedInstance, NodeWithAll } from "../../../model/index.ts";
import { ask, readOptions } from "../reads.ts";
import { type List, type ListRow, reasonOf, worstOf } from "./row.ts";

/** One row a service, with what its worst check says. */
export const services: List = async (call, context) => {
  const { value, meta } = await ask(call, context, "Internal.Services", { options: readOptions(call, context) });
  const byName = new Map<string, CheckedInstance[]>();
  for (const instance of value) {
    const { service } = instance.service;
    const known = byName.get(service);
    if (known === undefined) byName.set(service, [instance]);
    else known.push(instance);
  }
  return { rows: [...byName].map(([name, instances]) => serviceRow(name, instances)), meta };
};

function serviceRow(name: string, instances: readonly CheckedInstance[]): ListRow {
  const checks = instances.length === 1 ? (instances[0]?.checks ?? []) : instances.flatMap((instance) => instance.checks);
  const { status, check } = worstOf(checks);
  const tags = (): string[] => [...new Set(instances.flatMap(({ service }) => service.tags ?? []))];
  const sick = (): number => instances.filter((instance) => ["critical", "warning"].includes(worstOf(instance.checks).status)).length;
  return {
    order: name,
    status,
    search: () => [name, ...tags(), ...instances.flatMap(({ node, service }) => [node.node, service.address || node.address])].join("\n"),
    shown: () => ({ Name: name, Status: status, Reason: reasonOf(check), Tags: tags().sort(), Instances: instances.length, Sick: sick() }),
  };
}

export const nodes: List = async (call, context) => {
  const { value, meta } = await ask(call, context, "Internal.Nodes", { options: readOptions(call, context) });
  return { rows: value.map(nodeRow), meta };
};

function nodeRow({ node, services, checks }: NodeWithAll): ListRow {
  const { status, check } = worstOf(checks);
  return {
    order: node.node,
    status,
    search: () => `${node.node}\n${node.address}`,
    shown: () => ({ Name: node.node, Status: status, Reason: reasonOf(check), Address: node.address, Services: services.length }),
  };
}
