import { type PoolKind, type PoolMember, PSK_TAG } from "../../../cluster/gossip/index.ts";
import type {
  AdmissionRequest,
  DialTarget,
  RpcAdmission,
  RpcTransport,
} from "../../../cluster/rpc/index.ts";
import { type PskContext, parseAddress } from "../../../lib/platform/index.ts";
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
const KEY_REQUIRED = "The gossip key is required here (encrypt, encrypt_verify_outgoing)";

export type PeerAdmissionConfig = PeerNetworkConfig & Pick<RuntimeConfig, "access">;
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

  /** Throws an error with code `config` if any machine could join, and so evade the ACLs. */
  checkProtectsAcls(): void {
    if (!this.#mustProtectAcls || !this.#admitsStrangers) return;
    throw new KvorumError(
      "config",
      `ACLs deny by default, but any machine could join this cluster as a server and read every key and token. ${REMEDIES}. ${FIRST_STEP}`,
    );
  }

  /** Whether any machine can join and evade the ACLs, because the gossip key is not enforced. */
  get leavesAclsOpen(): boolean {
    return isAclDefaultDeny(this.#config) && !this.#mustProtectAcls && this.#admitsStrangers;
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
    // An agent that must protect its ACLs becomes open only by a reload, or between two swarms.
    const unnamed = this.#mustProtectAcls ? LOOPBACK_PEERS : this.#defaultNetworks;
    const { subnets, refusal } = this.#namedNetworks[pool] ?? unnamed;
    if (matchesAnySubnet(subnets, ip)) return undefined;
    return `The address ${unmapIpv4Address(ip)} is ${refusal}. Use a gossip key (encrypt) or certificates, or add its network to serf_${pool}_allowed_cidrs`;
  }

  getAcceptedKeys(): PskContext | undefined {
    return this.#keys.accepted;
  }

  selectKey({ address, purpose }: DialTarget): PskContext | undefined {
    const pool = getPool(purpose);
    const key = this.#keys.get(pool);
    if (key === undefined || !this.#config.gossip.verifyOutgoing) return undefined;
    const { host, port } = parseAddress(address);
    const isTarget = ({ ip, tags }: PoolMember): boolean =>
      ip === host && tags.get("port") === String(port);
    const servers = this.#listLiveMembers(pool).filter(isTarget);
    return servers.length > 0 && servers.every(lacksKeySupport) ? undefined : key;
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
    return this.#findKeyRefusal(request, pool, ip);
  }

  /**
   * Refuses a peer without a proof, unless it is a live member that cannot prove the key here,
   * although it has done so in gossip. Such a member runs 0.8.0, or it is a client with
   * `verify_outgoing` and no certificate of its own, because a handshake cannot both use a key and
   * show a certificate.
   */
  #findKeyRefusal(request: AdmissionRequest, pool: PoolKind, ip: string): string | undefined {
    const { hello, certificate } = request;
    const isClient = hello.purpose === "client";
    const isVerifyingClient =
      isClient && certificate !== undefined && certificate.keyId === undefined;
    const members = this.#listLiveMembers(pool).filter(
      (member) =>
        member.tags.get("id") === hello.id && (isVerifyingClient || lacksKeySupport(member)),
    );
    const isSource = (member: PoolMember): boolean =>
      member.ip === ip || (isLoopbackIp(member.ip) && isLoopbackIp(ip));
    if (members.some(isSource)) return undefined;
    const outdated = members.find(lacksKeySupport);
    if (outdated === undefined) return KEY_REQUIRED;
    // A client with a secondary or translated address would lose its last server in the upgrade.
    const { subnets } = this.#namedNetworks[pool] ?? this.#defaultNetworks;
    if (isClient && matchesAnySubnet(subnets, ip)) return undefined;
    return `${KEY_REQUIRED}. An agent of 0.8.0 cannot prove it, and this one connects from ${ip} instead of its advertised address ${outdated.ip}. Upgrade it`;
  }

  #listLiveMembers(pool: PoolKind): readonly PoolMember[] {
    return this.#pools?.[pool]?.members().filter(({ status }) => status === "alive") ?? [];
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
    return this.#isReachableByStrangers && this.#isOpen;
  }
}

function getPool(purpose: DialTarget["purpose"]): PoolKind {
  return purpose === "datacenter" ? "wan" : "lan";
}

function lacksKeySupport({ tags }: PoolMember): boolean {
  return !tags.has(PSK_TAG);
}
