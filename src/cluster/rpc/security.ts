import type { TlsContext, TlsPeer } from "../../lib/platform/index.ts";
import type { Backend } from "../../model/index.ts";
import type { Hello } from "./hello.ts";

/** How this agent speaks to others: plainly or by TLS, and who has to show a certificate. Consul configuration docs, `verify_incoming` and its neighbours. */
export interface RpcSecurity {
  /** Certificates and authorities; `undefined`: none are configured, and nobody can speak TLS with this agent. */
  readonly context: TlsContext | undefined;
  /** Whoever calls must speak TLS and show a certificate that is believed. */
  readonly verifyIncoming: boolean;
  /** Others are called by TLS alone, and must show a certificate that is believed. */
  readonly verifyOutgoing: boolean;
  /** Servers must show a certificate for `server.DATACENTER.DOMAIN`, so that no client can pass for one. */
  readonly verifyServerHostname: boolean;
  readonly domain: string;
  /** Clients without a certificate may come in to ask for one, and for nothing else. `auto_encrypt.allow_tls`, `auto_config.authorization` */
  readonly givesCertificates: boolean;
}

export const PLAIN: RpcSecurity = {
  context: undefined,
  verifyIncoming: false,
  verifyOutgoing: false,
  verifyServerHostname: false,
  domain: "consul",
  givesCertificates: false,
};

/** The name that the certificates of a datacenter's servers are for. */
export function serverName({ domain }: RpcSecurity, datacenter: string): string {
  return `server.${datacenter}.${domain.replace(/\.$/, "")}`;
}

/** Why a server that was called is not spoken to; `undefined`: it is. */
export function serverFault(security: RpcSecurity, peer: TlsPeer, datacenter: string): string | undefined {
  if (peer.fault !== undefined) return faultOf(peer, peer.fault);
  const name = serverName(security, datacenter);
  return security.verifyServerHostname && !peer.isFor(name) ? faultOf(peer, `it is not for ${name}`) : undefined;
}

export const TLS_REQUIRED = "TLS is required here (verify_incoming)";

/** Why whoever calls is turned away; `undefined`: welcome. `peer` is `undefined` when it speaks plainly. */
export function callerFault(security: RpcSecurity, peer: TlsPeer | undefined, { purpose, datacenter }: Hello): string | undefined {
  if (!security.verifyIncoming) return undefined;
  if (peer === undefined) return TLS_REQUIRED;
  // A client that calls itself a server would be sent everything that is stored.
  return purpose === "client" && peer.fault === undefined ? undefined : serverFault(security, peer, datacenter);
}

function faultOf({ name }: TlsPeer, why: string): string {
  return name === "" ? `No certificate was shown` : `Certificate "${name}" refused: ${why}`;
}

/** Whether a caller that is turned away may stay to ask for a certificate. */
export function mayAskForCertificate({ givesCertificates }: RpcSecurity, peer: TlsPeer | undefined, { purpose }: Hello): boolean {
  return givesCertificates && purpose === "client" && peer?.name === "";
}

/** The other end of a connection that has completed its handshake. */
export interface RpcPeer {
  readonly hello: Hello;
  /** `undefined` without TLS. */
  readonly certificate: TlsPeer | undefined;
}

/** Applies the cluster's own rules to peers that have passed the TLS checks. */
export interface PeerGuard {
  /** Returns why the connection must be closed at the handshake, or `undefined` to accept it. */
  reject(peer: RpcPeer): string | undefined;
  /** Returns the backend that handles a call from an agent that is not a server. */
  restrict(backend: Backend, peer: RpcPeer): Backend;
}
