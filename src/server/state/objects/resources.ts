import { object, text } from "../../../lib/util/schema.ts";
import type { ResourceRow } from "../../../model/index.ts";
import type { Service } from "../../../model/kubernetes/index.ts";
import { TOPIC } from "../topics.ts";
import type { ObjectTable } from "./table.ts";

/** The table of Kubernetes objects. Its IDs are ordered by kind and namespace. */
export const RESOURCE_TABLE: ObjectTable<ResourceRow> = {
  shape: (value, path) => {
    const stored = object(object(value, path)["object"], `${path}.object`);
    text(stored["kind"], `${path}.object.kind`);
    object(stored["metadata"], `${path}.object.metadata`);
  },
  unique: ({ object: stored }) => (stored.kind === "Service" ? listAllocations(stored) : []),
  topics: (before, after) => [TOPIC.resources((after ?? before)?.object.kind ?? "")],
};

/** Returns a service's cluster IP and node ports, which must be unique across all services. */
function listAllocations({ spec: { clusterIP = "None", ports = [] } }: Service): readonly string[] {
  const nodePorts = ports.flatMap(({ nodePort }) => nodePort?.toString() ?? []);
  return clusterIP === "None" ? nodePorts : [clusterIP, ...nodePorts];
}
