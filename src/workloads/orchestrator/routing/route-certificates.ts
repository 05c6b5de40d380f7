import type { TreeDiffEntry } from "../../../lib/util/collections/cow-diff.ts";
import {
  type AcmeChallenge,
  type CertificateRow,
  findCoveringWildcard,
  getRouteTenant,
  type IngressCertificate,
  type IngressRoute,
  listRouteHosts,
  type RouteSpec,
  type SecretSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";

/** Maps each route host that no secret covers to the tenant of its first route. */
export function* findHostsWithoutSecret(
  specs: readonly RouteSpec[],
  certificates: readonly IngressCertificate[],
): Generator<void, ReadonlyMap<string, string>> {
  const covered = new Set(certificates.flatMap(({ hosts }) => hosts));
  const excepted = new Set(certificates.flatMap(({ except = [] }) => except));
  const hosts = new Map<string, string>();
  for (const spec of specs) {
    for (const host of listRouteHosts(spec)) {
      const wildcard = excepted.has(host) ? undefined : findCoveringWildcard(host);
      const isCovered = covered.has(host) || covered.has(wildcard ?? host);
      if (host !== "" && !isCovered && !hosts.has(host)) hosts.set(host, getRouteTenant(spec));
    }
    yield;
  }
  return hosts;
}

/** Reports whether a change to a row affects `listAcmeEntries` or `protectPassword`. */
export function affectsProxy({ before, after }: TreeDiffEntry<CertificateRow>): boolean {
  return (
    before?.issued?.certificate !== after?.issued?.certificate ||
    before?.order?.challenge?.token !== after?.order?.challenge?.token ||
    awaitsCertificate(before) !== awaitsCertificate(after)
  );
}

function awaitsCertificate(row: CertificateRow | undefined): boolean {
  return row?.isManaged === true && !row.isRefused && row.issued === undefined;
}

/**
 * Makes a route with a password redirect to HTTPS while its host awaits an ACME certificate, so
 * that browsers do not send the password unencrypted. The route's own redirect option still wins.
 */
export function protectPassword(view: WorkloadStateView, route: IngressRoute): IngressRoute {
  const { host, options } = route;
  return options?.BasicAuth !== undefined && awaitsCertificate(view.certificates.get(host))
    ? { ...route, options: { RedirectToHttps: true, ...options } }
    : route;
}

/** Returns the ACME certificates and the pending challenges of hosts. Yields per host. */
export function* listAcmeEntries(
  view: WorkloadStateView,
  hosts: Iterable<string>,
): Generator<void, { issued: IngressCertificate[]; challenges: AcmeChallenge[] }> {
  const issued: IngressCertificate[] = [];
  const challenges: AcmeChallenge[] = [];
  for (const host of hosts) {
    yield;
    const row = view.certificates.get(host);
    if (row?.order?.challenge !== undefined) challenges.push({ host, ...row.order.challenge });
    if (row?.issued === undefined) continue;
    const { certificate, key } = row.issued;
    issued.push({ name: host, hosts: [host], certificate, key });
  }
  return { issued, challenges };
}

/**
 * Extracts only the PEM certificates and key from a secret, so that the rest of the secret is not
 * sent to nodes. A Swarm secret stores the certificates and the key in a single value.
 */
export function readKeyPair({
  Data = "",
  Entries,
}: SecretSpec): Pick<IngressCertificate, "certificate" | "key"> | undefined {
  const certificate = extractPemBlocks(Entries?.["tls.crt"] ?? Data, "CERTIFICATE");
  const key = extractPemBlocks(Entries?.["tls.key"] ?? Data, "PRIVATE KEY");
  return certificate === "" || key === "" ? undefined : { certificate, key };
}

function extractPemBlocks(base64: string, type: string): string {
  const pattern = new RegExp(`-----BEGIN (\\w+ )?${type}-----[^-]+-----END \\1${type}-----`, "g");
  return (Buffer.from(base64, "base64").toString("utf8").match(pattern) ?? []).join("\n");
}
