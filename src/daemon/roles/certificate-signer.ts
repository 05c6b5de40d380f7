import type { CertificateSigner, Rpc, SignedCertificate, SigningRequest } from "../../cluster/rpc/index.ts";
import { type IssueRequest, sign } from "../../lib/pki/index.ts";
import type { Clock, TlsPeer } from "../../lib/platform/index.ts";
import { inBackground } from "../../lib/util/background.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { agentAuthorityOf, type ClusterRow, type NodeRole, trustedAuthorities } from "../../model/index.ts";
import { type StateStore, type SwarmView, WatchSet } from "../../server/state/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { type AgentSecurity, SWARM_DOMAIN } from "./agent-security.ts";
import { certificateLifeMs } from "./certificate-expiry.ts";
import type { Introductions } from "./introductions.ts";
import type { NodePlatform } from "./options.ts";

/** Whom a certificate of the cluster's own authority is for. */
export interface CertifiedAgent {
  readonly agentId: string;
  readonly role: NodeRole;
  readonly clusterId: string;
  readonly datacenter: string;
  readonly domain: string;
  /** Milliseconds since 1970. */
  readonly now: number;
  readonly lifeMs: number;
}

/** What the cluster decides about each certificate that it issues. */
export function issuedBy({ id, spec }: ClusterRow): Pick<CertifiedAgent, "clusterId" | "lifeMs"> {
  return { clusterId: id, lifeMs: certificateLifeMs(spec.CAConfig.NodeCertExpiry) };
}

/** What a certificate says of an agent: by its names others tell servers from clients (`verify_server_hostname`). */
export function certificateOf({ agentId, role, clusterId, datacenter, domain, now, lifeMs }: CertifiedAgent): IssueRequest {
  const kind = role === "manager" ? "server" : "client";
  return {
    subject: { commonName: agentId, unit: `swarm-${role}`, organization: clusterId },
    addresses: [`${kind}.${datacenter}.${domain.replace(/\.$/, "")}`, "localhost", "127.0.0.1"],
    now,
    lifeMs,
  };
}

export interface SignerOptions {
  readonly view: () => SwarmView;
  readonly clock: Pick<Clock, "wall">;
  readonly datacenter: string;
  readonly domain: string;
  /** Clients that show no certificate get one too. `auto_encrypt.allow_tls`. */
  readonly givesToClients: () => boolean;
  /** Gives settings to an agent with a signed token. Rejects with `permission-denied`. `auto_config.authorization` */
  readonly introductions: Introductions | undefined;
  /** Whom this server believes besides the cluster's own authority, as PEM. */
  readonly authorities: () => readonly string[];
}

/** Signs for nodes of the swarm, as what the cluster wants them to be, and for clients where that is allowed. */
export function certificateSigner(options: SignerOptions): CertificateSigner {
  const { view, clock, datacenter, domain, authorities } = options;
  return async ({ request, agentId, introduction }, caller) => {
    const { cluster, nodes } = view();
    if (cluster === undefined) throw new KvorumError("unavailable", "The cluster has no authority yet");
    refuseServersId(nodes, { agentId, caller });
    if (introduction !== undefined) {
      const settings = await introducedBy(options, introduction, caller);
      const about = certificateOf({ agentId, role: "worker", domain, ...issuedBy(cluster), datacenter, now: clock.wall() });
      return { ...shownIn(cluster, await sign(agentAuthorityOf(cluster), request, about), authorities()), settings };
    }
    const node = [...nodes.entries()].map(([, row]) => row).find((row) => row.agentId === caller?.name);
    const known = node !== undefined && caller?.fault === undefined && node.agentId === agentId;
    if (!known && !mayBeClient(options, { agentId, caller }))
      throw new KvorumError("permission-denied", "No certificates are given to clients here (auto_encrypt.allow_tls)");
    const about = known ? { agentId, role: node.spec.Role, domain: SWARM_DOMAIN } : { agentId, role: "worker" as const, domain };
    const certificate = await sign(agentAuthorityOf(cluster), request, certificateOf({ ...about, ...issuedBy(cluster), datacenter, now: clock.wall() }));
    return shownIn(cluster, certificate, authorities());
  };
}

/** A certificate as an agent shows it, and whom that agent is to believe. */
export function shownIn(cluster: ClusterRow, certificate: string, others: readonly string[] = []): SignedCertificate {
  return { certificate: certificate + (cluster.rotation?.crossSigned ?? ""), authorities: [...new Set([...trustedAuthorities(cluster), ...others])] };
}

/** An agent says itself who it is. With a certificate of a server's id it could ask for that server's own next. A client that is being promoted is none yet. */
function refuseServersId(nodes: SwarmView["nodes"], { agentId, caller }: { readonly agentId: string; readonly caller: TlsPeer | undefined }): void {
  if (caller?.fault === undefined && caller?.name === agentId) return;
  for (const [, node] of nodes.entries())
    if (node.agentId === agentId && node.spec.Role === "manager" && node.observedRole !== "worker")
      throw new KvorumError("permission-denied", `Agent ID ${agentId} belongs to server ${node.agentName}`);
}

/** One without a certificate, where everybody is given one, or with the one that it was given as a client before. */
function mayBeClient(
  { givesToClients, introductions }: SignerOptions,
  { agentId, caller }: { readonly agentId: string; readonly caller: TlsPeer | undefined },
): boolean {
  if (caller === undefined) return false;
  const renews = introductions !== undefined && caller.fault === undefined && caller.name !== "" && caller.name === agentId;
  return renews || givesToClients();
}

/** What it gives is secret, so nobody gets it in plain text. */
async function introducedBy(
  { introductions }: SignerOptions,
  introduction: NonNullable<SigningRequest["introduction"]>,
  caller: TlsPeer | undefined,
): Promise<Readonly<Record<string, unknown>>> {
  if (introductions === undefined) throw new KvorumError("permission-denied", "Permission denied: Auto Config is disabled");
  if (caller === undefined) throw new KvorumError("permission-denied", "Permission denied: settings are given by TLS alone");
  return introductions.settingsFor(introduction);
}

export interface GivingOptions {
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
  readonly rpc: Rpc;
  readonly security: AgentSecurity;
  readonly state: StateStore;
  readonly introductions: Introductions | undefined;
}

/** A server signs for those who ask, and believes what the cluster's authority has signed. */
export function giveCertificates({ config, platform, rpc, security, state, introductions }: GivingOptions): Disposable {
  const logger = platform.log.logger.named("server");
  rpc.signCertificates(
    certificateSigner({
      view: () => state.swarm.view(),
      clock: platform.clock,
      datacenter: config.datacenter,
      domain: config.dns.domain,
      givesToClients: () => security.givesToEverybody,
      introductions,
      authorities: () => security.ownAuthorities,
    }),
  );
  let armed: Disposable | undefined;
  const look = (): void => {
    const watch = new WatchSet();
    state.swarm.watch(watch, "clusters");
    armed = watch.wait(look);
    const { cluster } = state.swarm.view();
    if (cluster !== undefined)
      inBackground(security.trust(trustedAuthorities(cluster)), (error) => logger.warn("Cannot believe the cluster's authority", { error: messageOf(error) }));
  };
  look();
  return { [Symbol.dispose]: () => armed?.[Symbol.dispose]() };
}
