import { extendLineage, type RaftNode, type ReleasedLog } from "../../../cluster/raft/index.ts";
import type { RpcTransport } from "../../../cluster/rpc/index.ts";
import type { DataEncryption } from "../../../cluster/storage/index.ts";
import { type Platform, waitAtMost } from "../../../lib/platform/index.ts";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import type { NodeId } from "../../../lib/util/ids.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { StateStore } from "../../../server/state/index.ts";
import { examineDirectory } from "../sources/directory.ts";
import type { LocationAccess } from "../sources/locations.ts";
import type { ServerCondition, Survey } from "../sources/source.ts";

/** A server whose disk hangs is examined after this time, with the files that it has. */
const DISK_WAIT_MS = 20_000;

export interface PeerServer {
  readonly id: NodeId;
  readonly name: string;
  readonly address: string;
}

/** The running server, as a recovery uses it. */
export interface LocalServer extends PeerServer, Pick<LocationAccess, "env" | "backup"> {
  readonly platform: Platform;
  readonly scope: Scope;
  readonly directory: string;
  readonly encryption: DataEncryption;
  readonly raft: RaftNode;
  readonly rpc: RpcTransport;
  readonly state: StateStore;
  /** Lists the other live servers of the pool. */
  listPeers(): readonly PeerServer[];
  hasMismatch(): boolean;
  /** Asks all other servers for their epochs, and stops Raft if one has replaced this server's. */
  checkEpochs(): Promise<void>;
}

export function getLocationAccess({
  platform,
  encryption,
  env,
  backup,
}: LocalServer): LocationAccess {
  return {
    files: encryption.rawFiles,
    masters: encryption.masterKeys,
    clock: platform.clock,
    env,
    backup,
  };
}

export async function examineServer(server: LocalServer): Promise<Survey> {
  const { name, directory, raft, platform } = server;
  // If the files are damaged, the server can still rewrite them from memory.
  if (raft.fault === undefined)
    await waitAtMost(
      platform.clock,
      DISK_WAIT_MS,
      raft.checkStorage().catch(ignoreOperationalError),
    );
  const leaderId = raft.isInContact() ? raft.status().leader?.id : undefined;
  const label = { name, kind: "server", condition: getCondition(server), leaderId } as const;
  return examineDirectory(getLocationAccess(server), directory, label);
}

function getCondition({ raft, hasMismatch }: LocalServer): ServerCondition {
  if (raft.fault !== undefined) return "unused";
  if (hasMismatch()) return "mismatch";
  return raft.status().role === "leader" && raft.isInContact() ? "leader" : "intact";
}

export async function pauseServer({ raft, platform }: LocalServer): Promise<void> {
  await waitAtMost(platform.clock, DISK_WAIT_MS, raft.pause().catch(ignoreOperationalError));
}

/** Ends a pause, unless the recovery has replaced this server's history. */
export async function resumeServer({ raft, checkEpochs }: LocalServer): Promise<void> {
  await checkEpochs().catch(ignoreOperationalError);
  raft.resume();
}

/** Records in this leader's lineage that the operator has given up these logs. */
export function releaseLogs(
  { raft }: LocalServer,
  released: readonly ReleasedLog[],
): Promise<void> {
  const lineage = extendLineage(raft.status().configuration.lineage, { ancestors: [], released });
  return raft.changeMembership({ kind: "set-lineage", lineage });
}
