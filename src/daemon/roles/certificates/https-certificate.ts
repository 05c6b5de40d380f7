// A server holds the key of its cluster's CA, so it can serve HTTPS without certificate files.
import { isIP } from "node:net";
import { type CertificateKeyPair, isRenewalDue, issueCertificate } from "../../../lib/pki/index.ts";
import { type Platform, parseAddress, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { isWildcardAddress } from "../../../model/index.ts";
import type { ClusterRow } from "../../../model/workload/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { AGENT_CERTIFICATE_LIFETIME_MS } from "../limits.ts";

/** Interval at which a server compares its certificate with the cluster's CA and the clock. */
const CHECK_INTERVAL_MS = 1_000;
/** A DNS name, which may begin with a wildcard. A node's name need not be one. */
const HOST_NAME = /^(?=.*[a-z])(\*\.)?[a-z\d-]+(\.[a-z\d-]+)*$/;

interface HttpsIssuerOptions {
  readonly config: RuntimeConfig;
  /** The names of this agent that the API accepts from browsers. */
  readonly ownNames: readonly string[];
  readonly platform: Pick<Platform, "clock" | "jobs" | "log">;
  /** Returns `undefined` until this server has received the cluster's data. */
  readonly getCluster: () => Pick<ClusterRow, "id" | "authority" | "rotation"> | undefined;
  /** Gives the listener a new certificate. */
  readonly install: (pair: CertificateKeyPair) => Promise<void>;
}

/** Issues the listener's certificate, and again at half its lifetime or when the CA changes. */
export async function runHttpsIssuer(
  { config, ownNames, platform, getCluster, install }: HttpsIssuerOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, jobs, log } = platform;
  using job = jobs.add({ name: "HTTPS certificate" });
  let issued: { readonly certificate: string; readonly issuer: string } | undefined;
  const renewIfDue = async (): Promise<void> => {
    const cluster = getCluster();
    if (cluster === undefined) return;
    const { id: organization, authority, rotation } = cluster;
    const now = clock.wall();
    if (issued?.issuer === authority.certificate && !isRenewalDue(issued.certificate, now)) return;
    const addresses = listHttpsNames(config, ownNames);
    const { certificate, key } = await issueCertificate(authority, {
      subject: { commonName: "Kvorum HTTPS API", unit: "https-api", organization },
      addresses,
      now,
      lifetimeMs: AGENT_CERTIFICATE_LIFETIME_MS,
    });
    // With the cross-signed CA, callers that trust only the old one can connect during a rotation.
    await install({ certificate: certificate + (rotation?.crossSigned ?? ""), key });
    issued = { certificate, issuer: authority.certificate };
    log.logger.info("Issued the HTTPS certificate", { names: addresses.join(" ") });
  };
  while (!signal.aborted) {
    // The job reports a failure.
    await job.run(renewIfDue).catch(crashOnBug);
    await sleepUnlessAborted(clock, CHECK_INTERVAL_MS, signal);
  }
}

/** Returns the addresses and names under which callers may reach this server. */
export function listHttpsNames(
  config: RuntimeConfig,
  ownNames: readonly string[],
): readonly string[] {
  const { advertiseAddr, advertiseAddrWan, http, dns } = config;
  const listened = http.secureListen.filter((address) => !address.startsWith("unix:"));
  const names = [
    ...[advertiseAddr, advertiseAddrWan, "127.0.0.1", "::1", "localhost"],
    ...listened.map((address) => parseAddress(address).host),
    ...ownNames.filter((name) => !name.startsWith("*")),
    `consul.service.${dns.domain}`,
    ...http.allowedHosts,
  ].map((name) => name.toLowerCase().replace(/\.$/, ""));
  const isUsable = (name: string): boolean =>
    isIP(name) === 0 ? HOST_NAME.test(name) : !isWildcardAddress(name);
  return [...new Set(names)].filter(isUsable);
}
