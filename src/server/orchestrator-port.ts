import type { Logger, Platform } from "../lib/platform/index.ts";
import type { Scope } from "../lib/util/scope.ts";
import type {
  Admission,
  Admitted,
  EngineRequest,
  EngineResponse,
  LogPiece,
  NodeReport,
  SwarmChange,
  SwarmWritten,
  TaskReport,
  TrafficChanges,
  TrafficQuestion,
} from "../model/index.ts";
import type { Member } from "./member.ts";
import type { SwarmView } from "./state/index.ts";

/** The orchestrator as the leader runs it. `node` hands it to the server, which calls it on the leader alone. */
export interface OrchestratorPort {
  /** Begins when this server leads and has applied all that was written before; what it starts ends with the scope. */
  start(term: Scope): void | Promise<void>;
  /** `checkHost` is called before a write that grants host privileges, and throws to deny it. */
  request(request: EngineRequest, checkHost?: () => void): Promise<EngineResponse>;
  report(report: NodeReport): Promise<{ readonly known: boolean }>;
  admit(admission: Admission): Promise<Admitted>;
  /** Takes output of tasks for a session. Resolves with `false` when nobody reads it any more. */
  tellLogs(session: string, pieces: readonly LogPiece[]): Promise<boolean>;
  /** Gives what came for a session, which `begin` makes, and waits for it so long. */
  takeLogs(request: { readonly session: string; readonly begin: boolean; readonly waitMs: number }): Promise<readonly LogPiece[]>;
  /** Gives a container that is no task an address on a network. */
  attach(request: { readonly nodeId: string; readonly networkId: string; readonly address: string }): Promise<string>;
  /** Tells others on the network by which names they find it. */
  nameAttached(request: { readonly nodeId: string; readonly networkId: string; readonly address: string; readonly names: readonly string[] }): Promise<void>;
  detach(request: { readonly nodeId: string; readonly networkId: string; readonly address: string }): Promise<void>;
  /** Tells a node where tasks are, as soon as it differs from what it has seen, or after so long. */
  traffic(request: TrafficQuestion): Promise<TrafficChanges>;
  /** Takes a task out of all traffic. Resolves with `true` when no node sends it anything, with `false` after so long. */
  retire(request: { readonly taskId: string; readonly waitMs: number }): Promise<boolean>;
}

/** What an orchestrator is given: the store, the members, and the planState. */
export interface OrchestratorContext {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly datacenter: string;
  /** Id of the agent of this server. */
  readonly agentId: string;
  /** All objects as of now. */
  view(): SwarmView;
  /** Calls once, in the turn after a commit that changed any of the orchestrator's objects. */
  onceChanged(changed: () => void): Disposable;
  /** Writes a batch. `whole`: all of it or nothing. Rejects with `not-leader`, `no-leader` and `unavailable`. */
  write(changes: readonly SwarmChange[], options: { readonly whole: boolean }): Promise<SwarmWritten>;
  /** Writes statuses of tasks. Rejects as `write` does. */
  report(reports: readonly TaskReport[]): Promise<SwarmWritten>;
  /** Agents and servers of this datacenter as gossip and raft know them. */
  members(): readonly Member[];
  /** Called when somebody came, changed, failed, left or was forgotten. */
  onMembersChanged(listener: () => void): Disposable;
  /** Servers that do not answer this leader, by their agents' ids. It hears that sooner than gossip does, above all of the leader before it. */
  silentServers(): ReadonlySet<string>;
  /** Removes another server from the Raft configuration, if it is in it. Rejects as `write` does. */
  removeServer(agentId: string): Promise<void>;
  /** Raft's leader by its agent's id; `undefined` while there is none. */
  leader(): string | undefined;
}

export type OrchestratorFactory = (context: OrchestratorContext) => OrchestratorPort;
