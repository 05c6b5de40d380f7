import type { CertificateUsage } from "../../../../src/lib/pki/index.ts";

/** A way to form and secure a cluster. */
export interface ClusterKind {
  /** The name for `--kind`. */
  readonly name: string;
  readonly servers: number;
  readonly clients: number;
  /** Whether it comes from `init`, which issues all credentials, instead of from files. */
  readonly isSwarm: boolean;
  /** Where the first management token comes from, if ACLs are enabled. They deny by default. */
  readonly acls: "init" | "bootstrap" | "master" | undefined;
  readonly hasGossipKey: boolean;
  /** The certificates in the agents' files. All agents then have `verify_outgoing`. */
  readonly tls?: {
    readonly usages: readonly CertificateUsage[];
    readonly verifiesIncoming: boolean;
    /** Whether clients have no certificate, and connect from an address that is not advertised. */
    readonly hasAnonymousClients: boolean;
  };
}

const FROM_FILES = {
  servers: 3,
  clients: 2,
  isSwarm: false,
  acls: "bootstrap",
  hasGossipKey: true,
} as const;

export const INIT_KIND: ClusterKind = { ...FROM_FILES, name: "init", isSwarm: true, acls: "init" };

export const TLS_KIND: ClusterKind = {
  ...FROM_FILES,
  name: "tls",
  acls: "master",
  tls: { usages: ["server", "client"], verifiesIncoming: true, hasAnonymousClients: false },
};

export const KINDS: readonly ClusterKind[] = [
  INIT_KIND,
  TLS_KIND,
  { ...FROM_FILES, name: "key" },
  {
    ...FROM_FILES,
    name: "server-auth",
    tls: { usages: ["server"], verifiesIncoming: false, hasAnonymousClients: false },
  },
  {
    ...FROM_FILES,
    name: "second-address",
    tls: { usages: ["server", "client"], verifiesIncoming: false, hasAnonymousClients: true },
  },
  { ...FROM_FILES, name: "lone", servers: 1, clients: 0, hasGossipKey: false },
  { ...FROM_FILES, name: "no-acls", acls: undefined, hasGossipKey: false },
];

export function getKind(name: string): ClusterKind {
  const kind = KINDS.find((each) => each.name === name);
  if (kind !== undefined) return kind;
  throw new Error(`"${name}" is not one of ${KINDS.map((each) => each.name).join(", ")}`);
}

export const isSwarm = (kind: ClusterKind): boolean => kind.isSwarm;
export const hasAcls = (kind: ClusterKind): boolean => kind.acls !== undefined;
export const hasPeers = (kind: ClusterKind): boolean => kind.servers > 1;
export const hasGossipKey = (kind: ClusterKind): boolean => kind.hasGossipKey;
export const hasCertificates = (kind: ClusterKind): boolean =>
  kind.isSwarm || kind.tls !== undefined;
export const demandsCertificates = (kind: ClusterKind): boolean =>
  kind.isSwarm || kind.tls?.verifiesIncoming === true;
