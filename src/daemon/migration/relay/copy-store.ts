import { Readable } from "node:stream";
import { type MigrationLoss, toLosses } from "../../../model/index.ts";
import type { Omissions } from "../cutover/coordinator.ts";
import type { StoreName } from "../cutover/store.ts";
import type { HttpStore } from "./http-store.ts";

/** Replaces the content of `to` with a snapshot of the other store. Awaits `pause` regularly. */
export async function copyStore(
  { consul, kvorum }: Readonly<Record<StoreName, HttpStore>>,
  to: StoreName,
  pause: () => Promise<void>,
): Promise<Omissions> {
  const snapshots = await import("../../../server/consul-snapshot/index.ts");
  if (to === "kvorum") {
    const archive = await consul.saveSnapshot();
    const survey = await snapshots.surveyConsulSnapshot(Readable.from(archive), pause);
    const delayedKeys = await consul.filterDelayedKeys(survey.freedKeys);
    const warnings = await kvorum.restoreSnapshot(Readable.from(archive));
    // The servers add warnings of their own, for example if the store is full.
    const added = warnings.filter((warning) => !survey.warnings.includes(warning));
    return { losses: [...survey.losses, ...toLosses("other", added)], delayedKeys };
  }
  const archive = Readable.from(await kvorum.saveSnapshot());
  const { chunks, losses, delayedKeys } = await snapshots.exportConsulSnapshot(archive, pause);
  await consul.restoreSnapshot(chunks);
  return { losses, delayedKeys };
}

/** Lists what a store has that the other store cannot hold. Changes neither of them. */
export async function findCopyLosses(
  stores: Readonly<Record<StoreName, HttpStore>>,
  from: StoreName,
  pause: () => Promise<void>,
): Promise<readonly MigrationLoss[]> {
  const snapshots = await import("../../../server/consul-snapshot/index.ts");
  const survey =
    from === "consul" ? snapshots.surveyConsulSnapshot : snapshots.exportConsulSnapshot;
  return (await survey(Readable.from(await stores[from].saveSnapshot()), pause)).losses;
}
