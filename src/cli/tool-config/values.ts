// Decodes the value of a setting. Errors never quote it, because it may be a secret.
import { constants } from "node:os";
import { tryParseDurationMs } from "../../lib/util/duration.ts";
import { BadRequestError } from "../../lib/util/errors.ts";

/** Without a maximum, a wait lasts at most four times its minimum. */
export const DEFAULT_MAX_WAIT_FACTOR = 4;
/** Stands for no signal, and turns off what the signal would do. */
export const NO_SIGNAL = "SIGNULL";
const MAX_DURATION_MS = 24 * 3_600_000;
const NS_PER_MS = 1_000_000;
const PERMISSION_BITS = 0o777;

export interface Wait {
  readonly minMs: number;
  readonly maxMs: number;
}

export interface ValueTypes {
  readonly string: string;
  readonly bool: boolean;
  readonly int: number;
  /** In milliseconds. */
  readonly duration: number;
  readonly mode: number;
  readonly signal: NodeJS.Signals | typeof NO_SIGNAL;
  /** Later files and options append to a list. */
  readonly list: readonly string[];
  /** The executable and its arguments, or no words for no command. */
  readonly command: readonly string[];
  readonly wait: Wait;
}

export type ValueType = keyof ValueTypes;

type Decoders = {
  readonly [T in ValueType]: readonly [
    expectation: string,
    decode: (value: unknown) => ValueTypes[T] | undefined,
  ];
};

const DECODERS: Decoders = {
  string: ["a string", (value) => (typeof value === "string" ? value : undefined)],
  bool: ["true or false", (value) => (typeof value === "boolean" ? value : undefined)],
  int: ["a whole number", decodeInteger],
  duration: ["a duration from 0s to 24h", decodeDuration],
  mode: ["an octal mode, such as 0644", decodeMode],
  signal: ["the name of a signal, such as SIGHUP", decodeSignal],
  list: ["a list of strings", decodeList],
  command: ["a string or a list of strings", decodeCommand],
  wait: ["MIN or MIN:MAX, such as 2s:10s", decodeWait],
};

/** Throws `BadRequestError` with `name` as its subject if the value is not of the type. */
export function decodeValue<T extends ValueType>(
  type: T,
  value: unknown,
  name: string,
): ValueTypes[T] {
  const [expectation, decode] = DECODERS[type];
  const decoded = decode(value);
  if (decoded === undefined) throw new BadRequestError(`${name} must be ${expectation}`);
  return decoded;
}

function decodeInteger(value: unknown): number | undefined {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 ? value : undefined;
}

function decodeDuration(value: unknown): number | undefined {
  // As in Go, a bare number counts nanoseconds.
  const ms = typeof value === "number" ? value / NS_PER_MS : tryParseDurationMs(`${value}`.trim());
  return ms !== undefined && ms >= 0 && ms <= MAX_DURATION_MS ? ms : undefined;
}

function decodeMode(value: unknown): number | undefined {
  const isOctalText = typeof value === "string" && /^[0-7]+$/.test(value);
  const mode = isOctalText ? Number.parseInt(value, 8) : decodeInteger(value);
  return mode === undefined ? undefined : mode & PERMISSION_BITS;
}

function decodeSignal(value: unknown): ValueTypes["signal"] | undefined {
  if (typeof value !== "string") return undefined;
  const name = value.toUpperCase() || NO_SIGNAL;
  if (name === NO_SIGNAL) return name;
  return Object.hasOwn(constants.signals, name) ? (name as NodeJS.Signals) : undefined;
}

function decodeList(value: unknown): readonly string[] | undefined {
  if (typeof value === "string") return value === "" ? [] : value.split(",");
  return Array.isArray(value) && value.every((it) => typeof it === "string") ? value : undefined;
}

/** Gives a single string to a shell if it has several words. Several strings are the words. */
function decodeCommand(value: unknown): readonly string[] | undefined {
  const words = decodeList(typeof value === "string" ? [value] : value);
  if (words === undefined || words.length > 1) return words;
  const [line = ""] = words;
  if (line.trim() === "") return [];
  return /\S\s+\S/.test(line) ? ["/bin/sh", "-c", line] : [line.trim()];
}

function decodeWait(value: unknown): Wait | undefined {
  if (typeof value !== "string") return undefined;
  const bounds = value.split(":").map((part) => decodeDuration(part) ?? Number.NaN);
  const [minMs = 0, maxMs = minMs * DEFAULT_MAX_WAIT_FACTOR] = bounds;
  return bounds.length <= 2 && maxMs >= minMs ? { minMs, maxMs } : undefined;
}
