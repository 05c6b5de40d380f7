import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { STABLE_SHAPE } from "../../../lib/util/stable-shape.ts";
import { metaFault, type ServiceInstance } from "../../../model/index.ts";
import { Refusal } from "../outcome.ts";
import { TOPIC } from "../reading.ts";
import type { WriteTx } from "../tx.ts";
import { deleteCheck } from "./checks.ts";
import { connectName } from "./definitions.ts";
import { compound, fold, under } from "./keys.ts";
import { bumpNode } from "./node-index.ts";
import { forgetRemoval } from "./removals.ts";
import { bumpNames, bumpService, extinguishService } from "./service-index.ts";
import type { Tables } from "./tables.ts";

export type ServiceGiven = Omit<ServiceInstance, "createIndex" | "modifyIndex">;

export function findService(tables: Tables, node: string, id: string): ServiceInstance | undefined {
  return tables.services.rows.get(compound(fold(node), fold(id)));
}

/** Sets an instance of a service. Writing the same again moves nothing. Throws `Refusal`. */
export function ensureService(tx: WriteTx, given: ServiceGiven): void {
  const { tables } = tx;
  if (tables.nodes.rows.get(fold(given.node)) === undefined) throw new Refusal("Missing node registration");
  const old = findService(tables, given.node, given.id);
  const fault = metaFault(given.meta, given.kind);
  if (fault !== undefined) throw new Refusal(`Invalid Service Meta for node ${given.node} and serviceID ${given.id}: ${fault}`);
  if (given.id === "") throw new Refusal("failed inserting service: object missing primary index");
  forgetRemoval(tx, { node: given.node, serviceId: given.id, checkId: "" });
  const instance: ServiceInstance = { ...STABLE_SHAPE, ...given, createIndex: old?.createIndex ?? tx.index, modifyIndex: tx.index };
  if (old !== undefined && deepEqual({ ...old, modifyIndex: 0 }, { ...instance, modifyIndex: 0 })) return;
  tables.services.put(instance);
  if (old !== undefined) {
    // An instance under another name has left its old service. Consul 1.8.7 forgets to move that one's index.
    if (fold(old.service) !== fold(instance.service)) left(tx, old);
    else if (connectName(old) !== connectName(instance)) bumpService(tx, old);
  }
  changed(tx, instance);
  if (old?.service !== instance.service || !deepEqual(old.tags, instance.tags)) bumpNames(tx);
  bumpService(tx, instance);
}

/** Removes an instance and its checks; nothing happens when there is none. */
export function deleteService(tx: WriteTx, node: string, id: string): void {
  const { tables } = tx;
  const instance = findService(tables, node, id);
  if (instance === undefined) return;
  for (const check of tables.checks.by.instance.valuesUnder(under(fold(node), fold(id)))) deleteCheck(tx, node, check.checkId);
  tx.bump("checks");
  tables.services.remove(compound(fold(node), fold(id)));
  changed(tx, instance);
  bumpNames(tx);
  left(tx, instance);
}

function left(tx: WriteTx, instance: ServiceInstance): void {
  const next = tx.tables.services.by.name.ceiling(under(fold(instance.service)));
  if (next?.startsWith(under(fold(instance.service))) === true) bumpService(tx, instance);
  else extinguishService(tx, instance);
}

function changed(tx: WriteTx, instance: ServiceInstance): void {
  tx.bump("services");
  bumpNode(tx, "node", instance.node);
  tx.changedTopic(TOPIC.services);
  tx.changedTopic(TOPIC.node(fold(instance.node)));
}
