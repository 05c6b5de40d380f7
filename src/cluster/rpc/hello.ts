import { decodeMsgpack, encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asNodeId, type NodeId } from "../../lib/util/ids.ts";
import { LOG_VERSION, PREVIOUS_RELEASE } from "../../model/index.ts";
import { COMPACT_FORMS_VERSION, PREVIOUS_FORMS_VERSION } from "./compact/form.ts";

/** Identifies the protocol in the handshake, so that other protocols are detected immediately. */
const MAGIC = "kvorum-rpc";
/** Incremented on changes that an older server cannot understand. */
const RPC_PROTOCOL_VERSION = 1;

/**
 * The purpose of a connection: `cluster` between servers of one cluster, `client` from a client
 * agent, or `datacenter` from a server in another datacenter. Only `cluster` connections carry Raft
 * messages.
 */
export type ConnectionPurpose = "cluster" | "client" | "datacenter";

/** The target of an outgoing connection. */
export interface DialTarget {
  readonly address: string;
  readonly purpose: ConnectionPurpose;
  readonly datacenter: string;
}

/** The handshake message, which both ends send first to identify themselves. */
export interface HelloMessage {
  readonly purpose: ConnectionPurpose;
  readonly id: NodeId;
  readonly name: string;
  readonly datacenter: string;
  /**
   * The sender's current RPC address (`ip:port`), used to find servers whose address has changed.
   * Empty for a client.
   */
  readonly address: string;
}

/** The part of a hello that proves the gossip key inside a TLS session with certificates. */
export interface KeyClaim {
  /** From the dialing agent: an HMAC of the session's channel binding under its key. */
  readonly keyProof?: Uint8Array | undefined;
  /** From the accepting server: the ID of the key, if that proof has admitted the peer. */
  readonly keyId?: string | undefined;
}

/**
 * Consul agents start a connection with one type byte: 1 for Raft, 2 and 4 for RPC, 3 and 7 for
 * TLS, 5 for snapshots, and 6 and 8 for other uses.
 */
const CONSUL_RPC_TYPES = { least: 1, most: 8 } as const;

/**
 * Throws an error with code `corrupt` if the connection starts with a Consul type byte. Kvorum
 * connections start with the hello's length, whose first byte is 0.
 */
export function rejectConsulProtocol(first: Uint8Array): void {
  const kind = first[0] ?? 0;
  if (kind < CONSUL_RPC_TYPES.least || kind > CONSUL_RPC_TYPES.most) return;
  throw new KvorumError(
    "corrupt",
    `Cannot serve a Consul agent: it may be in the gossip pool, but Kvorum does not speak its RPC protocol (type ${kind})`,
  );
}

export function encodeHello(hello: HelloMessage, claim?: KeyClaim): Buffer {
  return encodeMsgpack({
    magic: MAGIC,
    version: RPC_PROTOCOL_VERSION,
    forms: COMPACT_FORMS_VERSION,
    logVersion: LOG_VERSION,
    ...hello,
    ...claim,
  });
}

/**
 * Decodes a hello. Throws an error with code `corrupt` if it is malformed, or `unavailable` if its
 * protocol version differs.
 */
export function decodeHello(bytes: Uint8Array): {
  readonly hello: HelloMessage;
  readonly claim: KeyClaim;
  /** Whether the peer has the same compact forms. */
  readonly isCompact: boolean;
  /** The peer's log version, or 0 if it announces none. */
  readonly logVersion: number;
  /** Whether the hello shows that the peer is older than the previous release. */
  readonly isOutdated: boolean;
} {
  const value = decodeMsgpack(bytes);
  if (typeof value !== "object" || value === null) throw invalidHelloError();
  const {
    magic: peerMagic,
    version,
    forms,
    logVersion = 0,
    purpose,
    id,
    name,
    datacenter,
    address,
    keyProof,
    keyId,
  } = value as Readonly<Record<string, unknown>>;
  if (peerMagic !== MAGIC || !isPurpose(purpose)) throw invalidHelloError();
  if (version !== RPC_PROTOCOL_VERSION)
    throw new KvorumError(
      "unavailable",
      `Cannot speak with server: its protocol version is ${String(version)}, not ${RPC_PROTOCOL_VERSION}`,
    );
  if (
    typeof logVersion !== "number" ||
    typeof id !== "string" ||
    id === "" ||
    typeof name !== "string" ||
    typeof datacenter !== "string" ||
    typeof address !== "string"
  )
    throw invalidHelloError();
  const hello = { purpose, id: asNodeId(id), name, datacenter, address };
  const isOutdated =
    logVersion < PREVIOUS_RELEASE.logVersion || Number(forms) < PREVIOUS_FORMS_VERSION;
  const claim = {
    keyProof: keyProof instanceof Uint8Array ? keyProof : undefined,
    keyId: typeof keyId === "string" ? keyId : undefined,
  };
  return { hello, claim, isCompact: forms === COMPACT_FORMS_VERSION, logVersion, isOutdated };
}

/**
 * Validates the peer's hello message. Returns a rejection reason, or `undefined` if the hello is
 * acceptable. `dialed` is the purpose of an outgoing connection, or `undefined` for an incoming
 * connection.
 */
export function validatePeerHello(
  self: Pick<HelloMessage, "id" | "datacenter">,
  other: HelloMessage,
  dialed: ConnectionPurpose | undefined,
): string | undefined {
  if (other.id === self.id)
    return `Both ends of the connection have the same node ID "${other.id}"`;
  if (dialed !== undefined && other.purpose !== "cluster")
    return `A ${other.purpose} does not serve RPC calls`;
  if ((dialed ?? other.purpose) === "datacenter" || other.datacenter === self.datacenter)
    return undefined;
  return `Datacenter "${other.datacenter}" is not "${self.datacenter}"`;
}

function isPurpose(value: unknown): value is ConnectionPurpose {
  return value === "cluster" || value === "client" || value === "datacenter";
}

function invalidHelloError(): KvorumError {
  return new KvorumError("corrupt", "Cannot read handshake: not a Kvorum server");
}
