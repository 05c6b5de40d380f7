import { X509Certificate } from "node:crypto";
import { getValidityPeriod } from "../../../lib/pki/index.ts";
import {
  type CertificateSummary,
  type EndpointRow,
  findCoveringWildcard,
  getRouteLabels,
  type IngressCertificate,
  type RouteRule,
  type RouteSummary,
  type ServiceOwner,
  type ServiceRow,
  toRouteSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { type IndexedRoute, RuleIndex } from "../kubernetes/rule-index.ts";
import { listAcmeFindings, listSecretFindings } from "../overview/certificates.ts";
import { listPublishedPorts, RouteBackendChecker } from "../overview/route-backends.ts";
import { findClosure } from "../overview/routes.ts";
import { IngressResolver } from "../routing/ingress-resolver.ts";
import { describeOwner } from "./service-details.ts";

const MAX_CERTIFICATE_TEXT_LENGTH = 500;
const PORT_DEFAULTS = {
  Type: "routes",
  BackendMissing: false,
  Options: {},
  CertificateProblems: [],
  Status: "passing",
} as const;

/** Parsed certificates, by the stored object that holds them. Parsing takes a while. */
const parsedCertificates = new WeakMap<object, X509Certificate | undefined>();

interface RouteSource extends IndexedRoute {
  readonly owner: ServiceOwner;
}

/** Lists the stored routes, and those in the labels of services. */
export function* listRouteSources(view: WorkloadStateView): Generator<void, RouteSource[]> {
  const sources: RouteSource[] = [];
  for (const [id, { spec, createIndex }] of view.routes.entries()) {
    sources.push({ id, spec, createIndex, owner: describeOwner(spec) });
    yield;
  }
  for (const [id, service] of view.services.entries()) {
    const spec = toRouteSpec(service.spec.Name, getRouteLabels(service.spec));
    if (spec !== undefined)
      sources.push({
        id,
        spec,
        createIndex: service.createIndex,
        owner: describeOwner(service.spec),
      });
    yield;
  }
  return sources;
}

/** Lists the HTTP rules and published ports, or only those of the host or port `name`. */
export function* summarizeRoutes(
  view: WorkloadStateView,
  name: string,
  now: number,
): Generator<void, readonly RouteSummary[]> {
  const certificates = yield* indexCertificates(view);
  const backends = yield* RouteBackendChecker.create(view);
  const routes: RouteSummary[] = [];
  const add = (route: RouteSummary): void => {
    if (name === "" || route.Name === name) routes.push(route);
  };
  const sources = yield* listRouteSources(view);
  const rules = new RuleIndex(() => undefined);
  for (const source of sources) yield rules.replace(undefined, source);
  for (const source of sources)
    for (const [at, rule] of source.spec.Rules.entries()) {
      const facts = describeRule({ view, now, certificates, rules, backends }, source, rule);
      add({ ...facts, ID: `${source.id}/http/${at}`, Owner: source.owner });
      yield;
    }
  for (const [, service] of view.services.entries()) {
    listServicePorts(service).forEach(add);
    yield;
  }
  for (const [, endpoint] of view.endpoints.entries()) {
    listEndpointPorts(endpoint, backends).forEach(add);
    yield;
  }
  return routes;
}

/** Maps each host pattern to its certificate, as the nodes' proxies receive them. */
function* indexCertificates(
  view: WorkloadStateView,
): Generator<void, ReadonlyMap<string, IngressCertificate>> {
  const resolver = new IngressResolver();
  yield* resolver.applyView(undefined, view);
  const byHost = new Map<string, IngressCertificate>();
  for (const certificate of resolver.ingress.certificates) {
    for (const host of certificate.hosts) if (!byHost.has(host)) byHost.set(host, certificate);
    yield;
  }
  return byHost;
}

interface RuleContext {
  readonly backends: RouteBackendChecker;
  readonly rules: RuleIndex;
  readonly view: WorkloadStateView;
  readonly now: number;
  readonly certificates: ReadonlyMap<string, IngressCertificate>;
}

function describeRule(
  { view, now, certificates, rules, backends }: RuleContext,
  source: RouteSource,
  rule: RouteRule,
): Omit<RouteSummary, "ID" | "Owner"> {
  const { spec } = source;
  const host = rule.Host.toLowerCase();
  const patterns = [host, findCoveringWildcard(host) ?? host, ""];
  const served = patterns
    .map((pattern) => certificates.get(pattern))
    .find((each) => each !== undefined && !each.except?.includes(host));
  const Certificate = served && describeCertificate(view, served, host);
  const Tls = (spec.Tls ?? []).filter(
    ({ Hosts }) => Hosts.length === 0 || Hosts.some((one) => patterns.includes(one.toLowerCase())),
  );
  const ofHost = { ...spec, Rules: [rule], Tls };
  const findings = [
    ...listSecretFindings(view, ofHost, now),
    ...listAcmeFindings(view, ofHost, now),
  ];
  const acme = view.certificates.get(host);
  const isOrdering = acme?.isManaged && !acme.isRefused && (!acme.issued || acme.failures > 0);
  const { ClosedCode: _code, ...options } = rule.Options ?? {};
  const Closure = findClosure(view, rule.Options);
  const Conflict = rules.explainShadowing(source, rule);
  const hasWarning = findings.length > 0 || (Closure ?? Conflict) !== undefined;
  const BackendFault = backends.findFault(rule);
  const isBroken =
    BackendFault !== undefined ||
    (Certificate !== undefined && Certificate.ExpiresAt <= now) ||
    findings.some(({ Severity }) => Severity === "critical");
  return {
    Type: "routes",
    Name: host || "*",
    Kind: "http",
    Address: `${host || "*"}${rule.Path}`,
    Backend: rule.Backend,
    BackendMissing: BackendFault?.Code === "route-backend-missing",
    ...(BackendFault && { BackendFault }),
    Options: { ...options, ...(Closure && { Closed: Closure.Text }) },
    ...(Closure && { Closure }),
    ...(Conflict && { Conflict }),
    ...(Certificate && { Certificate }),
    CertificateProblems: findings.map(({ Reason }) => Reason),
    ...(isOrdering && { Order: { Attempts: acme.failures, RetryAt: acme.retryAt } }),
    Status: isBroken ? "critical" : hasWarning ? "warning" : "passing",
  };
}

function describeCertificate(
  view: WorkloadStateView,
  { name, certificate, hosts }: IngressCertificate,
  host: string,
): CertificateSummary | undefined {
  const issued = view.certificates.get(name)?.issued;
  const isAcme = issued?.certificate === certificate;
  const holder = isAcme ? issued : view.secrets.get(view.idOf("secrets", name) ?? "");
  if (holder === undefined) return undefined;
  if (!parsedCertificates.has(holder)) parsedCertificates.set(holder, parseLeaf(certificate));
  const leaf = parsedCertificates.get(holder);
  if (leaf === undefined) return undefined;
  // The proxy serves a certificate without a host only for the routed names that it covers.
  const isNamed = hosts.includes(host) || hosts.includes(findCoveringWildcard(host) ?? host);
  if (!isNamed && leaf.checkHost(host) === undefined) return undefined;
  const { issuer = "", subjectAltName = "" } = leaf;
  const issuerName = issuer.match(/(?<=^(?:O|CN)=).*/gm)?.join(" ") ?? issuer;
  return {
    Issuer: issuerName.slice(0, MAX_CERTIFICATE_TEXT_LENGTH),
    Names: subjectAltName.replace(/DNS:|IP Address:/g, "").slice(0, MAX_CERTIFICATE_TEXT_LENGTH),
    ExpiresAt: getValidityPeriod(leaf).to,
    CoversHost: host === "" || leaf.checkHost(host.replace("*", "any")) !== undefined,
    ...(isAcme ? { RenewAt: issued.renewAt } : { Secret: name }),
  };
}

function parseLeaf(chain: string): X509Certificate | undefined {
  try {
    return new X509Certificate(chain);
  } catch {
    return undefined; // `listSecretFindings` reports the reason.
  }
}

function listServicePorts({ id, spec, endpoint }: ServiceRow): readonly RouteSummary[] {
  return endpoint.ports.map(({ PublishMode, PublishedPort, TargetPort, Protocol = "tcp" }, at) => ({
    ...PORT_DEFAULTS,
    ID: `${id}/port/${at}`,
    Name: String(PublishedPort || "*"),
    Kind: PublishMode === "host" ? "host-port" : "port",
    Address: `${PublishedPort || "*"}/${Protocol}`,
    Owner: describeOwner(spec),
    Backend: { Kind: "service", Name: spec.Name, Port: TargetPort ?? 0 },
  }));
}

function listEndpointPorts(
  { id, spec }: EndpointRow,
  backends: RouteBackendChecker,
): readonly RouteSummary[] {
  return spec.Ports.flatMap((port) => {
    const { Port, Protocol, Restricted } = port;
    const BackendFault = backends.findPortFault(spec, port);
    return listPublishedPorts(port).map((published) => ({
      ...PORT_DEFAULTS,
      ...(BackendFault && { BackendFault, Status: "critical" }),
      ID: `${id}/${Protocol}/${published}`,
      Name: String(published),
      Kind: "port",
      Address: `${published}/${Protocol}`,
      Owner: describeOwner(spec),
      Backend: { Kind: "endpoint", Name: spec.Name, Port },
      Options: Restricted?.Port === published ? { Allow: Restricted.Allow } : {},
    }));
  });
}
