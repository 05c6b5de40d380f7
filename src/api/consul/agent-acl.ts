import type { MetricLabels } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import {
  type CheckDefinition,
  type LocalCheck,
  listRegisteredIds,
  NODE_MAINTENANCE_ID,
  type RegisteredIds,
  SERVICE_MAINTENANCE_PREFIX,
  type ServiceDefinition,
} from "../../model/index.ts";
import type { AgentApi, LocalServiceRegistry, UserEventService } from "./interfaces.ts";

/** The checks that the cluster and the agent add to a node, in lowercase. */
const NODE_CHECK_IDS = ["serfhealth", NODE_MAINTENANCE_ID];

/** Wraps the agent so that every operation enforces the token's ACL rules. */
export function withAclEnforcement(
  agent: AgentApi,
  authorizer: Authorizer,
  nodeName: string,
): AgentApi {
  const requireAgentAccess = (access: "read" | "write"): void =>
    requirePermission(authorizer, authorizer.allows("agent", nodeName, access));
  return {
    checkReadiness: () => agent.checkReadiness(),
    get metrics() {
      requireAgentAccess("read");
      const isVisible = ({ service, volume }: MetricLabels): boolean =>
        authorizer.allowsGlobal("operator", "read") ||
        (service === undefined
          ? volume === undefined
          : authorizer.allows("service", service, "read"));
      const { metrics } = agent;
      return {
        report: () => metrics.report(isVisible),
        prometheus: () => metrics.prometheus(isVisible),
      };
    },
    get profiler() {
      requirePermission(authorizer, authorizer.allowsGlobal("operator", "read"));
      return agent.profiler;
    },
    events: guardedEvents(agent.events, authorizer),
    local: guardedLocal(agent.local, authorizer, nodeName),
    async self() {
      requireAgentAccess("read");
      return agent.self();
    },
    members: async (options) =>
      (await agent.members(options)).filter(({ name }) => authorizer.allows("node", name, "read")),
    suspicions: (options) =>
      agent.suspicions(options).filter(({ name }) => authorizer.allows("node", name, "read")),
    async join(addresses, options) {
      requireAgentAccess("write");
      return agent.join(addresses, options);
    },
    async forceLeave(name, options) {
      requirePermission(authorizer, authorizer.allowsGlobal("operator", "write"));
      return agent.forceLeave(name, options);
    },
    async host() {
      requirePermission(authorizer, authorizer.allowsGlobal("operator", "read"));
      return agent.host();
    },
    async reload() {
      requireAgentAccess("write");
      return agent.reload();
    },
    async leave() {
      requireAgentAccess("write");
      return agent.leave();
    },
  };
}

/** Filters events by ACL. Firing an event is authorized by the servers. */
function guardedEvents(events: UserEventService, authorizer: Authorizer): UserEventService {
  return {
    fire: (event) => events.fire(event),
    recent: () => events.recent().filter(({ name }) => authorizer.allows("event", name, "read")),
    onNext: (run) => events.onNext(run),
  };
}

function guardedLocal(
  local: LocalServiceRegistry,
  authorizer: Authorizer,
  nodeName: string,
): LocalServiceRegistry {
  const onService = (name: string): void =>
    requirePermission(
      authorizer,
      authorizer.allows("service", name, "write"),
      `Missing service:write on ${name}`,
    );
  const requireNodeWrite = (): void =>
    requirePermission(
      authorizer,
      authorizer.allows("node", nodeName, "write"),
      `Missing node:write on ${nodeName}`,
    );
  const authorizeScriptChecks = (checks: readonly CheckDefinition[]): void => {
    if (checks.some(({ args }) => args.length > 0))
      requirePermission(
        authorizer,
        authorizer.allowsGlobal("host", "write"),
        "Missing host:write for a check that runs a program",
      );
  };
  const getServiceName = (id: string): string | undefined => local.service(id)?.service.service;
  const authorizeCheck = ({ serviceId }: Pick<LocalCheck, "serviceId">): void => {
    const name = getServiceName(serviceId);
    if (name === undefined) requireNodeWrite();
    else onService(name);
  };
  const authorizeExistingCheck = (id: string): void => {
    const check = local.checks("").find(({ checkId }) => checkId === id);
    if (check !== undefined) authorizeCheck(check);
  };
  const authorizeExistingService = (id: string): void => {
    const name = getServiceName(id);
    if (name !== undefined) onService(name);
  };
  /**
   * Requires access to the owners of the IDs that a registration takes. The catalog ignores their
   * case. A token that may write the node can remove all of its entries anyway.
   */
  const authorizeTakenIds = (taken: RegisteredIds): void => {
    if (authorizer.allows("node", nodeName, "write")) return;
    const checkIds = new Set(taken.checkIds.map((id) => id.toLowerCase()));
    if (NODE_CHECK_IDS.some((id) => checkIds.has(id))) requireNodeWrite();
    const maintained = [...checkIds]
      .filter((id) => id.startsWith(SERVICE_MAINTENANCE_PREFIX))
      .map((id) => id.slice(SERVICE_MAINTENANCE_PREFIX.length));
    const serviceIds = new Set([...taken.serviceIds, ...maintained].map((id) => id.toLowerCase()));
    for (const { id, service } of local.services(""))
      if (serviceIds.has(id.toLowerCase())) onService(service);
    for (const check of local.checks(""))
      if (checkIds.has(check.checkId.toLowerCase())) authorizeCheck(check);
  };
  return {
    services: (filter) =>
      local.services(filter).filter(({ service }) => authorizer.allows("service", service, "read")),
    checks: (filter, options) =>
      local
        .checks(filter, options)
        .filter(({ serviceId, serviceName }) =>
          serviceId === ""
            ? authorizer.allows("node", nodeName, "read")
            : authorizer.allows("service", serviceName, "read"),
        ),
    // Only called for the checks that `checks` has returned.
    getCheckTiming: (checkId) => local.getCheckTiming(checkId),
    // Read access to a service includes the node checks that affect its health.
    checksOf(serviceId) {
      const name = getServiceName(serviceId);
      return name !== undefined && authorizer.allows("service", name, "read")
        ? local.checksOf(serviceId)
        : [];
    },
    service(id) {
      const found = local.service(id);
      requirePermission(
        authorizer,
        found === undefined || authorizer.allows("service", found.service.service, "read"),
      );
      return found;
    },
    waitForCatalog: () => local.waitForCatalog(),
    onService: (id, run) => local.onService(id, run),
    async registerService(service, how) {
      onService(service.name);
      authorizeExistingService(service.id === "" ? service.name : service.id);
      authorizeTakenIds(listRegisteredIds(service));
      authorizeScriptChecks(checksOf(service));
      return local.registerService(service, how);
    },
    async deregisterService(id, owner) {
      authorizeExistingService(id);
      return local.deregisterService(id, owner);
    },
    async registerCheck(check) {
      authorizeCheck(check);
      authorizeExistingCheck(check.id);
      authorizeTakenIds({ serviceIds: [], checkIds: [check.id || check.name] });
      authorizeScriptChecks([check]);
      return local.registerCheck(check);
    },
    async deregisterCheck(id) {
      authorizeExistingCheck(id);
      return local.deregisterCheck(id);
    },
    async report(checkId, status, text, owner, token) {
      authorizeExistingCheck(checkId);
      return local.report(checkId, status, text, owner, token);
    },
    transitions(checkId) {
      const check = local.checks("").find((one) => one.checkId === checkId);
      requirePermission(
        authorizer,
        check === undefined ||
          (check.serviceId === ""
            ? authorizer.allows("node", nodeName, "read")
            : authorizer.allows("service", check.serviceName, "read")),
      );
      return local.transitions(checkId);
    },
    async serviceMaintenance(id, request) {
      const checks = local.checks("", { includesRemembered: true });
      const name =
        getServiceName(id) ?? checks.find(({ serviceId }) => serviceId === id)?.serviceName;
      if (name !== undefined) onService(name);
      return local.serviceMaintenance(id, request);
    },
    async nodeMaintenance(request) {
      requirePermission(authorizer, authorizer.allows("node", nodeName, "write"));
      return local.nodeMaintenance(request);
    },
  };
}

/** Returns the checks of a service and its sidecar. */
function checksOf({ checks, connect }: ServiceDefinition): readonly CheckDefinition[] {
  return connect?.sidecar === undefined ? checks : [...checks, ...checksOf(connect.sidecar)];
}

/**
 * Throws an error with code `permission-denied` with Consul's message if `allowed` is false.
 * `allowed` must come from the authorizer's most recent check, because the error includes the
 * details of that denial.
 */
export function requirePermission(authorizer: Authorizer, allowed: boolean, missing = ""): void {
  if (!allowed)
    throw new KvorumError(
      "permission-denied",
      missing === "" ? "Permission denied" : `Permission denied: ${missing}`,
      { detail: authorizer.lastDenial },
    );
}
