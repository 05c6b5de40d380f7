import { type PoolKind, type PoolMember, PSK_TAG } from "../../../cluster/gossip/index.ts";
import type {
  AdmissionRequest,
  DialTarget,
  RpcAdmission,
  RpcTransport,
} from "../../../cluster/rpc/index.ts";
import {
  type Connection,
  type ConnectionOwner,
  type PskContext,
  parseAddress,
} from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { unmapIpv4Address } from "../../../lib/util/net/ip.ts";
import { matchesAnySubnet } from "../../../lib/util/net/subnet.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { AgentTlsManager } from "../agent-security.ts";
import { isAclDefaultDeny } from "./caller-policy.ts";
import { PeerKeys } from "./peer-keys.ts";
import {
  findNamedNetworks,
  getDefaultNetworks,
  isLoopbackIp,
  LOOPBACK_PEERS,
  listensBeyondLoopback,
  type PeerNetworkConfig,
  type PeerNetworks,
} from "./peer-networks.ts";

const REMEDIES =
  "Give all agents a gossip key (encrypt, from `kvorum keygen`) or certificates, or name the networks that you trust in serf_lan_allowed_cidrs";
const FIRST_STEP =
  "A running cluster adds a key in three steps, which the manual describes under Gossip keys";
const ACLS_NEED_PROOF =
  "ACLs deny by default, but any machine could join this cluster as a server and read every key and token";
const KEY_REQUIRED = "The gossip key is required here (encrypt, encrypt_verify_outgoing)";

/** The value of the gossip tag `psk` with which a member says that it can always prove its key. */
export const PROVES_KEY_IN_TLS = "2";

export type PeerAdmissionConfig = PeerNetworkConfig & Pick<RuntimeConfig, "access">;
type Purpose = DialTarget["purpose"];
type TlsState = Pick<AgentTlsManager, "current" | "allowsAutoEncrypt">;
type Pools = Readonly<Record<PoolKind, { members(): readonly PoolMember[] } | undefined>>;

/**
 * Decides which peers may use the ports for RPC and gossip. A peer proves a certificate or the
 * gossip key. An agent that demands neither is *open*, and accepts its peers by their addresses.
 */
export class PeerAdmission implements RpcAdmission {
  readonly #config: PeerAdmissionConfig;
  readonly #tls: TlsState;
  readonly #keys = new PeerKeys();
  readonly #namedNetworks: Readonly<Record<PoolKind, PeerNetworks | undefined>>;
  readonly #defaultNetworks: PeerNetworks;
  /** Whether other machines can connect from networks that the operator has not named. */
  readonly #isReachableByStrangers: boolean;
  #rpc: Pick<RpcTransport, "applyKeyChange"> | undefined;
  #pools: Pools | undefined;

  constructor(config: PeerAdmissionConfig, tls: TlsState) {
    this.#config = config;
    this.#tls = tls;
    const lan = findNamedNetworks(config, "lan");
    this.#namedNetworks = { lan, wan: findNamedNetworks(config, "wan") };
    this.#defaultNetworks = getDefaultNetworks(config);
    this.#isReachableByStrangers = lan === undefined && listensBeyondLoopback(config);
  }

  /** Registers the transport that follows changes of the keys. */
  attachRpc(rpc: Pick<RpcTransport, "applyKeyChange">): void {
    this.#rpc = rpc;
  }

  attachPools(pools: Pools | undefined): void {
    this.#pools = pools;
  }

  /** Replaces the gossip keys of a pool. The first one is its primary key. */
  setKeys(pool: PoolKind, keys: readonly Uint8Array[]): void {
    this.#keys.set(pool, keys);
    this.#rpc?.applyKeyChange();
  }

  /** Whether the agent listens for other machines, but refuses them all to protect its ACLs. */
  get refusesOtherMachines(): boolean {
    return this.#isReachableByStrangers && this.#isOpen && this.#mustProtectAcls;
  }

  /** Whether any machine can join and evade the ACLs, because the gossip key is not enforced. */
  get leavesAclsOpen(): boolean {
    return isAclDefaultDeny(this.#config) && this.#admitsStrangers;
  }

  /** Throws an error with code `permission-denied` if any machine could choose what this one runs. */
  checkMayRunWorkloads(): void {
    if (!this.#admitsStrangers) return;
    throw new KvorumError(
      "permission-denied",
      `This agent starts no workloads, because any machine can join its cluster and could then run programs on it. ${REMEDIES}. ${FIRST_STEP}`,
    );
  }

  /** Returns why a peer's IP address is refused, or `undefined` if it is not. */
  findAddressRefusal(pool: PoolKind, ip: string): string | undefined {
    if (!this.#isOpen) return undefined;
    const named = this.#namedNetworks[pool];
    const protectsAcls = named === undefined && this.#mustProtectAcls;
    const { subnets, refusal } = named ?? (protectsAcls ? LOOPBACK_PEERS : this.#defaultNetworks);
    if (matchesAnySubnet(subnets, ip)) return undefined;
    const address = unmapIpv4Address(ip);
    if (protectsAcls) return `The address ${address} is refused. ${ACLS_NEED_PROOF}. ${REMEDIES}`;
    return `The address ${address} is ${refusal}. Use a gossip key (encrypt) or certificates, or add its network to serf_${pool}_allowed_cidrs`;
  }

  /**
   * An open agent that is closed to other machines must be closed to other users of its own too,
   * because a peer evades both the ACLs and the check for administrators.
   */
  findOwnerRefusal(
    connection: Connection,
    pool: PoolKind = "lan",
  ): Promise<string | undefined> | undefined {
    const isDecidedByOwner =
      this.#isOpen &&
      !this.#admitsStrangers &&
      this.#namedNetworks[pool] === undefined &&
      isLoopbackIp(parseAddress(connection.remote).host);
    return isDecidedByOwner ? connection.identifyOwner?.().then(describeForeignOwner) : undefined;
  }

  getAcceptedKeys(): PskContext | undefined {
    return this.#keys.accepted;
  }

  selectKey({ purpose }: DialTarget): PskContext | undefined {
    return this.#config.gossip.verifyOutgoing ? this.#keys.get(getPool(purpose)) : undefined;
  }

  proveKey(purpose: Purpose, channelBinding: Uint8Array): Uint8Array | undefined {
    return this.#keys.prove(getPool(purpose), channelBinding);
  }

  verifyKeyProof(
    purpose: Purpose,
    channelBinding: Uint8Array,
    proof: Uint8Array,
  ): string | undefined {
    return this.#keys.verify(getPool(purpose), channelBinding, proof);
  }

  findRefusal(request: AdmissionRequest): string | undefined {
    const { certificate, purpose, isIncoming, remote } = request;
    const pool = getPool(purpose);
    const ip = unmapIpv4Address(parseAddress(remote).host);
    const refusal = this.findAddressRefusal(pool, ip);
    // For a connection of its own, this agent has chosen the proof.
    if (refusal !== undefined || !isIncoming || !this.#requiresKey) return refusal;
    const hasCertificate = certificate !== undefined && certificate.verifyError === undefined;
    if (hasCertificate || this.#keys.has(pool, certificate?.keyId)) return undefined;
    return this.#isPreviousVerifyingClient(request, ip) ? undefined : KEY_REQUIRED;
  }

  /**
   * Recognizes a client of the previous release with `verify_outgoing` and no certificate. It
   * cannot prove the key inside TLS, but has done so in gossip, with its ID and address.
   */
  #isPreviousVerifyingClient({ hello, certificate }: AdmissionRequest, ip: string): boolean {
    if (hello.purpose !== "client" || certificate?.channelBinding === undefined) return false;
    const isSource = (member: PoolMember): boolean =>
      member.status === "alive" &&
      member.tags.get("id") === hello.id &&
      member.tags.get(PSK_TAG) !== PROVES_KEY_IN_TLS &&
      (member.ip === ip || (isLoopbackIp(member.ip) && isLoopbackIp(ip)));
    return this.#pools?.lan?.members().some(isSource) === true;
  }

  get #requiresKey(): boolean {
    return this.#keys.get("lan") !== undefined && this.#config.gossip.verifyIncoming;
  }

  /** An agent with a key is open only while its cluster turns that key on, one agent at a time. */
  get #mustProtectAcls(): boolean {
    return isAclDefaultDeny(this.#config) && this.#keys.get("lan") === undefined;
  }

  get #isOpen(): boolean {
    const { server, gossip } = this.#config;
    const { current, allowsAutoEncrypt } = this.#tls;
    // Any caller then gets a client's certificate, and only ACLs limit what a client can do.
    if (allowsAutoEncrypt && !isAclDefaultDeny(this.#config)) return true;
    const checksIncoming = !server || current.verifyIncoming || this.#requiresKey;
    const checksOutgoing = current.verifyOutgoing || (this.#requiresKey && gossip.verifyOutgoing);
    return !checksIncoming || !checksOutgoing;
  }

  get #admitsStrangers(): boolean {
    return this.#isReachableByStrangers && this.#isOpen && !this.#mustProtectAcls;
  }
}

/** Returns the error for an agent that needs other machines, but must refuse them. */
export function createOpenAclsError(): KvorumError {
  return new KvorumError("config", `${ACLS_NEED_PROOF}. ${REMEDIES}. ${FIRST_STEP}`);
}

function getPool(purpose: Purpose): PoolKind {
  return purpose === "datacenter" ? "wan" : "lan";
}

function describeForeignOwner(owner: ConnectionOwner): string | undefined {
  // If the platform cannot identify a connection's user, all local users are trusted.
  if (owner.kind === "privileged" || owner.kind === "unsupported") return undefined;
  const peer = owner.kind === "user" ? `runs as uid ${owner.uid}` : "has no known owner";
  return `Without a key, an agent accepts only peers of root and of its own user, but the peer ${peer}. Run both as one user, give both a gossip key (encrypt), or add 127.0.0.0/8 to serf_lan_allowed_cidrs if you trust all users of this machine`;
}
