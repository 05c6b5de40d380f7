// The compact forms of the two Raft messages that every write needs.
import type { WireMessage } from "../../raft/index.ts";

const APPEND = 0;
const APPEND_ACK = 1;

type Unchecked<Kind> = Readonly<
  Record<Exclude<keyof Extract<WireMessage, { readonly kind: Kind }>, "isFirstElection">, unknown>
>;

/** Returns the compact form of a message, or the message itself if it has none. */
export function packRaftMessage(message: WireMessage): unknown {
  if (message.kind === "append-ok") return [APPEND_ACK, message.term, message.epoch, message.match];
  if (message.kind !== "append") return message;
  const { term, epoch, prevIndex, prevTerm, commit } = message;
  const entries = message.entries.map((entry) =>
    entry.kind === "command" ? [entry.term, entry.index, entry.data] : entry,
  );
  return [APPEND, term, epoch, prevIndex, prevTerm, commit, entries];
}

/** Reverses `packRaftMessage`. Raft validates the result. */
export function unpackRaftMessage(fields: unknown): unknown {
  if (!Array.isArray(fields)) return fields;
  if (fields[0] === APPEND_ACK)
    return {
      kind: "append-ok",
      term: fields[1],
      epoch: fields[2],
      match: fields[3],
    } satisfies Unchecked<"append-ok">;
  if (fields[0] !== APPEND || !Array.isArray(fields[6])) return fields;
  return {
    kind: "append",
    term: fields[1],
    epoch: fields[2],
    prevIndex: fields[3],
    prevTerm: fields[4],
    commit: fields[5],
    entries: fields[6].map(unpackEntry),
  } satisfies Unchecked<"append">;
}

function unpackEntry(fields: unknown): unknown {
  if (!Array.isArray(fields)) return fields;
  return { kind: "command", term: fields[0], index: fields[1], data: fields[2] };
}
