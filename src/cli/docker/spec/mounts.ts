import type { JsonObject } from "../../../lib/util/json.ts";
import { flagTruth } from "../../flags.ts";
import { bytesOf, fieldsOf, splitAt } from "./values.ts";

const ALONE: Readonly<Record<string, true>> = { readonly: true, ro: true, "volume-nocopy": true, "bind-nonrecursive": true };

/** `type=bind,source=/a,target=/b,readonly`. Throws in docker's words. */
export function mountOf(text: string): JsonObject {
  const options = new Map<string, string>();
  const [labels, driver]: [Record<string, string>, Record<string, string>] = [{}, {}];
  for (const [name, given] of fieldsOf(text)) {
    if (given === undefined && ALONE[name] !== true) throw new Error(`invalid field '${name}' must be a key=value pair`);
    const value = given ?? "true";
    if (name === "volume-label" || name === "volume-opt") (name === "volume-opt" ? driver : labels)[splitAt(value)[0]] = splitAt(value)[1];
    else options.set(NAMES[name] ?? unknown(name, value), value);
  }
  const type = options.get("type") ?? "volume";
  const target = options.get("target");
  if (type === "") throw new Error("type is required");
  if (target === undefined || target === "") throw new Error("target is required");
  const truth = (name: string): boolean => flagTruth(options.get(name) ?? "false") ?? invalid(name, options.get(name) ?? "");
  const own = {
    bind: given({ Propagation: options.get("bind-propagation"), NonRecursive: truth("bind-nonrecursive") || undefined }),
    volume: given({
      NoCopy: truth("volume-nocopy") || undefined,
      Labels: given(labels),
      DriverConfig: given({ Name: options.get("volume-driver"), Options: given(driver) }),
    }),
    tmpfs: given({ SizeBytes: sizeOf(options.get("tmpfs-size")), Mode: modeOf(options.get("tmpfs-mode")) }),
  };
  for (const kind of ["volume", "bind", "tmpfs"] as const)
    if (own[kind] !== undefined && type !== kind) throw new Error(`cannot mix '${kind}-*' options with mount type '${type}'`);
  return {
    Type: type,
    ...given({ Source: options.get("source"), ReadOnly: truth("readonly") || undefined, Consistency: options.get("consistency")?.toLowerCase() }),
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

function sizeOf(text: string | undefined): number | undefined {
  return text === undefined ? undefined : bytesOf(text);
}

function modeOf(text: string | undefined): number | undefined {
  if (text !== undefined && !/^[0-7]+$/.test(text)) invalid("tmpfs-mode", text);
  return text === undefined ? undefined : Number.parseInt(text, 8);
}

/** Without what is not there; `undefined` when that is all. */
function given<T>(members: Readonly<Record<string, T | undefined>>): Record<string, T> | undefined {
  const there = Object.entries(members).filter((entry): entry is [string, T] => entry[1] !== undefined);
  return there.length === 0 ? undefined : Object.fromEntries(there);
}
