import { createPrivateKey, X509Certificate } from "node:crypto";
import { isIPv4 } from "node:net";
import { createSecureContext } from "node:tls";
import { getValidityPeriod } from "../../../lib/pki/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { type ClusterProblem, type Explanation, explain } from "../../../model/index.ts";
import { formatTime } from "../../../model/kubernetes/index.ts";
import {
  findCoveringWildcard,
  getRouteTenant,
  listRouteHosts,
  OPERATOR_TENANT,
  type RouteSpec,
  readCertificateProblem,
  type SecretRow,
  toRouteSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { readKeyPair } from "../routing/route-certificates.ts";

/** How long before its expiry the certificate in a route's secret becomes a problem. */
const CERTIFICATE_EXPIRY_WARNING_MS = 14 * 86_400_000;

type Subject = Pick<ClusterProblem, "Service" | "Resource">;
type Finding = Pick<ClusterProblem, "Severity"> & {
  readonly Reason: Explanation;
  readonly Code?: "certificate-expiring";
};

/** Each secret's certificate, or why it is unusable. Parsing takes a while. */
const inspections = new WeakMap<SecretRow, X509Certificate | Explanation>();

/** Returns the problems with the certificates of routes. Yields after each route and service. */
export function* listCertificateProblems(
  view: WorkloadStateView,
  now: number,
): Generator<void, ClusterProblem[]> {
  const problems: ClusterProblem[] = [];
  yield* visitRoutes(view, (spec, subject) => {
    const add = (Code: ClusterProblem["Code"], findings: readonly Finding[]): void => {
      const worst = findings.find(({ Severity }) => Severity === "critical") ?? findings[0];
      if (worst === undefined) return;
      const details = { ...worst, Message: worst.Reason.Text };
      problems.push({ ...subject, Code, ...details, Node: "", Count: findings.length });
    };
    add("certificate-invalid", listSecretFindings(view, spec, now));
    add("certificate-not-issued", listAcmeFindings(view, spec, now));
  });
  return problems;
}

/** Returns when the certificates of routes expire, in Unix milliseconds, by their secrets' names. */
export function* listCertificateExpiries(
  view: WorkloadStateView,
): Generator<void, ReadonlyMap<string, number>> {
  const expiries = new Map<string, number>();
  yield* visitRoutes(view, ({ Tls = [] }) => {
    for (const { Secret } of Tls) {
      const secret = view.secrets.get(view.idOf("secrets", Secret) ?? "");
      const leaf = secret && getLeaf(secret);
      if (leaf && !("Code" in leaf)) expiries.set(Secret, getValidityPeriod(leaf).to);
    }
  });
  return expiries;
}

function* visitRoutes(
  view: WorkloadStateView,
  visit: (spec: RouteSpec, subject: Subject) => void,
): Generator<void> {
  for (const [, { spec }] of view.routes.entries()) {
    const isIngress = getRouteTenant(spec) !== OPERATOR_TENANT;
    const Resource = isIngress
      ? `Ingress ${spec.Namespace}/${spec.Owner?.Name}`
      : `Route ${spec.Name}`;
    visit(spec, { Service: "", Resource });
    yield;
  }
  for (const [, { spec }] of view.services.entries()) {
    const route = toRouteSpec(spec.Name, spec.Labels);
    if (route !== undefined) visit(route, { Service: spec.Name });
    yield;
  }
}

export function listAcmeFindings(view: WorkloadStateView, spec: RouteSpec, now: number): Finding[] {
  return listRouteHosts(spec).flatMap((host) => {
    const row = view.certificates.get(host);
    const Reason = row && readCertificateProblem(row);
    if (row === undefined || Reason === undefined) return [];
    const { problem, issued } = row;
    if (issued !== undefined && issued.expiresAt <= now)
      return {
        Severity: "critical",
        Reason: explain("acme-expired", { name: host, text: problem }),
      };
    return { Severity: "warning", Reason };
  });
}

export function listSecretFindings(
  view: WorkloadStateView,
  spec: RouteSpec,
  now: number,
): Finding[] {
  return (spec.Tls ?? []).flatMap(({ Hosts, Secret }) => {
    const secret = view.secrets.get(view.idOf("secrets", Secret) ?? "");
    if (secret !== undefined)
      return inspectSecret(secret, listServedHosts(spec, Secret), now) ?? [];
    // ACME takes the place of a missing secret, and has its own problems.
    const hosts = Hosts.length > 0 ? Hosts : listRouteHosts(spec);
    const isManaged = (host: string) => view.certificates.get(host.toLowerCase()) !== undefined;
    if (hosts.every(isManaged)) return [];
    const code = Secret === "" ? "certificate-unnamed" : "certificate-no-secret";
    return { Severity: "warning", Reason: explain(code, { name: Secret }) };
  });
}

/** Returns the named hosts of a route that get their certificate from the secret. */
function listServedHosts(spec: RouteSpec, secretName: string): readonly string[] {
  const findEntry = (pattern: string | undefined) =>
    spec.Tls?.find(
      ({ Hosts }) => Hosts.length === 0 || Hosts.some((one) => one.toLowerCase() === pattern),
    );
  return listRouteHosts(spec).filter((host) => {
    const entry = findEntry(host) ?? findEntry(findCoveringWildcard(host));
    return host !== "" && entry?.Secret === secretName;
  });
}

function inspectSecret(
  secret: SecretRow,
  hosts: readonly string[],
  now: number,
): Finding | undefined {
  const leaf = getLeaf(secret);
  const report = (Severity: Finding["Severity"], reason: Explanation): Finding => ({
    Severity,
    Reason: explain("replace-secret", { name: secret.spec.Name, reason }),
  });
  if ("Code" in leaf) return report("critical", leaf);
  const expiresAt = getValidityPeriod(leaf).to;
  if (expiresAt <= now) return report("critical", explain("certificate-expired"));
  const host = hosts.find((one) => !isValidFor(leaf, one));
  // This is only a warning, because a load balancer in front may not verify the name.
  if (host !== undefined) return report("warning", explain("certificate-host", { name: host }));
  if (expiresAt - now > CERTIFICATE_EXPIRY_WARNING_MS) return undefined;
  const reason = explain("certificate-expires", { time: formatTime(expiresAt) });
  return { ...report("warning", reason), Code: "certificate-expiring" };
}

function getLeaf(secret: SecretRow): X509Certificate | Explanation {
  const leaf = inspections.get(secret) ?? readLeaf(secret);
  inspections.set(secret, leaf);
  return leaf;
}

function isValidFor(leaf: X509Certificate, host: string): boolean {
  if (isIPv4(host)) return leaf.checkIP(host) !== undefined;
  // To OpenSSL, a leading dot means any subdomain. A wildcard route may serve only a few names.
  return leaf.checkHost(host.replace(/^\*/, "")) !== undefined;
}

/** Returns a secret's first certificate, or why the proxy cannot use it. */
function readLeaf({ spec }: SecretRow): X509Certificate | Explanation {
  const pair = readKeyPair(spec);
  if (pair === undefined) return explain("certificate-format");
  try {
    const leaf = new X509Certificate(pair.certificate);
    if (!leaf.checkPrivateKey(createPrivateKey(pair.key))) return explain("certificate-key");
    // The proxy also rejects a damaged intermediate certificate, and a key that is too weak.
    createSecureContext({ cert: pair.certificate, key: pair.key });
    return leaf;
  } catch (error) {
    return explain("certificate-unreadable", { text: getErrorMessage(error) });
  }
}
