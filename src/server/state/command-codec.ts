import { BugError } from "../../lib/util/assert.ts";
import { BufferArena } from "../../lib/util/buffer-arena.ts";
import { decodeMsgpack, encodeMsgpackBorrowed } from "../../lib/util/encoding/msgpack.ts";
import { KvorumError, wrapError } from "../../lib/util/errors.ts";
import type { Schema } from "../../lib/util/schema.ts";
import { createUpgradeRequiredError, LOG_VERSION } from "../../model/index.ts";
import { raiseVersionCommandSchema } from "./cluster-version.ts";
import {
  type Command,
  type CommandBodies,
  type CommandType,
  STATE_MACHINE_COMMANDS,
} from "./commands.ts";
import { downgradeCommandBody } from "./downgrade.ts";
import { measureClaim, skipClaim, writeClaim } from "./receipts/claim.ts";
import { REPLAY_RULES } from "./replay-rules.ts";
import { restoreStepSchema } from "./restore/step.ts";
import { hasMessage, measureStamp, skipStamp, type WriteStamp, writeStamp } from "./write-stamp.ts";

interface CommandEncoding {
  readonly number: number;
  readonly body: Schema<unknown>;
  readonly pack?: (body: never) => unknown;
  readonly since: number;
  readonly unchecked?: boolean;
}

const ENCODINGS: { readonly [K in CommandType]: CommandEncoding } = {
  ...STATE_MACHINE_COMMANDS,
  restore: { number: 12, since: 0, body: restoreStepSchema },
  "version.raise": { number: 20, since: 2, body: raiseVersionCommandSchema },
};
/** Servers may skip an unknown command whose number has this bit set. */
const IGNORABLE = 0x80;
/**
 * Caches the commands that were decoded to verify new log entries, so that applying an entry does
 * not decode it again.
 */
const DECODED_CACHE = new WeakMap<Uint8Array, Command | undefined>();
/** Holds new log entries, which stay in memory until the log is compacted. */
const ENTRY_ARENA = new BufferArena();
/** Maps command numbers to command types. */
export const COMMAND_TYPES_BY_NUMBER: ReadonlyMap<number, CommandType> = new Map(
  (Object.entries(ENCODINGS) as [CommandType, CommandEncoding][]).map(([type, { number }]) => [
    number,
    type,
  ]),
);

/** Returns the log version that introduced a command. */
export function getCommandLogVersion(type: CommandType): number {
  return ENCODINGS[type].since;
}

/** Returns the log version that a log entry requires, or 0 if its command is unknown. */
export function getEntryLogVersion(data: Uint8Array): number {
  const offset = getCommandOffset(data);
  const prefixVersion = offset > skipStamp(data) ? REPLAY_RULES.claims : REPLAY_RULES.stamps;
  const plainVersion = offset > 0 ? prefixVersion : 0;
  const stampVersion = hasMessage(data) ? REPLAY_RULES.attribution : plainVersion;
  const type = COMMAND_TYPES_BY_NUMBER.get(data[offset] ?? 0);
  if (type === undefined) return stampVersion;
  if (type !== "version.raise") return Math.max(stampVersion, getCommandLogVersion(type));
  const { version } = raiseVersionCommandSchema(decodeMsgpack(data.subarray(offset + 1)), type);
  return Math.max(stampVersion, version);
}

/**
 * Encodes a command as a log entry for log version `version`. The entry is a one-byte command
 * number followed by a MessagePack body. Throws an error with code `unavailable` if the command is
 * newer than `version`. Throws an error with code `internal` if the entry cannot be decoded again,
 * because such an entry would crash every server at each startup. `stamp` precedes the command.
 */
export function encodeCommand<T extends CommandType>(
  command: { readonly type: T; readonly body: CommandBodies[T] },
  version = LOG_VERSION,
  stamp?: WriteStamp,
): Uint8Array {
  const { number, pack, since, unchecked = false }: CommandEncoding = ENCODINGS[command.type];
  if (since > version) throw createUpgradeRequiredError(`"${command.type}"`);
  const fields =
    version < LOG_VERSION
      ? downgradeCommandBody(command.type, command.body, version)
      : command.body;
  const body = encodeMsgpackBorrowed(pack !== undefined ? pack(fields as never) : fields);
  const stampBytes = stamp === undefined ? 0 : measureStamp(stamp);
  const offset = stampBytes + (stamp?.claim === undefined ? 0 : measureClaim(stamp.claim));
  const entry = ENTRY_ARENA.allocate(offset + 1 + body.length);
  if (stamp !== undefined) writeStamp(entry, stamp);
  if (stamp?.claim !== undefined) writeClaim(entry, stampBytes, stamp.claim);
  entry[offset] = number;
  entry.set(body, offset + 1);
  if (!unchecked) DECODED_CACHE.set(entry, verifyDecodable(entry));
  return entry;
}

/**
 * Decodes a log entry. Returns `undefined` for an unknown command that is marked as ignorable.
 * Throws `BugError` for any other unknown command, and `KvorumError` with code `corrupt` for an
 * invalid body.
 */
export function decodeCommand(data: Uint8Array): Command | undefined {
  const cached = DECODED_CACHE.get(data);
  if (cached !== undefined) {
    DECODED_CACHE.delete(data);
    return cached;
  }
  const offset = getCommandOffset(data);
  const number = data[offset];
  if (number === undefined)
    throw new KvorumError("corrupt", "Cannot read stored data: a command is empty");
  const type = COMMAND_TYPES_BY_NUMBER.get(number);
  if (type === undefined) {
    if ((number & IGNORABLE) !== 0) return undefined;
    throw new BugError(`Unknown command ${number} in the log: it was written by a newer version`);
  }
  return {
    type,
    body: ENCODINGS[type].body(decodeMsgpack(data.subarray(offset + 1)), type),
  } as Command;
}

/** Returns the type of an entry's command without decoding it, or `undefined` if it is unknown. */
export function readCommandType(entry: Uint8Array): Command["type"] | undefined {
  return COMMAND_TYPES_BY_NUMBER.get(entry[getCommandOffset(entry)] ?? 0);
}

/** Returns the offset of an entry's command number. */
export function getCommandOffset(entry: Uint8Array): number {
  return skipClaim(entry, skipStamp(entry));
}

function verifyDecodable(entry: Uint8Array): Command | undefined {
  try {
    return decodeCommand(entry);
  } catch (error) {
    throw wrapError("internal", "Cannot write data that could not be read back", error);
  }
}
