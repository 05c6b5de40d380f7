import {
  type AutopilotConfig,
  autopilotSchema,
  type CatalogNode,
  type Check,
  checkSchema,
  coordinateSchema,
  type DeregistrationTombstone,
  deregistrationTombstoneSchema,
  type KvEntry,
  type NodeCoordinate,
  nodeSchema,
  type PreparedQuery,
  querySchema,
  type ServiceInstance,
  type Session,
  serviceSchema,
  sessionSchema,
} from "../../../model/index.ts";
import { measureKvEntry } from "../size.ts";
import { buildCompoundKey, normalizeAddress, normalizeNameCase } from "./keys.ts";
import { decodeKvRecord } from "./kv-record.ts";
import { normalizeSessionId } from "./session-id.ts";
import type { TableDefinition } from "./table.ts";

const NONE: readonly string[] = [];

export const NODES_TABLE: TableDefinition<CatalogNode, "id" | "address"> = {
  record: 3,
  stored: nodeSchema,
  key: ({ node }) => normalizeNameCase(node),
  by: {
    id: ({ id }) => (id === "" ? NONE : [normalizeNameCase(id)]),
    address: ({ address, node }) => listAddressKeys(address, node, ""),
  },
  unmeasured: "address",
};

export const SERVICES_TABLE: TableDefinition<ServiceInstance, "name" | "connect" | "address"> = {
  record: 4,
  stored: serviceSchema,
  key: ({ node, id }) => buildCompoundKey(normalizeNameCase(node), normalizeNameCase(id)),
  by: {
    name: ({ service, node, id }) => [
      buildCompoundKey(normalizeNameCase(service), normalizeNameCase(node), normalizeNameCase(id)),
    ],
    /**
     * Indexes proxies by their destination service, and Connect-native instances by their own
     * service.
     */
    connect: (instance) => {
      const name = getConnectServiceName(instance);
      return name === undefined
        ? NONE
        : [
            buildCompoundKey(
              normalizeNameCase(name),
              normalizeNameCase(instance.node),
              normalizeNameCase(instance.id),
            ),
          ];
    },
    address: ({ address, node, id }) => listAddressKeys(address, node, id),
  },
  unmeasured: "address",
};

function listAddressKeys(address: string, node: string, id: string): readonly string[] {
  const ip = normalizeAddress(address);
  return ip === "" ? NONE : [buildCompoundKey(ip, normalizeNameCase(node), normalizeNameCase(id))];
}

/** The fields that determine which services an instance belongs to. */
type ServiceNameFields = Pick<ServiceInstance, "service" | "connect" | "kind" | "proxy">;

/**
 * Returns the name of the service that an instance serves over Connect. This is the instance's own
 * service if it is Connect-native, or the destination service if it is a proxy.
 */
export function getConnectServiceName(instance: ServiceNameFields): string | undefined {
  if (instance.kind === "connect-proxy") {
    const destination = getField(instance.proxy, "DestinationServiceName");
    return typeof destination === "string" ? destination : undefined;
  }
  return getField(instance.connect, "Native") === true ? instance.service : undefined;
}

function getField(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null
    ? (value as Readonly<Record<string, unknown>>)[name]
    : undefined;
}

export const CHECKS_TABLE: TableDefinition<Check, "service" | "instance" | "trouble"> = {
  record: 5,
  stored: checkSchema,
  key: ({ node, checkId }) => buildCompoundKey(normalizeNameCase(node), normalizeNameCase(checkId)),
  by: {
    service: ({ serviceName, node, checkId }) =>
      serviceName === ""
        ? NONE
        : [
            buildCompoundKey(
              normalizeNameCase(serviceName),
              normalizeNameCase(node),
              normalizeNameCase(checkId),
            ),
          ],
    /** Indexed by node and service ID, which is empty for node checks. */
    instance: ({ node, serviceId, checkId }) => [
      buildCompoundKey(
        normalizeNameCase(node),
        normalizeNameCase(serviceId),
        normalizeNameCase(checkId),
      ),
    ],
    /** Indexed by status. Passing checks, the vast majority, are not indexed. */
    trouble: ({ status, node, checkId }) =>
      status === "passing"
        ? NONE
        : [buildCompoundKey(status, normalizeNameCase(node), normalizeNameCase(checkId))],
  },
};

export const SESSIONS_TABLE: TableDefinition<Session, "node" | "check"> = {
  record: 6,
  stored: sessionSchema,
  key: ({ id }) => normalizeSessionId(id),
  by: {
    node: ({ node, id }) => [buildCompoundKey(normalizeNameCase(node), normalizeSessionId(id))],
    check: (session) =>
      getSessionCheckIds(session).map((checkId) =>
        buildCompoundKey(
          normalizeNameCase(session.node),
          normalizeNameCase(checkId),
          normalizeSessionId(session.id),
        ),
      ),
  },
};

/** Returns the IDs of the checks that a session is bound to. */
export function getSessionCheckIds(
  session: Pick<Session, "checks" | "nodeChecks" | "serviceChecks">,
): readonly string[] {
  return [
    ...(session.checks ?? []),
    ...session.nodeChecks,
    ...(session.serviceChecks ?? []).map(({ id }) => id),
  ];
}

export const QUERIES_TABLE: TableDefinition<PreparedQuery, "name" | "session"> = {
  record: 7,
  stored: querySchema,
  key: ({ id }) => id,
  by: {
    name: (query) => (isNamedQuery(query) ? [normalizeNameCase(query.name)] : NONE),
    session: ({ session, id }) =>
      session === "" ? NONE : [buildCompoundKey(normalizeSessionId(session), id)],
  },
};

/**
 * Returns true if the prepared query can be looked up by name. This is always true for a template,
 * because an empty template name matches every name.
 */
export function isNamedQuery({
  name,
  template,
}: Pick<PreparedQuery, "name" | "template">): boolean {
  return name !== "" || template.type !== "";
}

/** The network coordinates table, keyed by node and segment. */
export const COORDINATES_TABLE: TableDefinition<NodeCoordinate> = {
  record: 8,
  stored: coordinateSchema,
  key: ({ node, segment }) => buildCompoundKey(normalizeNameCase(node), segment),
};

/** The key of the table's only row. */
export const AUTOPILOT_KEY = "";
export const AUTOPILOT_TABLE: TableDefinition<AutopilotConfig> = {
  record: 9,
  stored: autopilotSchema,
  key: () => AUTOPILOT_KEY,
};

const KV_RECORD = 11;
export const KV_TABLE: TableDefinition<KvEntry, "session"> = {
  record: KV_RECORD,
  stored: { write: (to, entry) => to.addKv(KV_RECORD, entry), read: decodeKvRecord },
  key: ({ key }) => key,
  /** Indexed by the session that holds the lock. */
  by: { session: ({ session, key }) => (session === "" ? NONE : [buildCompoundKey(session, key)]) },
  weigh: ({ modifyIndex }) => modifyIndex,
  measure: measureKvEntry,
};

/** Records of catalog removals, keyed by node, kind and ID. */
export const CATALOG_TOMBSTONES_TABLE: TableDefinition<DeregistrationTombstone> = {
  record: 13,
  stored: deregistrationTombstoneSchema,
  key: buildCatalogTombstoneKey,
};

export function buildCatalogTombstoneKey({
  node,
  serviceId,
  checkId,
}: Pick<DeregistrationTombstone, "node" | "serviceId" | "checkId">): string {
  return serviceId === ""
    ? buildCompoundKey(normalizeNameCase(node), "check", normalizeNameCase(checkId))
    : buildCompoundKey(normalizeNameCase(node), "service", normalizeNameCase(serviceId));
}
