import { createPrivateKey, X509Certificate } from "node:crypto";
import { getValidityPeriod } from "../../lib/pki/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { ClusterProblem } from "../../model/index.ts";
import {
  getRouteTenant,
  listRouteHosts,
  OPERATOR_TENANT,
  type RouteSpec,
  type SecretRow,
  toRouteSpec,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { readKeyPair } from "../route-certificates.ts";

type Subject = Pick<ClusterProblem, "Service" | "Resource">;
type Finding = Pick<ClusterProblem, "Severity" | "Message">;

/** The expiry time of each secret's certificate, or why it is unusable. Parsing takes a while. */
const inspections = new WeakMap<SecretRow, number | string>();

/** Returns the problems with the certificates of routes. Yields after each route and service. */
export function* listCertificateProblems(
  view: WorkloadStateView,
  now: number,
): Generator<void, ClusterProblem[]> {
  const problems: ClusterProblem[] = [];
  const check = (spec: RouteSpec, subject: Subject): void => {
    const add = (Code: ClusterProblem["Code"], findings: readonly Finding[]): void => {
      const worst = findings.find(({ Severity }) => Severity === "critical") ?? findings[0];
      if (worst) problems.push({ ...subject, ...worst, Code, Node: "", Count: findings.length });
    };
    add("certificate-invalid", listSecretFindings(view, spec, now));
    add("certificate-not-issued", listAcmeFindings(view, spec, now));
  };
  for (const [, { spec }] of view.routes.entries()) {
    const isIngress = getRouteTenant(spec) !== OPERATOR_TENANT;
    const Resource = isIngress
      ? `Ingress ${spec.Namespace}/${spec.Owner?.Name}`
      : `Route ${spec.Name}`;
    check(spec, { Service: "", Resource });
    yield;
  }
  for (const [, { spec }] of view.services.entries()) {
    const route = toRouteSpec(spec.Name, spec.Labels);
    if (route !== undefined) check(route, { Service: spec.Name });
    yield;
  }
  return problems;
}

export function listAcmeFindings(view: WorkloadStateView, spec: RouteSpec, now: number): Finding[] {
  return listRouteHosts(spec).flatMap((host) => {
    const { problem = "", issued } = view.certificates.get(host) ?? {};
    if (problem === "") return [];
    if (issued !== undefined && issued.expiresAt <= now)
      return { Severity: "critical", Message: `${host}: The certificate has expired. ${problem}` };
    return { Severity: "warning", Message: `${host}: ${problem}` };
  });
}

export function listSecretFindings(
  view: WorkloadStateView,
  spec: RouteSpec,
  now: number,
): Finding[] {
  return (spec.Tls ?? []).flatMap(({ Hosts, Secret }) => {
    const secret = view.secrets.get(view.idOf("secrets", Secret) ?? "");
    if (secret !== undefined) return inspectSecret(secret, now) ?? [];
    // ACME takes the place of a missing secret, and has its own problems.
    const hosts = Hosts.length > 0 ? Hosts : listRouteHosts(spec);
    const isManaged = (host: string) => view.certificates.get(host.toLowerCase()) !== undefined;
    if (hosts.every(isManaged)) return [];
    const cause = Secret === "" ? "The route names no secret" : `Secret ${Secret} does not exist`;
    const Message = `${cause}, so HTTPS uses a self-signed certificate. Create the secret, or turn on ACME`;
    return { Severity: "warning", Message };
  });
}

function inspectSecret(secret: SecretRow, now: number): Finding | undefined {
  const result = inspections.get(secret) ?? readExpiry(secret);
  inspections.set(secret, result);
  if (typeof result === "number" && result > now) return undefined;
  const reason = typeof result === "number" ? "its certificate has expired" : result;
  return { Severity: "critical", Message: `Replace secret ${secret.spec.Name}: ${reason}` };
}

/** Returns the expiry time of a secret's certificate, or why the proxy cannot use it. */
function readExpiry({ spec }: SecretRow): number | string {
  const pair = readKeyPair(spec);
  if (pair === undefined) return "it must hold a certificate and its key in PEM format";
  try {
    const leaf = new X509Certificate(pair.certificate);
    return leaf.checkPrivateKey(createPrivateKey(pair.key))
      ? getValidityPeriod(leaf).to
      : "its key does not belong to its first certificate";
  } catch (error) {
    return `its certificate or key is invalid (${getErrorMessage(error)})`;
  }
}
