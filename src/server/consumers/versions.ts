import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import type { ConsumerSubject } from "../../lib/util/consumers.ts";
import { PageScan, type StateStore } from "../state/index.ts";

export type VersionReader = (subject: ConsumerSubject) => number;

/** Returns a function that looks up each subject's stored version once. Use it within one tick. */
export function createVersionReader(state: StateStore): VersionReader {
  const known = new Map<string, number>();
  return (subject) => {
    const key = `${subject.Kind} ${subject.Name}`;
    const version = known.get(key) ?? readVersion(state, subject);
    known.set(key, version);
    return version;
  };
}

function readVersion(state: StateStore, { Kind, Name }: ConsumerSubject): number {
  const noRows = PageScan.probe(0);
  if (Kind === "service") {
    const query = { service: Name, connect: false, tags: [], nodeMeta: {} };
    const { index } = state.health.serviceNodes(query, undefined, noRows);
    // A probe stops before the first row, if there is one.
    return noRows.next === undefined ? 0 : index;
  }
  const name = utf8ToByteString(Name);
  if (Kind === "key") return state.kv.get(name).value?.modifyIndex ?? 0;
  if (state.kv.findFirstKey(name) === undefined) return 0;
  return state.kv.list(name, undefined, undefined, noRows).index;
}
