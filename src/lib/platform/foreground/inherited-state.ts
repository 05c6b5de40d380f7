// The shell of `bin/kvorum` and Node both change the state that a process inherits. For commands
// that run a program, the launcher therefore records the original in variables.
import { readFileSync } from "node:fs";

const RECORD_PREFIX = "KVORUM_INHERITED_";

type Environment = Readonly<Record<string, string | undefined>>;

/** The state with which the command was started, as far as the launcher could record it. */
export interface InheritedState {
  /** The variables as text, in which U+FFFD stands for bytes that are not UTF-8. */
  readonly env: Environment;
  /** The `NAME=VALUE` entries as they were. Empty if unknown. */
  readonly rawVariables: readonly Buffer[];
  /** The command's arguments that are not UTF-8, by their text. */
  readonly rawArguments: ReadonlyMap<string, Buffer>;
  readonly ignoredSignals: readonly number[];
  /** The open file descriptors above 2. */
  readonly descriptors: readonly number[];
  /** The soft limit on open files, which Node raises. */
  readonly openFileLimit: bigint | undefined;
}

let state: InheritedState | undefined;

/**
 * Returns the inherited state. The first call removes the launcher's record from `process.env`, and
 * must precede any change of the process title.
 */
export function getInheritedState(): InheritedState {
  state ??= readRecord();
  return state;
}

/** Encodes variables as `NAME=VALUE`. Unchanged inherited ones keep their bytes and their order. */
export function encodeEnvironment(env: Environment): readonly Buffer[] {
  const { env: inherited, rawVariables } = getInheritedState();
  const unchangedNames = new Set<string>();
  const unchanged = rawVariables.filter((entry) => {
    const [name] = decodeVariable(entry);
    if (env[name] !== inherited[name]) return false;
    unchangedNames.add(name);
    return true;
  });
  const others = Object.entries(env).flatMap(([name, value]) =>
    value === undefined || unchangedNames.has(name) ? [] : Buffer.from(`${name}=${value}`),
  );
  return [...unchanged, ...others];
}

function readRecord(): InheritedState {
  const descriptors = removeField("FDS");
  if (descriptors === undefined)
    return {
      env: process.env,
      rawVariables: [],
      rawArguments: new Map(),
      ignoredSignals: [],
      descriptors: [],
      openFileLimit: undefined,
    };
  const status = removeField("STATUS") ?? "";
  const nodeOptions = removeField("NODE_OPTIONS");
  const chunks: string[] = [];
  for (let chunk = removeField("ENV_0"); chunk !== undefined; ) {
    chunks.push(chunk);
    chunk = removeField(`ENV_${chunks.length}`);
  }
  const entries = splitAtNul(Buffer.from(chunks.join(""), "base64"));
  const rawVariables = entries.filter((entry) => entry.includes("="));
  const [, ignored = "0"] = /^SigIgn:\s*(\w+)/m.exec(status) ?? [];
  const [, openFileLimit] = /^Max open files\s+(\d+)/m.exec(status) ?? [];
  const signals = Array.from({ length: 64 }, (_, bit) => bit + 1);
  return {
    env:
      chunks.length > 0
        ? // As in getenv(3), the first entry of a name counts.
          Object.fromEntries(rawVariables.map(decodeVariable).reverse())
        : { ...process.env, ...(nodeOptions !== undefined && { NODE_OPTIONS: nodeOptions }) },
    rawVariables,
    rawArguments: status === "" ? new Map() : readRawArguments(),
    ignoredSignals: signals.filter((signal) => (BigInt(`0x${ignored}`) >> BigInt(signal - 1)) & 1n),
    descriptors: (descriptors.match(/\d+/g) ?? []).map(Number).filter((fd) => fd > 2),
    openFileLimit: openFileLimit === undefined ? undefined : BigInt(openFileLimit),
  };
}

function removeField(name: string): string | undefined {
  const value = process.env[RECORD_PREFIX + name];
  delete process.env[RECORD_PREFIX + name];
  return value;
}

function readRawArguments(): ReadonlyMap<string, Buffer> {
  const words = splitAtNul(readFileSync("/proc/self/cmdline"));
  const pairs = words.map((word) => [word.toString(), word] as const);
  return new Map(pairs.filter(([text]) => text.includes("\ufffd")));
}

function decodeVariable(entry: Buffer): readonly [name: string, value: string] {
  const at = entry.indexOf("=");
  return [entry.toString("utf8", 0, at), entry.toString("utf8", at + 1)];
}

function splitAtNul(bytes: Buffer): readonly Buffer[] {
  const parts = bytes.toString("latin1").split("\0").slice(0, -1);
  return parts.map((part) => Buffer.from(part, "latin1"));
}
