import { expectObject, stringSchema } from "../../../lib/util/schema.ts";
import type { ResourceRow } from "../../../model/index.ts";
import type { Service } from "../../../model/kubernetes/index.ts";
import type { ObjectTable } from "../objects/table.ts";
import { WATCH_TOPICS } from "../topics.ts";

/** The table of Kubernetes objects. Its IDs are ordered by kind and namespace. */
export const RESOURCE_TABLE: ObjectTable<ResourceRow> = {
  schema: (value, path) => {
    const stored = expectObject(expectObject(value, path)["object"], `${path}.object`);
    stringSchema(stored["kind"], `${path}.object.kind`);
    expectObject(stored["metadata"], `${path}.object.metadata`);
  },
  unique: ({ object: stored }) => (stored.kind === "Service" ? listAllocations(stored) : []),
  groups: ({ object: stored }) => (stored.kind === "Service" ? listNodePortGroups(stored) : []),
  topics: (before, after) => [WATCH_TOPICS.resources((after ?? before)?.object.kind ?? "")],
};

/** Returns a service's cluster IP and node ports, which must be unique across all services. */
function listAllocations({ spec: { clusterIP = "None", ports = [] } }: Service): readonly string[] {
  const nodePorts = ports.flatMap(({ nodePort }) => nodePort?.toString() ?? []);
  return clusterIP === "None" ? nodePorts : [clusterIP, ...nodePorts];
}

/** Returns an index entry for each port that a service opens on the nodes. */
function listNodePortGroups({
  spec: { type, ports = [] },
}: Service): (readonly [string, string])[] {
  return ports
    .flatMap(({ port, nodePort = [] }) => (type === "LoadBalancer" ? [port, nodePort] : nodePort))
    .flat()
    .map((port) => ["port", String(port)]);
}
