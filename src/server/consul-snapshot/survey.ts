import type { MigrationLoss } from "../../model/index.ts";
import { streamArchiveState } from "../snapshot-archive/index.ts";
import { ConsulStateConverter } from "./convert.ts";
import { GoStructReader } from "./fields.ts";
import type { ConsulRecord } from "./records.ts";

export interface ConsulSnapshotSurvey {
  /** The warnings of the conversion, which a restore repeats. */
  readonly warnings: readonly string[];
  readonly losses: readonly MigrationLoss[];
  /**
   * The keys that the end of a session may have released or deleted. The archive does not say which
   * of them are under a lock delay.
   */
  readonly freedKeys: readonly string[];
}

/** Finds what a restore of Consul's archive would lose. Awaits `pause` regularly. */
export async function surveyConsulSnapshot(
  archive: AsyncIterable<Uint8Array>,
  pause: () => Promise<void>,
): Promise<ConsulSnapshotSurvey> {
  const freedKeys: string[] = [];
  const visit = ({ type, value }: ConsulRecord): void => {
    if (type !== "KVS" && type !== "Tombstone") return;
    const entry = new GoStructReader(value);
    const isReleased = entry.index("LockIndex") > 0 && entry.bytes("Session") === "";
    if (isReleased || type === "Tombstone") freedKeys.push(entry.text("Key"));
  };
  let survey: ConsulSnapshotSurvey = { warnings: [], losses: [], freedKeys };
  await streamArchiveState(archive, async (state, { index }) => {
    const converter = new ConsulStateConverter(index);
    for await (const _ of converter.convert(state, visit)) await pause();
    survey = { warnings: converter.warnings, losses: converter.losses, freedKeys };
  });
  return survey;
}
