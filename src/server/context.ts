import type { RaftNode } from "../cluster/raft/index.ts";
import type { Rpc } from "../cluster/rpc/index.ts";
import type { Logger, Platform } from "../lib/platform/index.ts";
import { type ErrorCode, KvorumError } from "../lib/util/errors.ts";
import type { Access } from "./access/access.ts";
import type { BootstrapPromises } from "./bootstrap-promises.ts";
import type { Journal } from "./event-log/index.ts";
import type { Leadership } from "./leadership.ts";
import type { LockAttempts } from "./lock-attempts.ts";
import type { LockDelays } from "./lock-delays.ts";
import type { LockTurns } from "./lock-turns.ts";
import type { LogVersions } from "./log-versions.ts";
import type { LoginsPort } from "./logins-port.ts";
import type { Members } from "./members.ts";
import type { ServerMeters } from "./meters.ts";
import type { PoolsPort, ServerSettings } from "./ports.ts";
import { type Bodies, type CommandType, dependsOnVersion, encodeCommand, type Results, type StateStore } from "./state/index.ts";

/** What the endpoints and duties of one server share. */
export interface ServerContext {
  readonly settings: ServerSettings;
  readonly platform: Platform;
  readonly logger: Logger;
  readonly meters: ServerMeters;
  readonly raft: RaftNode;
  readonly rpc: Rpc;
  readonly state: StateStore;
  readonly leadership: Leadership;
  readonly lockAttempts: LockAttempts;
  readonly lockTurns: LockTurns;
  readonly lockDelays: LockDelays;
  readonly members: Members;
  readonly promises: BootstrapPromises;
  readonly pools: PoolsPort;
  readonly access: Access;
  readonly logins: LoginsPort;
  readonly journal: Journal;
  readonly logVersions: LogVersions;
}

/** Makes the command part of the log; resolves with what the state made of it. Rejects as `RaftNode.propose` and `encodeCommand` do. */
export async function propose<T extends CommandType>(context: ServerContext, type: T, body: Bodies[T]): Promise<Results[T]> {
  const { negotiation } = context.logVersions;
  if (negotiation !== undefined && dependsOnVersion(type)) await negotiation;
  // The machine of this raft group is the state, whose result for a command is in `Results`.
  return (await context.raft.propose(encodeCommand({ type, body }, context.logVersions.common))) as Results[T];
}

type Done<T> = { readonly kind: "done"; readonly value: T } | { readonly kind: "refused"; readonly message: string; readonly code?: ErrorCode };

/** The value of a write that went through. Throws the store's text when it was refused, with its code or `internal`: Consul answers 500. */
export function done<T>(outcome: Done<T>): T {
  if (outcome.kind === "refused") throw new KvorumError(outcome.code ?? "internal", outcome.message);
  return outcome.value;
}
