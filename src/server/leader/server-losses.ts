// Remembers the failed voters that were removed, which leave no other trace.
import {
  LOG_VERSION,
  SAFE_TO_REPEAT,
  SERVER_LOSS_ROW_ID,
  type ServerLossRow,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";

type ServerLoss = Pick<ServerLossRow, "voters" | "servers">;

const NO_LOSS: ServerLoss = { voters: 0, servers: [] };

export function listVoterIds({ raft }: ServerContext): readonly string[] {
  const { servers } = raft.status().configuration;
  return servers.flatMap(({ id, suffrage }) => (suffrage === "voter" ? id : []));
}

/** Returns how many more voters may fail, which is negative without a working majority. */
export function countSpareVoters(voters: number, working = voters): number {
  return working - Math.floor(voters / 2) - 1;
}

/** Returns the lost servers, unless the cluster tolerates as many failures as it did with them. */
export function findServerLoss(context: ServerContext): ServerLoss {
  const row = context.state.serverLoss();
  if (row === undefined) return NO_LOSS;
  const voterIds = listVoterIds(context);
  const missing = row.servers.filter(({ id }) => !voterIds.includes(id));
  const servers = missing.filter(({ id }) => !isRetired(context, id));
  const voters = row.voters - (missing.length - servers.length);
  // Every voter counts during an upgrade, because it could not rejoin once that is final.
  const isRedundant =
    context.state.clusterVersion < LOG_VERSION
      ? voterIds.length >= voters
      : countSpareVoters(voterIds.length) >= countSpareVoters(voters);
  return isRedundant || servers.length === 0 ? NO_LOSS : { voters, servers };
}

/** Reports whether a server is back as a worker. Cleaning up after a dead one accepts nothing. */
function isRetired({ state }: ServerContext, id: string): boolean {
  return [...state.workloads.view().nodes.entries()].some(
    ([, { agentId, spec, status }]) =>
      agentId === id && spec.Role === "worker" && status.state === "ready",
  );
}

/**
 * Reports whether one voter fewer would tolerate fewer failures than `bootstrap_expect` asks for.
 * Returns false during an upgrade, which a lost server would keep from being finalized.
 */
export function needsEveryVoter(context: ServerContext): boolean {
  const { members, settings, state } = context;
  const expected = members.servers().find(({ id }) => id === settings.id)?.expect ?? 0;
  const spare = countSpareVoters(listVoterIds(context).length - 1);
  return state.clusterVersion >= LOG_VERSION && spare < countSpareVoters(expected);
}

/** Records a failed voter. Call it before the removal, so that a crash cannot hide the loss. */
export async function recordServerLoss(
  context: ServerContext,
  { id, name }: ServerLoss["servers"][number],
  replacements = 0,
): Promise<void> {
  const voterIds = listVoterIds(context);
  if (!voterIds.includes(id)) return;
  const loss = findServerLoss(context);
  const voters = Math.max(loss.voters, voterIds.length - replacements);
  const others = loss.servers.filter((server) => server.name !== name);
  await writeLoss(context, { voters, servers: [...others, { id, name }].slice(-voters) });
}

/** Accepts the cluster's size without a lost server. Returns false if that server is not missed. */
export async function acceptServerLoss(context: ServerContext, id: string): Promise<boolean> {
  const loss = findServerLoss(context);
  const servers = loss.servers.filter((server) => server.id !== id);
  if (servers.length === loss.servers.length) return false;
  await writeLoss(context, { voters: loss.voters - 1, servers });
  return true;
}

/** Forgets the servers that are no longer missed, so that they may later leave without a warning. */
export async function pruneServerLoss(context: ServerContext): Promise<void> {
  const stored = context.state.serverLoss() ?? NO_LOSS;
  const loss = findServerLoss(context);
  if (loss.servers.length < stored.servers.length) await writeLoss(context, loss);
}

async function writeLoss(context: ServerContext, loss: ServerLoss): Promise<void> {
  const target = { table: "serverLosses", seen: undefined } as const;
  const change =
    loss.servers.length === 0
      ? { ...target, delete: SERVER_LOSS_ROW_ID }
      : { ...target, put: { id: SERVER_LOSS_ROW_ID, ...loss } };
  const at = Math.round(context.platform.clock.wall());
  unwrapWriteOutcome(
    await propose(context, "losses.write", { changes: [change], whole: true, at }, SAFE_TO_REPEAT),
  );
}
