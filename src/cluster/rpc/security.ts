import type { Connection, PskContext, TlsContext, TlsPeer } from "../../lib/platform/index.ts";
import type { RpcBackend } from "../../model/index.ts";
import type { ConnectionPurpose, DialTarget, HelloMessage } from "./hello.ts";

/**
 * The TLS settings for RPC connections. They follow Consul's `verify_incoming` and related options.
 */
export interface RpcTlsConfig {
  /** The certificates and CAs, or `undefined` if none are configured and TLS is unavailable. */
  readonly context: TlsContext | undefined;
  /** Whether incoming connections must use TLS with a trusted certificate. */
  readonly verifyIncoming: boolean;
  /** Whether outgoing connections use TLS and require a trusted certificate. */
  readonly verifyOutgoing: boolean;
  /**
   * Whether servers must present a certificate for `server.DATACENTER.DOMAIN`, so that a client
   * cannot impersonate one.
   */
  readonly verifyServerHostname: boolean;
  readonly domain: string;
  /**
   * Whether clients without a certificate may connect solely to request one
   * (`auto_encrypt.allow_tls`, `auto_config.authorization`).
   */
  readonly givesCertificates: boolean;
}

export const PLAINTEXT_RPC_CONFIG: RpcTlsConfig = {
  context: undefined,
  verifyIncoming: false,
  verifyOutgoing: false,
  verifyServerHostname: false,
  domain: "consul",
  givesCertificates: false,
};

/** Returns the DNS name in the certificates of a datacenter's servers. */
export function getServerCertificateName({ domain }: RpcTlsConfig, datacenter: string): string {
  return `server.${datacenter}.${domain.replace(/\.$/, "")}`;
}

/** Verifies a server's certificate. Returns the reason to reject it, or `undefined`. */
export function verifyServerPeer(
  security: RpcTlsConfig,
  peer: TlsPeer,
  datacenter: string,
): string | undefined {
  if (peer.verifyError !== undefined) return formatRejection(peer, peer.verifyError);
  const name = getServerCertificateName(security, datacenter);
  return security.verifyServerHostname && !peer.isFor(name)
    ? formatRejection(peer, `it is not for ${name}`)
    : undefined;
}

export const TLS_REQUIRED_MESSAGE = "TLS is required here (verify_incoming)";

/**
 * Verifies an incoming connection. Returns the reason to reject it, or `undefined`. `peer` is
 * `undefined` for plaintext.
 */
export function verifyIncomingPeer(
  security: RpcTlsConfig,
  peer: TlsPeer | undefined,
  { purpose, datacenter }: HelloMessage,
): string | undefined {
  if (!security.verifyIncoming) return undefined;
  if (peer === undefined) return TLS_REQUIRED_MESSAGE;
  // If the peer claims to be a server, also verify the name in its certificate. A client that posed
  // as a server would receive all stored data.
  return purpose === "client" && peer.verifyError === undefined
    ? undefined
    : verifyServerPeer(security, peer, datacenter);
}

function formatRejection({ name }: TlsPeer, reason: string): string {
  return name === "" ? "No certificate was presented" : `Certificate "${name}" refused: ${reason}`;
}

/** Reports whether a peer that failed verification may stay connected to request a certificate. */
export function mayRequestCertificate(
  { givesCertificates }: RpcTlsConfig,
  peer: TlsPeer | undefined,
  { purpose }: HelloMessage,
): boolean {
  return givesCertificates && purpose === "client" && peer?.name === "";
}

/** The other end of a connection that has completed its handshake. */
export interface RpcPeer {
  readonly hello: HelloMessage;
  /** The peer's TLS identity, or `undefined` on a plaintext connection. */
  readonly certificate: TlsPeer | undefined;
}

/**
 * The server name that announces a handshake with a pre-shared key. It comes early in the client's
 * first message, so a server can choose between its keys and its certificate without parsing TLS.
 */
export const PSK_SERVER_NAME = "psk.kvorum.invalid";

/** A connection whose peer has sent its hello. */
export interface AdmissionRequest extends RpcPeer {
  /** The peer's `ip:port`. */
  readonly remote: string;
  readonly purpose: ConnectionPurpose;
  readonly isIncoming: boolean;
}

/** Decides which peers belong to the cluster, where certificates alone do not. */
export interface RpcAdmission {
  /** Returns the keys that an incoming connection may prove, if there are any. */
  getAcceptedKeys(): PskContext | undefined;
  /** Returns the key for a connection without certificates, or `undefined` for plaintext. */
  selectKey(to: DialTarget): PskContext | undefined;
  /** Returns the proof of the key for a TLS session with certificates, if there is a key. */
  proveKey(purpose: ConnectionPurpose, channelBinding: Uint8Array): Uint8Array | undefined;
  /** Returns the ID of the key that a peer has proved, or `undefined` if the proof is wrong. */
  verifyKeyProof(
    purpose: ConnectionPurpose,
    channelBinding: Uint8Array,
    proof: Uint8Array,
  ): string | undefined;
  /**
   * Resolves to the reason to refuse the owner of the connection's other end, if there is one.
   * Returns no promise if the owner does not matter.
   */
  findOwnerRefusal(connection: Connection): Promise<string | undefined> | undefined;
  /** Returns why the connection must be closed, or `undefined` to accept it. */
  findRefusal(request: AdmissionRequest): string | undefined;
}

/** Applies cluster-level authorization to peers that have passed TLS verification. */
export interface PeerAuthorizer {
  /** Returns why the connection must be closed at the handshake, or `undefined` to accept it. */
  reject(peer: RpcPeer): string | undefined;
  /** Wraps `backend` with the authorization checks that apply to calls from a client agent. */
  restrict(backend: RpcBackend, peer: RpcPeer): RpcBackend;
}
