import { BugError } from "../../lib/util/assert.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { decodeMsgpack, encodeMsgpack } from "../../lib/util/msgpack.ts";
import type { Shape } from "../../lib/util/shape.ts";
import { versionRaiseShape } from "./cluster-version.ts";
import { type Bodies, COMMANDS, type Command, type CommandType } from "./commands.ts";
import { downgradeBody, hasVersionedFields, upgradeRequiredError } from "./downgrade.ts";
import { LOG_VERSION } from "./log-version.ts";
import { restoreStepShape } from "./restore-step.ts";

interface Encoded {
  readonly number: number;
  readonly body: Shape<unknown>;
  readonly pack?: (body: never) => unknown;
  readonly packedSince?: number;
  readonly since: number;
  readonly unchecked?: boolean;
}

const ENCODED: { readonly [K in CommandType]: Encoded } = {
  ...COMMANDS,
  restore: { number: 12, since: 0, body: restoreStepShape },
  "version.raise": { number: 20, since: 2, body: versionRaiseShape },
};
/** A command whose number has this bit may be left out by servers that do not know it. */
const IGNORABLE = 0x80;
/** Names of features in error messages. */
const FEATURES: Partial<Record<CommandType, string>> = { "acl.write": "ACLs", "swarm.write": "the orchestrator", "swarm.report": "the orchestrator" };
/** Entries that this server has written and read back, until it applies them. */
const READ_BACK = new WeakMap<Uint8Array, Command | undefined>();
/** Number → command. */
export const COMMAND_NUMBERS: ReadonlyMap<number, CommandType> = new Map(
  (Object.entries(ENCODED) as [CommandType, Encoded][]).map(([type, { number }]) => [number, type]),
);

/** Returns the log version that introduced a command. */
export function commandVersion(type: CommandType): number {
  return ENCODED[type].since;
}

/** Reports whether the cluster version decides if, or in what form, a command is written. */
export function dependsOnVersion(type: CommandType): boolean {
  return commandVersion(type) > 0 || hasVersionedFields(type);
}

/** Returns the log version that a log entry requires, or 0 if its command is unknown. */
export function entryVersion(data: Uint8Array): number {
  const type = COMMAND_NUMBERS.get(data[0] ?? 0);
  if (type !== "version.raise") return type === undefined ? 0 : commandVersion(type);
  return versionRaiseShape(decodeMsgpack(data.subarray(1)), type).version;
}

/**
 * A command as a log entry: its number, one byte, then its body as MessagePack, as servers read it that know the log up to `version`. Throws `internal` for one
 * that could not be read back, as it would stop every server, at every start, and `unavailable` for one that came later than that version.
 */
export function encodeCommand<T extends CommandType>(command: { readonly type: T; readonly body: Bodies[T] }, version = LOG_VERSION): Uint8Array {
  const { number, pack, packedSince = 0, since, unchecked = false }: Encoded = ENCODED[command.type];
  if (since > version) throw upgradeRequiredError(FEATURES[command.type] ?? `"${command.type}"`);
  const fields = version < LOG_VERSION ? downgradeBody(command.type, command.body, version) : command.body;
  const body = encodeMsgpack(pack !== undefined && packedSince <= version ? pack(fields as never) : fields);
  const entry = Buffer.allocUnsafe(body.length + 1);
  entry[0] = number;
  entry.set(body, 1);
  if (!unchecked) READ_BACK.set(entry, readBack(entry));
  return entry;
}

/**
 * `undefined`: a command of a newer version that says of itself that it may be left out. Throws `BugError` for another unknown one,
 * and `KvorumError` with code `corrupt` when the body is not what its number promises.
 */
export function decodeCommand(data: Uint8Array): Command | undefined {
  const known = READ_BACK.get(data);
  if (known !== undefined) {
    READ_BACK.delete(data);
    return known;
  }
  const number = data[0];
  if (number === undefined) throw new KvorumError("corrupt", "Cannot read stored data: a command is empty");
  const type = COMMAND_NUMBERS.get(number);
  if (type === undefined) {
    if ((number & IGNORABLE) !== 0) return undefined;
    throw new BugError(`Unknown command ${number} in the log: it was written by a newer version`);
  }
  return { type, body: ENCODED[type].body(decodeMsgpack(data.subarray(1)), type) } as Command;
}

function readBack(entry: Uint8Array): Command | undefined {
  try {
    return decodeCommand(entry);
  } catch (error) {
    throw new KvorumError("internal", `Cannot write data that could not be read back: ${messageOf(error)}`, { cause: error });
  }
}
