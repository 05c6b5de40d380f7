import { diffTrees, type TreeDiffEntry } from "../../../lib/util/collections/cow-diff.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { getResource, iterateResources, type ResourceRow } from "../../../model/index.ts";
import { listAssignedHosts } from "../../../model/kubernetes/index.ts";
import {
  type BasicAuthOptions,
  getPasswordFileId,
  getRouteLabels,
  getRulePriority,
  type IngressCertificate,
  type IngressProxyConfig,
  type IngressRoute,
  type PasswordFile,
  type RouteRule,
  type RouteSpec,
  readPasswordFile,
  type ServiceRow,
  toRouteSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { IngressIsolation } from "./ingress-isolation.ts";
import { LooseMatchIndex } from "./loose-paths.ts";
import {
  affectsProxy,
  findHostsWithoutSecret,
  listAcmeEntries,
  protectPassword,
  readKeyPair,
} from "./route-certificates.ts";
import { compareRoutes, type OrderedRoute } from "./route-order.ts";
import { TlsHostIndex } from "./tls-redirects.ts";
import { affectsUnservedPaths, closeUnservedPaths } from "./unserved-restrictions.ts";

interface NamedRow {
  readonly spec: { readonly Name: string };
}

/** Resolves route rows and service labels to the configuration of the nodes' ingress proxies. */
export class IngressResolver {
  /** Routes from labels, by service ID. */
  readonly #labeled = new Map<string, OrderedRoute>();
  /** The services, endpoints and secrets that routes name, whether or not they exist. */
  readonly #references = new Set<string>();
  /** The namespaces that share a host with an operator's route. */
  readonly #sharingNamespaces = new Set<string>();
  /** Whether a rule has a wildcard or no host, and so could match a reserved host. */
  #hasFallbacks = false;
  #ingress: IngressProxyConfig = { routes: [], certificates: [] };
  #backendIds: ReadonlySet<string> = new Set();
  #hostsWithoutSecret: ReadonlyMap<string, string> = new Map();

  /** The current configuration. Its identity changes only if its content does. */
  get ingress(): IngressProxyConfig {
    return this.#ingress;
  }

  /** IDs of the services and endpoints that routes refer to. */
  get backendIds(): ReadonlySet<string> {
    return this.#backendIds;
  }

  /** Maps each host that needs an ACME certificate to its tenant. */
  get hostsWithoutSecret(): ReadonlyMap<string, string> {
    return this.#hostsWithoutSecret;
  }

  /** Applies the changes since the previous view, yielding after each one. */
  *applyView(
    before: WorkloadStateView | undefined,
    view: WorkloadStateView,
  ): Generator<void, void> {
    let isStale =
      before === undefined || diffTrees(before.routes, view.routes).next().done !== true;
    for (const change of diffTrees(before?.services, view.services)) {
      const { key, after } = change;
      const spec = after && toRouteSpec(after.spec.Name, getRouteLabels(after.spec));
      isStale ||= !deepEqual(spec, this.#labeled.get(key)?.spec);
      isStale ||= this.#isReferenced("service", change) && !hasSameBackend(change);
      if (after === undefined || spec === undefined) this.#labeled.delete(key);
      else this.#labeled.set(key, { createIndex: after.createIndex, spec });
      yield;
    }
    if (before !== undefined) {
      for (const change of diffTrees(before.endpoints, view.endpoints))
        isStale ||= this.#isReferenced("endpoint", change);
      for (const change of diffTrees(before.secrets, view.secrets))
        isStale ||= this.#isReferenced("secret", change);
      for (const change of diffTrees(before.certificates, view.certificates))
        isStale ||= affectsProxy(change);
      for (const name of this.#sharingNamespaces)
        isStale ||= !deepEqual(readAssignedHosts(before, name), readAssignedHosts(view, name));
      if (this.#ingress.routes.length > 0)
        for (const change of diffTrees(before.resources, view.resources)) {
          isStale ||= affectsUnservedPaths(view, change);
          isStale ||=
            this.#hasFallbacks &&
            !deepEqual(listReservedHosts(change.before), listReservedHosts(change.after));
          yield;
        }
    }
    if (isStale) yield* this.#resolve(view);
  }

  #isReferenced(kind: string, { before, after }: TreeDiffEntry<NamedRow>): boolean {
    return [before, after].some(
      (row) => row !== undefined && this.#references.has(getReferenceKey(kind, row.spec.Name)),
    );
  }

  /** Returns the valid password files that routes name. */
  *#readPasswordFiles(
    view: WorkloadStateView,
    routes: readonly IngressRoute[],
  ): Generator<void, readonly PasswordFile[]> {
    const wanted = new Map<string, BasicAuthOptions>();
    for (const { options } of routes)
      if (options?.BasicAuth) wanted.set(getPasswordFileId(options.BasicAuth), options.BasicAuth);
    const files: PasswordFile[] = [];
    for (const auth of wanted.values()) {
      this.#references.add(getReferenceKey("secret", auth.Secret));
      const file = readPasswordFile(
        auth,
        view.secrets.get(view.idOf("secrets", auth.Secret) ?? "")?.spec,
      );
      if (!("error" in file)) files.push(file);
      yield;
    }
    return files;
  }

  *#resolve(view: WorkloadStateView): Generator<void, void> {
    const sources: OrderedRoute[] = [];
    const looseMatches = new LooseMatchIndex();
    const tlsHosts = new TlsHostIndex();
    for (const [, row] of view.routes.entries()) {
      sources.push(row);
      looseMatches.add(row.spec);
      tlsHosts.add(row.spec);
      yield;
    }
    // The first of several identical rules wins.
    const specs = [...sources, ...this.#labeled.values()]
      .sort(compareRoutes)
      .map(({ spec }) => spec);
    const routes: IngressRoute[] = [];
    const certificates: IngressCertificate[] = [];
    const isolation = new IngressIsolation((namespace, host) => {
      this.#sharingNamespaces.add(namespace);
      return readAssignedHosts(view, namespace).includes(host);
    });
    this.#sharingNamespaces.clear();
    this.#references.clear();
    for (const spec of specs) {
      for (const rule of spec.Rules) {
        const resolved = { ...resolveRule(view, rule), ...looseMatches.find(spec, rule) };
        const route = protectPassword(view, tlsHosts.addRedirect(spec, resolved));
        routes.push(route);
        isolation.add(spec, route);
        this.#references.add(getReferenceKey(rule.Backend.Kind, rule.Backend.Name));
      }
      yield;
    }
    for (const closed of yield* closeUnservedPaths(view, routes, isolation)) routes.push(closed);
    // The sort is stable, so the oldest of equally restricted rules still wins.
    routes.sort((a, b) => getRulePriority(b.options) - getRulePriority(a.options));
    this.#hasFallbacks = routes.some(({ host }) => host === "" || host.startsWith("*"));
    if (this.#hasFallbacks) yield* reserveHosts(view, isolation);
    for (const barrier of isolation.listBarriers()) routes.push(barrier);
    for (const spec of specs) {
      for (const { Secret } of spec.Tls ?? [])
        this.#references.add(getReferenceKey("secret", Secret));
      certificates.push(...listCertificates(view, spec, isolation));
      yield;
    }
    const needsTls =
      specs.some(({ Tls = [] }) => Tls.length > 0) ||
      routes.some(({ options }) => options?.RedirectToHttps === true);
    const passwordFiles = yield* this.#readPasswordFiles(view, routes);
    this.#hostsWithoutSecret = yield* findHostsWithoutSecret(specs, certificates);
    const { issued, challenges } = yield* listAcmeEntries(view, this.#hostsWithoutSecret.keys());
    const ingress = {
      routes,
      certificates: [...certificates, ...issued],
      ...(needsTls && { needsTls }),
      ...(passwordFiles.length > 0 && { passwordFiles }),
      ...(issued.length > 0 && { httpsHosts: issued.flatMap(({ hosts }) => hosts) }),
      ...(challenges.length > 0 && { challenges }),
    };
    if (deepEqual(ingress, this.#ingress)) return;
    this.#ingress = ingress;
    this.#backendIds = new Set(routes.flatMap(({ backend }) => backend?.id ?? []));
  }
}

function readAssignedHosts({ resources }: WorkloadStateView, namespace: string): readonly string[] {
  return listReservedHosts(getResource(resources, "Namespace", "", namespace));
}

function listReservedHosts(row: ResourceRow | undefined): readonly string[] {
  return row?.object.kind === "Namespace" ? listAssignedHosts(row.object) : [];
}

function* reserveHosts(
  view: WorkloadStateView,
  isolation: IngressIsolation,
): Generator<void, void> {
  for (const { object } of iterateResources(view.resources, "Namespace")) {
    for (const host of listAssignedHosts(object)) isolation.reserve(object.metadata.name, host);
    yield;
  }
}

function getReferenceKey(kind: string, name: string): string {
  return `${kind} ${name.toLowerCase()}`;
}

/** Reports whether a change leaves the name and the named ports of a service as they were. */
function hasSameBackend({ before, after }: TreeDiffEntry<ServiceRow>): boolean {
  const getPorts = (row: ServiceRow | undefined) => row?.spec.TaskTemplate.ContainerSpec?.Ports;
  return before?.spec.Name === after?.spec.Name && deepEqual(getPorts(before), getPorts(after));
}

function resolveRule(
  view: WorkloadStateView,
  { Host, Path, Match, Backend, Options }: RouteRule,
): IngressRoute {
  const backend = resolveBackend(view, Backend);
  return {
    host: Host.toLowerCase(),
    path: Path,
    match: Match,
    ...(backend && { backend }),
    ...(Options && { options: Options }),
  };
}

export function resolveBackend(
  view: WorkloadStateView,
  { Kind, Name, Port }: RouteRule["Backend"],
): IngressRoute["backend"] {
  const id = view.idOf(Kind === "endpoint" ? "endpoints" : "services", Name);
  if (id === undefined) return undefined;
  if (typeof Port === "number") return { id, port: Port };
  const ports =
    Kind === "endpoint"
      ? view.endpoints.get(id)?.spec.Ports
      : view.services.get(id)?.spec.TaskTemplate.ContainerSpec?.Ports;
  const named = ports?.find((port) => port.Name === Port);
  return named && { id, port: named.Port };
}

function listCertificates(
  view: WorkloadStateView,
  spec: RouteSpec,
  isolation: IngressIsolation,
): readonly IngressCertificate[] {
  return (spec.Tls ?? []).flatMap(({ Hosts, Secret }) => {
    const secret = view.secrets.get(view.idOf("secrets", Secret) ?? "");
    const pair = secret && readKeyPair(secret.spec);
    const hosts = isolation.listCertificateHosts(spec, Hosts);
    if (pair === undefined || hosts.length === 0) return [];
    const except = isolation.listForeignHosts(spec, hosts);
    return [{ name: Secret, hosts, ...(except.length > 0 && { except }), ...pair }];
  });
}
