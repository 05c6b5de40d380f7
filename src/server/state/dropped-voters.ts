import { LOG_VERSION, SERVER_LOSS_ROW_ID, type ServerLossRow } from "../../model/index.ts";
import type { StateStore } from "./store.ts";

type Server = ServerLossRow["servers"][number] & { readonly suffrage: string };

/**
 * Records the voters that a recovery drops, in the state that it is about to install. Does nothing
 * in an older data format, where a lost server would keep the upgrade from being finalized.
 */
export function recordDroppedVoters(
  state: StateStore,
  previous: readonly Server[],
  kept: readonly Server[],
): void {
  const voters = previous.filter(({ suffrage }) => suffrage === "voter");
  const earlier = state.serverLoss();
  const known = [...(earlier?.servers ?? []), ...voters];
  const byName = new Map(known.map(({ id, name }) => [name, { id, name }]));
  const servers = [...byName.values()].filter(
    ({ id, name }) => !kept.some((server) => server.id === id || server.name === name),
  );
  const wanted = Math.max(earlier?.voters ?? 0, voters.length);
  if (state.clusterVersion < LOG_VERSION || servers.length === 0 || kept.length >= wanted) return;
  // Servers that are recovered together must build equal rows, so the row has no time.
  const row: ServerLossRow = {
    id: SERVER_LOSS_ROW_ID,
    voters: wanted,
    servers,
    createIndex: state.lastIndex,
    modifyIndex: state.lastIndex,
    createdAt: 0,
    updatedAt: 0,
  };
  state.tables.objects.put("serverLosses", row);
}
