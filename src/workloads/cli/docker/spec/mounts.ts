import { parseByteSize } from "../../../../lib/util/byte-size.ts";
import { parseGoBool } from "../../../../lib/util/encoding/go-quote.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import { parseCsvFields, splitAtFirstSeparator } from "./values.ts";

const VALUELESS_OPTIONS: Readonly<Record<string, true>> = {
  readonly: true,
  ro: true,
  "volume-nocopy": true,
  "bind-nonrecursive": true,
};

/**
 * Parses a mount such as `type=bind,source=/a,target=/b,readonly`. Throws Docker's error for
 * invalid input.
 */
export function parseMountFlag(text: string): JsonObject {
  const options = new Map<string, string>();
  const [labels, driver]: [Record<string, string>, Record<string, string>] = [{}, {}];
  for (const [name, input] of parseCsvFields(text)) {
    if (input === undefined && VALUELESS_OPTIONS[name] !== true)
      throw new Error(`invalid field '${name}' must be a key=value pair`);
    const value = input ?? "true";
    if (name === "volume-label" || name === "volume-opt")
      (name === "volume-opt" ? driver : labels)[splitAtFirstSeparator(value)[0]] =
        splitAtFirstSeparator(value)[1];
    else options.set(NAMES[name] ?? unknown(name, value), value);
  }
  const type = options.get("type") ?? "volume";
  const target = options.get("target");
  if (type === "") throw new Error("type is required");
  if (target === undefined || target === "") throw new Error("target is required");
  const getBoolean = (name: string): boolean =>
    parseGoBool(options.get(name) ?? "false") ?? invalid(name, options.get(name) ?? "");
  const own = {
    bind: given({
      Propagation: options.get("bind-propagation"),
      NonRecursive: getBoolean("bind-nonrecursive") || undefined,
    }),
    volume: given({
      NoCopy: getBoolean("volume-nocopy") || undefined,
      Labels: given(labels),
      DriverConfig: given({ Name: options.get("volume-driver"), Options: given(driver) }),
    }),
    tmpfs: given({
      SizeBytes: parseSize(options.get("tmpfs-size")),
      Mode: parseMode(options.get("tmpfs-mode")),
    }),
  };
  for (const kind of ["volume", "bind", "tmpfs"] as const)
    if (own[kind] !== undefined && type !== kind)
      throw new Error(`cannot mix '${kind}-*' options with mount type '${type}'`);
  return {
    Type: type,
    ...given({
      Source: options.get("source"),
      ReadOnly: getBoolean("readonly") || undefined,
      Consistency: options.get("consistency")?.toLowerCase(),
    }),
    Target: target,
    ...given({ BindOptions: own.bind, VolumeOptions: own.volume, TmpfsOptions: own.tmpfs }),
  };
}

const NAMES: Readonly<Record<string, string>> = {
  type: "type",
  source: "source",
  src: "source",
  target: "target",
  dst: "target",
  destination: "target",
  readonly: "readonly",
  ro: "readonly",
  consistency: "consistency",
  "bind-propagation": "bind-propagation",
  "bind-nonrecursive": "bind-nonrecursive",
  "volume-nocopy": "volume-nocopy",
  "volume-driver": "volume-driver",
  "tmpfs-size": "tmpfs-size",
  "tmpfs-mode": "tmpfs-mode",
};

function unknown(name: string, value: string): never {
  throw new Error(`unexpected key '${name}' in '${name}=${value}'`);
}

function invalid(name: string, value: string): never {
  throw new Error(`invalid value for ${name}: ${value}`);
}

function parseSize(text: string | undefined): number | undefined {
  return text === undefined ? undefined : parseByteSize(text);
}

function parseMode(text: string | undefined): number | undefined {
  if (text !== undefined && !/^[0-7]+$/.test(text)) invalid("tmpfs-mode", text);
  return text === undefined ? undefined : Number.parseInt(text, 8);
}

/** Omits undefined fields. Returns `undefined` if no fields remain. */
function given<T>(fields: Readonly<Record<string, T | undefined>>): Record<string, T> | undefined {
  const defined = Object.entries(fields).filter(
    (entry): entry is [string, T] => entry[1] !== undefined,
  );
  return defined.length === 0 ? undefined : Object.fromEntries(defined);
}
