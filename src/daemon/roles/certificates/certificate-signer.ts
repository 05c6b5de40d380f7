import type {
  CertificateSigner,
  RpcTransport,
  SignedCertificate,
  SigningRequest,
} from "../../../cluster/rpc/index.ts";
import {
  CERTIFICATE_BACKDATE_MS,
  type CertificateIssueRequest,
  signCsr,
} from "../../../lib/pki/index.ts";
import type { Clock, TlsPeer } from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  type ClusterRow,
  getAgentCa,
  getTrustedCaCertificates,
  type NodeRole,
} from "../../../model/workload/index.ts";
import { type StateStore, WatchSet, type WorkloadStateView } from "../../../server/state/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { type AgentTlsManager, SWARM_DOMAIN } from "../agent-security.ts";
import type { NodePlatform } from "../options.ts";
import type { AutoConfigServer } from "./auto-config-server.ts";
import { parseCertificateLifetimeMs } from "./certificate-expiry.ts";

/** The agent for which the cluster's CA issues a certificate. */
export interface AgentCertificateParams {
  readonly agentId: string;
  readonly role: NodeRole;
  readonly clusterId: string;
  readonly datacenter: string;
  readonly domain: string;
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly lifetimeMs: number;
}

/** Returns the cluster ID, the time and the lifetime for a new certificate of an agent. */
export function getCertificateIssuanceSettings(
  cluster: ClusterRow,
  agentId: string,
  now: number,
): Pick<AgentCertificateParams, "clusterId" | "now" | "lifetimeMs"> {
  // A certificate's date tells whether it is from before a removal. That date has whole seconds, and
  // this clock may be behind the one that timed the removal.
  const earliest = (findRevocationTime(cluster, agentId) ?? 0) + 1_000;
  return {
    clusterId: cluster.id,
    now: Math.max(now, earliest),
    lifetimeMs: parseCertificateLifetimeMs(cluster.spec.CAConfig.NodeCertExpiry),
  };
}

/** Reports whether a certificate was issued before the last removal of its node. */
export function isCertificateRevoked(
  cluster: ClusterRow | undefined,
  { name, validFrom = 0 }: TlsPeer,
): boolean {
  const revokedAt = findRevocationTime(cluster, name);
  return revokedAt !== undefined && validFrom + CERTIFICATE_BACKDATE_MS <= revokedAt;
}

/**
 * Builds the fields of an agent's certificate. Its DNS name distinguishes servers from clients
 * (`verify_server_hostname`).
 */
export function buildCertificateIssueRequest({
  agentId,
  role,
  clusterId,
  datacenter,
  domain,
  now,
  lifetimeMs,
}: AgentCertificateParams): CertificateIssueRequest {
  const kind = role === "manager" ? "server" : "client";
  return {
    subject: { commonName: agentId, unit: `swarm-${role}`, organization: clusterId },
    addresses: [`${kind}.${datacenter}.${domain.replace(/\.$/, "")}`, "localhost", "127.0.0.1"],
    now,
    lifetimeMs,
  };
}

export interface CertificateSignerOptions {
  readonly view: () => WorkloadStateView;
  readonly clock: Pick<Clock, "wall">;
  readonly datacenter: string;
  readonly domain: string;
  /** Returns whether clients without a certificate may obtain one (`auto_encrypt.allow_tls`). */
  readonly allowsClientRequests: () => boolean;
  /**
   * Returns settings to agents with a valid intro token, and rejects others with
   * `permission-denied` (`auto_config.authorization`).
   */
  readonly autoConfigServer: AutoConfigServer | undefined;
  /** Returns the CAs that this server trusts in addition to the cluster's own, in PEM format. */
  readonly authorities: () => readonly string[];
}

/**
 * Creates the certificate signer. It issues each swarm node a certificate for the node's desired
 * role. If enabled, it also issues certificates to client agents.
 */
export function createCertificateSigner(options: CertificateSignerOptions): CertificateSigner {
  const { view, clock, datacenter, domain, authorities } = options;
  return async ({ request, agentId, introduction }, caller) => {
    const { cluster, nodes } = view();
    if (cluster === undefined) throw new KvorumError("unavailable", "The cluster has no CA yet");
    rejectServerImpersonation(nodes, { agentId, caller });
    if (introduction !== undefined) {
      const settings = await getAutoConfigSettings(options, introduction, caller);
      const fields = buildCertificateIssueRequest({
        agentId,
        role: "worker",
        domain,
        ...getCertificateIssuanceSettings(cluster, agentId, clock.wall()),
        datacenter,
      });
      return {
        ...toSignedCertificate(
          cluster,
          await signCsr(getAgentCa(cluster), request, fields),
          authorities(),
        ),
        settings,
      };
    }
    const node = [...nodes.entries()]
      .map(([, row]) => row)
      .find((row) => row.agentId === caller?.name);
    const isSwarmNode =
      node?.agentId === agentId &&
      caller !== undefined &&
      caller.verifyError === undefined &&
      !isCertificateRevoked(cluster, caller);
    if (!isSwarmNode && !mayBeClient(options, { agentId, caller }))
      throw new KvorumError(
        "permission-denied",
        "This server does not issue certificates to clients (auto_encrypt.allow_tls)",
      );
    const fields = isSwarmNode
      ? { agentId, role: node.spec.Role, domain: SWARM_DOMAIN }
      : { agentId, role: "worker" as const, domain };
    const { clusterId, now, lifetimeMs } = getCertificateIssuanceSettings(
      cluster,
      agentId,
      clock.wall(),
    );
    // If the caller's certificate was issued in the future, either that clock was wrong or this one
    // is. The new certificate covers both times, so that it is valid whichever is corrected.
    const previousFrom = isSwarmNode ? (caller?.validFrom ?? now) : now;
    const certificate = await signCsr(
      getAgentCa(cluster),
      request,
      buildCertificateIssueRequest({
        ...fields,
        clusterId,
        lifetimeMs: lifetimeMs + Math.max(0, previousFrom - now),
        datacenter,
        now,
      }),
    );
    return toSignedCertificate(cluster, certificate, authorities());
  };
}

/** Returns the certificate chain that an agent presents and the CAs that it should trust. */
export function toSignedCertificate(
  cluster: ClusterRow,
  certificate: string,
  others: readonly string[] = [],
): SignedCertificate {
  return {
    certificate: certificate + (cluster.rotation?.crossSigned ?? ""),
    authorities: [...new Set([...getTrustedCaCertificates(cluster), ...others])],
  };
}

/**
 * Rejects a signing request for a server's agent ID, unless the caller presents that server's
 * certificate. Without this check, an attacker could get a client certificate with that ID and then
 * use it to obtain a server certificate. A worker whose promotion has not completed is not treated
 * as a server.
 */
function rejectServerImpersonation(
  nodes: WorkloadStateView["nodes"],
  { agentId, caller }: { readonly agentId: string; readonly caller: TlsPeer | undefined },
): void {
  if (caller?.verifyError === undefined && caller?.name === agentId) return;
  for (const [, node] of nodes.entries())
    if (node.agentId === agentId && node.spec.Role === "manager" && node.observedRole !== "worker")
      throw new KvorumError(
        "permission-denied",
        `Agent ID ${agentId} belongs to server ${node.agentName}`,
      );
}

/**
 * Reports whether the caller may obtain a client certificate. It may if `auto_encrypt.allow_tls` is
 * enabled, or if it is renewing its own `auto_config` certificate.
 */
function mayBeClient(
  { allowsClientRequests, autoConfigServer }: CertificateSignerOptions,
  { agentId, caller }: { readonly agentId: string; readonly caller: TlsPeer | undefined },
): boolean {
  if (caller === undefined) return false;
  const renews =
    autoConfigServer !== undefined &&
    caller.verifyError === undefined &&
    caller.name !== "" &&
    caller.name === agentId;
  return renews || allowsClientRequests();
}

/** Returns the `auto_config` settings. Requires TLS, because they contain secrets. */
async function getAutoConfigSettings(
  { autoConfigServer }: CertificateSignerOptions,
  introduction: NonNullable<SigningRequest["introduction"]>,
  caller: TlsPeer | undefined,
): Promise<Readonly<Record<string, unknown>>> {
  if (autoConfigServer === undefined)
    throw new KvorumError("permission-denied", "Permission denied: Auto Config is disabled");
  if (caller === undefined)
    throw new KvorumError("permission-denied", "Permission denied: Auto Config requires TLS");
  return autoConfigServer.getSettings(introduction);
}

export interface CertificateServiceOptions {
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
  readonly rpc: RpcTransport;
  readonly security: AgentTlsManager;
  readonly state: StateStore;
  readonly autoConfigServer: AutoConfigServer | undefined;
}

/** Makes a server handle signing requests and trust the cluster's CAs. */
export function serveCertificateRequests({
  config,
  platform,
  rpc,
  security,
  state,
  autoConfigServer,
}: CertificateServiceOptions): Disposable {
  const logger = platform.log.logger.named("server");
  rpc.signCertificates(
    createCertificateSigner({
      view: () => state.workloads.view(),
      clock: platform.clock,
      datacenter: config.datacenter,
      domain: config.dns.domain,
      allowsClientRequests: () => security.allowsAutoEncrypt,
      autoConfigServer,
      authorities: () => security.configuredCas,
    }),
  );
  let subscription: Disposable | undefined;
  const update = (): void => {
    const watch = new WatchSet();
    state.workloads.watch(watch, "clusters");
    subscription = watch.wait(update);
    const { cluster } = state.workloads.view();
    if (cluster !== undefined)
      runInBackground(security.trust(getTrustedCaCertificates(cluster)), (error) =>
        logger.warn("Failed to trust the cluster's CA", { error }),
      );
  };
  update();
  return { [Symbol.dispose]: () => subscription?.[Symbol.dispose]() };
}

/** Returns the Unix time in milliseconds up to which an agent's certificates are revoked, if any. */
function findRevocationTime(cluster: ClusterRow | undefined, agentId: string): number | undefined {
  const times = [cluster?.removedAgents?.[agentId], cluster?.rejoinedAgents?.[agentId]];
  // An ID such as `constructor` finds a property of every object.
  return times.find((time) => typeof time === "number");
}
