import {
  type AutopilotConfig,
  autopilotShape,
  type CatalogNode,
  type Check,
  checkShape,
  coordinateShape,
  type KvEntry,
  type NodeCoordinate,
  nodeShape,
  type PreparedQuery,
  queryShape,
  type Removal,
  removalShape,
  type ServiceInstance,
  type Session,
  serviceShape,
  sessionShape,
} from "../../../model/index.ts";
import { compound, fold } from "./keys.ts";
import { decodeKv } from "./kv-record.ts";
import { foldSessionId } from "./session-id.ts";
import type { TableDefinition } from "./table.ts";

const NONE: readonly string[] = [];

export const NODES: TableDefinition<CatalogNode, "id"> = {
  record: 3,
  stored: nodeShape,
  key: ({ node }) => fold(node),
  by: { id: ({ id }) => (id === "" ? NONE : [fold(id)]) },
};

export const SERVICES: TableDefinition<ServiceInstance, "name" | "connect"> = {
  record: 4,
  stored: serviceShape,
  key: ({ node, id }) => compound(fold(node), fold(id)),
  by: {
    name: ({ service, node, id }) => [compound(fold(service), fold(node), fold(id))],
    /** By the service that it speaks Connect for. */
    connect: (instance) => {
      const name = connectName(instance);
      return name === undefined ? NONE : [compound(fold(name), fold(instance.node), fold(instance.id))];
    },
  },
};

/** An instance, as far as it says of which services it is one. */
export type NamedInstance = Pick<ServiceInstance, "service" | "connect" | "kind" | "proxy">;

/** The service that an instance speaks Connect for: its own when native, its destination when a proxy. */
export function connectName(instance: NamedInstance): string | undefined {
  if (instance.kind === "connect-proxy") {
    const destination = memberOf(instance.proxy, "DestinationServiceName");
    return typeof destination === "string" ? destination : undefined;
  }
  return memberOf(instance.connect, "Native") === true ? instance.service : undefined;
}

function memberOf(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null ? (value as Readonly<Record<string, unknown>>)[name] : undefined;
}

export const CHECKS: TableDefinition<Check, "service" | "instance" | "trouble"> = {
  record: 5,
  stored: checkShape,
  key: ({ node, checkId }) => compound(fold(node), fold(checkId)),
  by: {
    service: ({ serviceName, node, checkId }) => (serviceName === "" ? NONE : [compound(fold(serviceName), fold(node), fold(checkId))]),
    /** By node and service; an empty one for checks of the node itself. */
    instance: ({ node, serviceId, checkId }) => [compound(fold(node), fold(serviceId), fold(checkId))],
    /** By status, unless it passes, as nearly all do: the few others are what is asked for. */
    trouble: ({ status, node, checkId }) => (status === "passing" ? NONE : [compound(status, fold(node), fold(checkId))]),
  },
};

export const SESSIONS: TableDefinition<Session, "node" | "check"> = {
  record: 6,
  stored: sessionShape,
  key: ({ id }) => foldSessionId(id),
  by: {
    node: ({ node, id }) => [compound(fold(node), foldSessionId(id))],
    check: (session) => checksOf(session).map((checkId) => compound(fold(session.node), fold(checkId), foldSessionId(session.id))),
  },
};

/** Ids of the checks that a session is bound to. */
export function checksOf(session: Pick<Session, "checks" | "nodeChecks" | "serviceChecks">): readonly string[] {
  return [...(session.checks ?? []), ...session.nodeChecks, ...(session.serviceChecks ?? []).map(({ id }) => id)];
}

export const QUERIES: TableDefinition<PreparedQuery, "name" | "session"> = {
  record: 7,
  stored: queryShape,
  key: ({ id }) => id,
  by: {
    name: (query) => (isNamed(query) ? [fold(query.name)] : NONE),
    session: ({ session, id }) => (session === "" ? NONE : [compound(foldSessionId(session), id)]),
  },
};

/** A template has a name even when it is empty: it stands for every name that begins with it. */
export function isNamed({ name, template }: Pick<PreparedQuery, "name" | "template">): boolean {
  return name !== "" || template.type !== "";
}

/** By node and segment. */
export const COORDINATES: TableDefinition<NodeCoordinate> = {
  record: 8,
  stored: coordinateShape,
  key: ({ node, segment }) => compound(fold(node), segment),
};

/** The one row's key. */
export const AUTOPILOT_KEY = "";
export const AUTOPILOT: TableDefinition<AutopilotConfig> = { record: 9, stored: autopilotShape, key: () => AUTOPILOT_KEY };

const KV_RECORD = 11;
export const KV: TableDefinition<KvEntry, "session"> = {
  record: KV_RECORD,
  stored: { write: (to, entry) => to.addKv(KV_RECORD, entry), read: decodeKv },
  key: ({ key }) => key,
  /** The keys that a session holds. */
  by: { session: ({ session, key }) => (session === "" ? NONE : [compound(session, key)]) },
  weigh: ({ modifyIndex }) => modifyIndex,
};

/** What was taken out of the catalog for good: by node, kind and id. */
export const REMOVALS: TableDefinition<Removal> = { record: 13, stored: removalShape, key: removalKey };

export function removalKey({ node, serviceId, checkId }: Pick<Removal, "node" | "serviceId" | "checkId">): string {
  return serviceId === "" ? compound(fold(node), "check", fold(checkId)) : compound(fold(node), "service", fold(serviceId));
}
