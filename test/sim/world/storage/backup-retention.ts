// Lets a continuous backup expire its files, and checks that the rest still restores.

import assert from "node:assert/strict";
import { basename } from "node:path";
import { openDestination } from "../../../../src/daemon/backup/index.ts";
import { parseBackupName } from "../../../../src/daemon/backup/names.ts";
import { buildFromBackups } from "../../../../src/daemon/recovery/index.ts";
import type { StateStore } from "../../../../src/server/state/index.ts";
import { hashState } from "../../../support/state-hash.ts";
import type { SimRandom } from "../../engine/random.ts";
import { defineCases } from "../cases.ts";
import type { Feature, World, WorldAgent } from "../interfaces.ts";
import type { DisasterSite } from "./disaster-site.ts";

const countRestore = defineCases("a retained index", ["backup-retention"]);

type FrozenState = ReturnType<StateStore["freeze"]>;

/** Makes snapshots frequent, and keeps few of them. */
export const backupRetentionFeature: Feature = {
  name: "backup-retention",
  share: 0.5,
  requires: ["continuous-backup"],
  minServers: 3,
  create(_world, random) {
    const backup = { interval: random.pick(["10s", "13s"]), retain: random.pick([2, 3]) };
    return { settings: () => ({ backup }) };
  },
};

export function getBackupDirectory({ disk }: WorldAgent): string {
  return `${disk.mountPoint}/backups`;
}

/** Writes until the leader has expired all its earlier snapshots. Returns the states in between. */
export async function writeUntilExpiry(site: DisasterSite, world: World): Promise<FrozenState[]> {
  const states: FrozenState[] = [];
  await site.until("the earlier backups expire", async () => {
    await site.write(1);
    const leader = world.leader();
    if (leader?.server === undefined) return false;
    const state = leader.server.state.freeze();
    states.push(state);
    await world.scheduler.sleep(1_000);
    return findOldestSnapshotIndex(leader, state.epoch) > (states[0] ?? state).lastIndex;
  });
  return states;
}

/** Restores the oldest and a random one of the states that a stopped leader must have retained. */
export async function checkRetainedStates(
  world: World,
  leader: WorldAgent,
  states: readonly FrozenState[],
  random: SimRandom,
): Promise<void> {
  const platform = world.createOperatorPlatform([leader]);
  const destinations = [await openDestination(getBackupDirectory(leader), { platform })];
  const retained = states.filter(
    ({ epoch, lastIndex }) => lastIndex > findOldestSnapshotIndex(leader, epoch),
  );
  assert.ok(retained[0] !== undefined, "the backup retains a recent write");
  for (const state of [retained[0], random.pick(retained)]) {
    const { epoch, lastIndex: index } = state;
    const built = await buildFromBackups({ destinations, masters: [], epoch, at: { index } });
    assert.equal(hashState(built.state.freeze()), hashState(state), `the state at index ${index}`);
    countRestore();
  }
}

/** Returns 0 if the server has no snapshot of the epoch. */
function findOldestSnapshotIndex(server: WorldAgent, epoch: string): number {
  const indexes = server.disk
    .listFiles(getBackupDirectory(server))
    .flatMap((path) => parseBackupName(basename(path)) ?? [])
    .filter((name) => name.kind === "snap" && name.epoch === epoch)
    .map(({ index }) => index);
  return indexes.length === 0 ? 0 : Math.min(...indexes);
}
