import { asLogIndex, type LogIndex } from "../../lib/util/ids.ts";
import type { RaftLogEntry } from "../raft/index.ts";
import { LOG_SEGMENT_TARGET_BYTES } from "./limits.ts";
import type { RecordCipher } from "./log-options.ts";
import { encodeSegment } from "./record.ts";

/** Consecutive entries stored as one value, keyed by the first one's index. */
export interface LogSegment {
  readonly first: LogIndex;
  /**
   * The checksum of each entry. Truncated entries are removed here but stay on disk until the
   * segment is deleted.
   */
  readonly crcs: number[];
  readonly sizeBytes: number;
  /** ID of the key that encrypted the segment, or 0 if the segment is not encrypted. */
  keyNumber: number;
}

/** Returns the location string used as additional authenticated data when encrypting a segment. */
export function getSegmentAad(first: number): string {
  return `log ${first}`;
}

export function getSegmentLastIndex(segment: LogSegment): number {
  return segment.first + segment.crcs.length - 1;
}

/** Splits a batch's entries into segments of bounded size and encodes them. */
export function* encodeSegments(
  entries: readonly RaftLogEntry[],
  previousCrc: number,
  cipher: RecordCipher,
): Generator<{ readonly segment: LogSegment; readonly bytes: Buffer }> {
  let crc = previousCrc;
  for (let from = 0; from < entries.length; ) {
    let to = from;
    for (
      let size = 0;
      to < entries.length && (to === from || size < LOG_SEGMENT_TARGET_BYTES);
      to++
    )
      size += sizeHint(entries[to]);
    const part = entries.slice(from, to);
    const { bytes: plain, crcs } = encodeSegment(part, crc);
    const first = asLogIndex(part[0]?.index ?? 0);
    const bytes = cipher.seal(getSegmentAad(first), plain);
    yield {
      segment: { first, crcs: [...crcs], sizeBytes: bytes.length, keyNumber: cipher.current },
      bytes,
    };
    crc = crcs.at(-1) ?? crc;
    from = to;
  }
}

function sizeHint(entry: RaftLogEntry | undefined): number {
  return entry?.kind === "command" ? entry.data.length : 0;
}
