import { KvorumError } from "../../lib/util/errors.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import type { CheckDefinition, LocalCheck, ServiceDefinition } from "../../model/index.ts";
import type { AgentPort, EventPort, LocalPort } from "./ports.ts";

/** The agent as the holder of a token may see and change it. Consul docs, ACL rules: agent, node and service rules. */
export function guardedAgent(agent: AgentPort, may: Authorizer, nodeName: string): AgentPort {
  const onAgent = (access: "read" | "write"): void => need(may, may.allows("agent", nodeName, access));
  return {
    get metrics() {
      onAgent("read");
      return agent.metrics;
    },
    get profiler() {
      need(may, may.allowsGlobal("operator", "read"));
      return agent.profiler;
    },
    events: guardedEvents(agent.events, may),
    local: guardedLocal(agent.local, may, nodeName),
    async self() {
      onAgent("read");
      return agent.self();
    },
    members: async (options) => (await agent.members(options)).filter(({ name }) => may.allows("node", name, "read")),
    suspicions: (options) => agent.suspicions(options).filter(({ name }) => may.allows("node", name, "read")),
    async join(addresses, options) {
      onAgent("write");
      return agent.join(addresses, options);
    },
    async forceLeave(name, options) {
      need(may, may.allowsGlobal("operator", "write"));
      return agent.forceLeave(name, options);
    },
    async host() {
      need(may, may.allowsGlobal("operator", "read"));
      return agent.host();
    },
    async reload() {
      onAgent("write");
      return agent.reload();
    },
    async leave() {
      onAgent("write");
      return agent.leave();
    },
  };
}

/** Servers decide who may fire. */
function guardedEvents(events: EventPort, may: Authorizer): EventPort {
  return {
    fire: (event) => events.fire(event),
    recent: () => events.recent().filter(({ name }) => may.allows("event", name, "read")),
    onNext: (run) => events.onNext(run),
  };
}

function guardedLocal(local: LocalPort, may: Authorizer, nodeName: string): LocalPort {
  const onService = (name: string): void => need(may, may.allows("service", name, "write"), `Missing service:write on ${name}`);
  const onNode = (): void => need(may, may.allows("node", nodeName, "write"), `Missing node:write on ${nodeName}`);
  const onPrograms = (checks: readonly CheckDefinition[]): void => {
    if (checks.some(({ args }) => args.length > 0)) need(may, may.allowsGlobal("host", "write"), "Missing host:write for a check that runs a program");
  };
  const nameOf = (id: string): string | undefined => local.service(id)?.service.service;
  const onCheck = ({ serviceId }: Pick<LocalCheck, "serviceId">): void => {
    const name = nameOf(serviceId);
    if (name === undefined) onNode();
    else onService(name);
  };
  const onKnownCheck = (id: string): void => {
    const check = local.checks("").find(({ checkId }) => checkId === id);
    if (check !== undefined) onCheck(check);
  };
  const onKnownService = (id: string): void => {
    const name = nameOf(id);
    if (name !== undefined) onService(name);
  };
  return {
    services: (filter) => local.services(filter).filter(({ service }) => may.allows("service", service, "read")),
    checks: (filter) =>
      local
        .checks(filter)
        .filter(({ serviceId, serviceName }) => (serviceId === "" ? may.allows("node", nodeName, "read") : may.allows("service", serviceName, "read"))),
    // Who may see a service may know how it fares, also where that is for the node's sake.
    checksOf(serviceId) {
      const name = nameOf(serviceId);
      return name !== undefined && may.allows("service", name, "read") ? local.checksOf(serviceId) : [];
    },
    service(id) {
      const found = local.service(id);
      need(may, found === undefined || may.allows("service", found.service.service, "read"));
      return found;
    },
    onService: (id, run) => local.onService(id, run),
    async registerService(service, how) {
      onService(service.name);
      onKnownService(service.id === "" ? service.name : service.id);
      onPrograms(checksOf(service));
      return local.registerService(service, how);
    },
    async deregisterService(id) {
      onKnownService(id);
      return local.deregisterService(id);
    },
    async registerCheck(check) {
      onCheck(check);
      onKnownCheck(check.id);
      onPrograms([check]);
      return local.registerCheck(check);
    },
    async deregisterCheck(id) {
      onKnownCheck(id);
      return local.deregisterCheck(id);
    },
    async report(checkId, status, text) {
      onKnownCheck(checkId);
      return local.report(checkId, status, text);
    },
    transitions(checkId) {
      const check = local.checks("").find((one) => one.checkId === checkId);
      need(may, check === undefined || (check.serviceId === "" ? may.allows("node", nodeName, "read") : may.allows("service", check.serviceName, "read")));
      return local.transitions(checkId);
    },
    async serviceMaintenance(id, request) {
      onKnownService(id);
      return local.serviceMaintenance(id, request);
    },
    async nodeMaintenance(request) {
      need(may, may.allows("node", nodeName, "write"));
      return local.nodeMaintenance(request);
    },
  };
}

/** Those of its sidecar too. */
function checksOf({ checks, connect }: ServiceDefinition): readonly CheckDefinition[] {
  return connect?.sidecar === undefined ? checks : [...checks, ...checksOf(connect.sidecar)];
}

/** Throws `permission-denied` with Consul's text. `allowed`: what `may` has just said. */
export function need(may: Authorizer, allowed: boolean, missing = ""): void {
  if (!allowed) throw new KvorumError("permission-denied", missing === "" ? "Permission denied" : `Permission denied: ${missing}`, { detail: may.lastDenial });
}
