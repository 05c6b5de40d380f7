import { MAX_LISTED_NAMES } from "./limits.ts";
import { describeNames } from "./preflight.ts";
import { type CutoverStore, getOtherStore, STORE_TITLES, type StoreName } from "./store.ts";

type Stores = Readonly<Record<StoreName, CutoverStore>>;

/**
 * Names some of the items that programs have changed in `source` since it was copied at `index`. An
 * item was written if its index is higher, and deleted if it is older but only the copy has it.
 */
export async function listDirectWrites(
  stores: Stores,
  source: StoreName,
  index: number,
): Promise<readonly string[]> {
  const changes: string[] = [];
  const add = (name: string): void => {
    if (changes.length <= MAX_LISTED_NAMES) changes.push(name);
  };
  const present = new Set<string>();
  // The stores count independently after the snapshot, whose own index may be less than `index`.
  let copiedIndex = 0;
  await stores[source].visitItems(({ name, modifyIndex, mayChange }) => {
    present.add(name);
    if (modifyIndex <= index) copiedIndex = Math.max(copiedIndex, modifyIndex);
    else if (!mayChange) add(name);
  });
  // Any key can expire on Kvorum, whose servers pass direct requests through their gates.
  if (source === "kvorum") return changes;
  await stores[getOtherStore(source)].visitItems(({ name, createIndex, mayExpire }) => {
    if (createIndex <= copiedIndex && !mayExpire && !present.has(name)) add(`${name} (deleted)`);
  });
  return changes;
}

/** Describes what programs have changed in the standby store since it handed over. */
export async function findStrayWrites(
  stores: Stores,
  standby: StoreName,
): Promise<readonly string[]> {
  const { record, index } = await stores[standby].readRecord();
  return describeNames(
    `These were written directly to ${STORE_TITLES[standby]}'s servers after the last cutover`,
    record?.isCommit === true ? await listDirectWrites(stores, standby, index - 1) : [],
  );
}
