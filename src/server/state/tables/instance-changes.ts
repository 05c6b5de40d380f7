import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import { listInstanceChecks } from "./health-reader.ts";
import { normalizeNameCase } from "./keys.ts";
import { findNode } from "./nodes.ts";
import { findService } from "./services.ts";

/** Adds the final state of each instance that a command has touched to its changes. */
export function* recordInstanceChanges(tx: WriteTx): Steps {
  const { tables } = tx;
  for (const instance of tx.touchedInstances?.values() ?? []) {
    const service = findService(tables, instance.node, instance.id);
    const node = findNode(tables, instance.node);
    const isPresent =
      service !== undefined &&
      node !== undefined &&
      normalizeNameCase(service.service) === normalizeNameCase(instance.service);
    const checks = isPresent ? listInstanceChecks(tables, service) : [];
    const after = isPresent ? { service, node, checks } : undefined;
    tx.changes.push({ kind: "instance", instance, after });
    yield 1;
  }
}
