import type { RaftNode } from "../cluster/raft/index.ts";
import type { Rpc } from "../cluster/rpc/index.ts";
import type { Platform } from "../lib/platform/index.ts";
import type { NodeId } from "../lib/util/ids.ts";
import type { AutopilotConfig, Backend, DatacenterCoordinates, Happening, KeyringAnswer, RequestOf } from "../model/index.ts";
import type { AccessSettings } from "./access/tokens.ts";
import type { IntroductionRules, LoginsPort } from "./logins-port.ts";
import type { Member } from "./member.ts";
import type { OrchestratorFactory } from "./orchestrator-port.ts";
import type { StateHub } from "./state-hub.ts";

export type { Member } from "./member.ts";

/** An agent of this datacenter as its LAN pool knows it. */
export type PoolAgent = Omit<Member, "voter">;

export interface Suspicion {
  readonly name: string;
  /** How long it has lasted. */
  readonly forMs: number;
  /** How many members could not reach it, each by itself. */
  readonly accusers: number;
}

/** The LAN pool as the leader's source of members. `node` fills it in. */
export interface MemberSource {
  /** Agents of this datacenter, also those that failed or left, until they are forgotten. No two have one name. Another list whenever one of them has changed. */
  members(): readonly PoolAgent[];
  /** Called when somebody came, changed, failed, left or was forgotten. */
  onChange(listener: () => void): Disposable;
  /** Who does not answer and is not known to be dead yet. */
  suspicions?(): readonly Suspicion[];
  /** Called when somebody begins to be suspected; not when that ends. */
  onSuspicion?(listener: () => void): Disposable;
  /** Called with what is worth a line in the journal; never where nothing is said. */
  onNews?(listener: (news: Happening) => void): Disposable;
  /** Makes a failed member one that left, in all pools; nothing happens when nobody has the name. */
  dismiss(name: string): Promise<void>;
}

/** Servers of other datacenters. `node` fills it in. */
export interface DatacentersPort {
  /** Throws `unknown-datacenter` with Consul's text when no server of it is known. */
  of(datacenter: string): Backend;
}

/** What the gossip pools do for the endpoints of a server. `node` fills it in. */
export interface PoolsPort {
  /** Sends an event through the LAN pool, not coalesced. Throws `bad-request` when it is too long. */
  fireEvent(name: string, payload: Uint8Array): void;
  /** `Operator.Keyring` for the pools that this server is in: the WAN pool unless `localOnly`, then the LAN pool. A failure of a pool stands in its answer. */
  keyring(request: Pick<RequestOf<"Operator.Keyring">, "operation" | "key" | "relayFactor" | "localOnly" | "options">): Promise<readonly KeyringAnswer[]>;
  /** Nearest first, our own among them. */
  datacenters(): readonly string[];
  datacenterCoordinates(): readonly DatacenterCoordinates[];
}

/** What the leader registers in the catalog for a server. */
export interface ServerSettings {
  readonly id: NodeId;
  readonly nodeName: string;
  readonly datacenter: string;
  /** As other servers see it in the catalog. */
  readonly version: string;
  /** Least TTL of a session. */
  readonly sessionTtlMinMs: number;
  readonly defaultQueryTimeMs: number;
  readonly maxQueryTimeMs: number;
  readonly rpcHoldTimeoutMs: number;
  /** What a new cluster begins with. */
  readonly autopilot: Omit<AutopilotConfig, "createIndex" | "modifyIndex">;
  readonly failedAfterMs: number;
  /** How long the leader gathers coordinates before it writes them; 5 s when nothing is said. */
  readonly coordinatePeriodMs?: number;
  readonly deadAfterMs: number;
  /** Off when nothing is said. */
  readonly access?: AccessSettings;
  /** Which agents get their settings from this cluster (`auto_config.authorization`); none when nothing is said. */
  readonly introductions?: IntroductionRules | undefined;
  /** Nodes authenticate with swarm certificates, so a removed node can no longer call servers. */
  readonly usesSwarmCertificates?: boolean;
  /** `journal.keep_values`. Defaults to true. */
  readonly journalValues?: boolean;
}

/** What a server is made of. The caller owns raft and rpc, and closes them after it. */
export interface ServerOptions {
  readonly settings: ServerSettings;
  readonly platform: Platform;
  readonly raft: RaftNode;
  readonly rpc: Rpc;
  readonly hub: StateHub;
  /** Addresses of servers to call at while no leader is known, besides those that raft knows. */
  readonly joins: readonly string[];
  /** Where an archive that is restored is kept until it has been verified. `/tmp` when nothing is said. */
  readonly spoolFolder?: string;
  /** The LAN pool; raft's own members alone when nothing is said. */
  readonly members?: MemberSource | undefined;
  /** There are no others when nothing is said. */
  readonly datacenters?: DatacentersPort | undefined;
  /** With how many servers to begin a cluster together (`-bootstrap-expect`); 0: this server begins none in this way. */
  readonly expect?: number;
  /** In no pool when nothing is said. */
  readonly pools?: PoolsPort;
  /** Makes the orchestrator that this server runs while it leads; none when nothing is said. */
  readonly orchestrator?: OrchestratorFactory | undefined;
  /** Nobody can log in when nothing is said. */
  readonly logins?: LoginsPort | undefined;
}
