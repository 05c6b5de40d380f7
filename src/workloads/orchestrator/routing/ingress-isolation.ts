import { appendToGroup } from "../../../lib/util/collections/maps.ts";
import {
  findCoveringWildcard,
  getRouteTenant,
  getRulePriority,
  type IngressRoute,
  listRouteHosts,
  OPERATOR_TENANT,
  type RouteSpec,
} from "../../../model/workload/index.ts";

/** The stored rules for one host. */
interface HostRules {
  readonly tenants: Set<string>;
  /** The default route that applies to each tenant. */
  readonly defaults: Map<string, IngressRoute>;
  coversAllPaths: boolean;
}

function createHostRules(): HostRules {
  return { tenants: new Set(), defaults: new Map(), coversAllPaths: false };
}

/**
 * Keeps each tenant's fallback rules and certificates away from other tenants' hosts. A tenant owns
 * the hosts of its stored rules, because the Ingress controller stores no rule for a foreign host.
 */
export class IngressIsolation {
  readonly #hosts = new Map<string, HostRules>();
  /** Maps each wildcard to the host names below it that have rules. */
  readonly #covered = new Map<string, string[]>();
  /** The hosts without rules that an operator has assigned to namespaces. */
  readonly #reserved = new Map<string, HostRules>();
  readonly #isAssigned: (namespace: string, host: string) => boolean;

  /** `isAssigned` reports whether an operator has assigned a host to a namespace. */
  constructor(isAssigned: (namespace: string, host: string) => boolean) {
    this.#isAssigned = isAssigned;
  }

  /** Records a rule of `spec`. All rules must be added, oldest first, before any other call. */
  add(spec: RouteSpec, route: IngressRoute): void {
    const tenant = getRouteTenant(spec);
    const rules = this.#hosts.get(route.host) ?? this.#addHost(route.host);
    rules.tenants.add(tenant);
    const rival = rules.defaults.get(tenant);
    const wins =
      rival === undefined || getRulePriority(route.options) > getRulePriority(rival.options);
    if (route.match === "default" && wins) rules.defaults.set(tenant, route);
    rules.coversAllPaths ||= route.match === "prefix" && route.path === "/";
  }

  /** Records that a host is assigned to a namespace, so that it gets a barrier without any rule. */
  reserve(namespace: string, host: string): void {
    if (this.#hosts.has(host)) return;
    const rules = this.#reserved.get(host) ?? createHostRules();
    rules.tenants.add(namespace);
    this.#reserved.set(host, rules);
  }

  /**
   * Returns a last route for each host whose unmatched paths would otherwise reach another
   * namespace's wildcard, rule without a host, or default backend.
   */
  listBarriers(): readonly IngressRoute[] {
    const anyHost = this.#hosts.get("");
    const hosts = [...this.#hosts, ...this.#reserved];
    return hosts.flatMap(([host, { tenants, defaults, coversAllPaths }]) => {
      if (host === "" || coversAllPaths) return [];
      const next = this.#findWildcardRules(host) ?? anyHost;
      const isForeign = (tenant: string) => tenant !== OPERATOR_TENANT && !tenants.has(tenant);
      if (![...(next?.tenants ?? [])].some(isForeign)) return [];
      const fallback = [...defaults, ...(anyHost?.defaults ?? [])].find(([of]) => !isForeign(of));
      return { ...(fallback?.[1] ?? { isUnrouted: true }), host, path: "/", match: "prefix" };
    });
  }

  /**
   * Returns the server names for which a certificate of `spec` is served. A namespace's certificate
   * without hosts stands for the hosts of the route's own rules. It is not served for a host that
   * also has an operator's route, unless the operator has assigned the host to the namespace.
   */
  listCertificateHosts(spec: RouteSpec, requested: readonly string[]): readonly string[] {
    const tenant = getRouteTenant(spec);
    const hosts = requested.map((host) => host.toLowerCase());
    if (tenant === OPERATOR_TENANT) return hosts.length === 0 ? [""] : hosts;
    const isOwn = (host: string): boolean => this.isOwn(tenant, host);
    if (hosts.length === 0) return listRouteHosts(spec).filter(isOwn);
    return hosts.flatMap((host) => {
      // Namespaces often hold copies of one wildcard certificate. Each serves its own hosts.
      const covered = this.#hosts.has(host) && isOwn(host) ? [] : (this.#covered.get(host) ?? []);
      return isOwn(host) && covered.every(isOwn) ? [host] : covered.filter(isOwn);
    });
  }

  /** Returns the names below the wildcards in `hosts` that belong to another tenant. */
  listForeignHosts(spec: RouteSpec, hosts: readonly string[]): readonly string[] {
    const tenant = getRouteTenant(spec);
    if (tenant === OPERATOR_TENANT) return [];
    return hosts
      .flatMap((host) => this.#covered.get(host) ?? [])
      .filter((host) => !this.isOwn(tenant, host));
  }

  /** Reports whether a tenant has the most specific rules for a host, and no operator does. */
  isOwn(tenant: string, host: string): boolean {
    const patterns = [host, findCoveringWildcard(host) ?? host];
    const pattern = patterns.find((each) => this.#hosts.has(each)) ?? "";
    const tenants = this.#hosts.get(pattern)?.tenants;
    if (tenants?.has(tenant) !== true) return false;
    return !tenants.has(OPERATOR_TENANT) || this.#isAssigned(tenant, pattern);
  }

  #findWildcardRules(host: string): HostRules | undefined {
    const wildcard = findCoveringWildcard(host);
    return wildcard === undefined ? undefined : this.#hosts.get(wildcard);
  }

  #addHost(host: string): HostRules {
    const rules = createHostRules();
    this.#hosts.set(host, rules);
    const wildcard = findCoveringWildcard(host);
    if (wildcard === undefined) return rules;
    appendToGroup(this.#covered, wildcard, host);
    return rules;
  }
}
