import type { EngineApiClient } from "../../../../cli/docker/engine-api.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import { parseCsvFields, parseNonNegativeInteger, splitAtFirstSeparator } from "./values.ts";

/** A service's reference to a secret or config. */
export interface FileReference {
  readonly source: string;
  readonly target: string;
  readonly uid: string;
  readonly gid: string;
  readonly mode: number;
}

/**
 * Parses `name` or `source=name,target=file,uid=0,gid=0,mode=0400`. Throws Docker's error for
 * invalid input.
 */
export function parseFileReference(text: string): FileReference {
  const fields = parseCsvFields(text);
  const [first] = fields;
  // Use the original text for a bare name, to preserve its case.
  if (fields.length === 1 && first?.[1] === undefined)
    return { source: text, target: text, uid: "0", gid: "0", mode: 0o444 };
  let reference: FileReference = { source: "", target: "", uid: "0", gid: "0", mode: 0o444 };
  for (const [name, value] of fields) {
    if (value === undefined) throw new Error(`invalid field '${name}' must be a key=value pair`);
    if (name === "source" || name === "src") reference = { ...reference, source: value };
    else if (name === "target") reference = { ...reference, target: value };
    else if (name === "uid" || name === "gid") reference = { ...reference, [name]: value };
    else if (name === "mode") {
      if (!/^[0-7]+$/.test(value))
        throw new Error(
          `invalid mode specified: strconv.ParseUint: parsing "${value}": invalid syntax`,
        );
      reference = { ...reference, mode: Number.parseInt(value, 8) };
    } else throw new Error(`invalid field in ${name} request: ${name}`);
  }
  if (reference.source === "") throw new Error("source is required");
  return reference.target === "" ? { ...reference, target: reference.source } : reference;
}

/** Resolves secret or config names to references with IDs. Throws if one does not exist. */
export async function resolveFileReferences(
  api: EngineApiClient,
  kind: "secret" | "config",
  requested: readonly FileReference[],
): Promise<readonly JsonObject[]> {
  if (requested.length === 0) return [];
  const targets = new Set<string>();
  for (const { target, source } of requested) {
    if (targets.has(target))
      throw new BadRequestError(`duplicate ${kind} target for ${source} not allowed`);
    targets.add(target);
  }
  const found = await api.list(`/${kind}s`, {
    filters: { name: requested.map(({ source }) => source) },
  });
  const ids = new Map(found.map((row) => [row.Spec.Name, row.ID]));
  const [id, name] = kind === "secret" ? ["SecretID", "SecretName"] : ["ConfigID", "ConfigName"];
  return requested.map(({ source, target, uid, gid, mode }) => {
    const known = ids.get(source);
    if (known === undefined) throw new BadRequestError(`${kind} not found: ${source}`);
    return { File: { Name: target, UID: uid, GID: gid, Mode: mode }, [id]: known, [name]: source };
  });
}

export interface NetworkAttachment {
  readonly target: string;
  readonly aliases: readonly string[];
  readonly options: Readonly<Record<string, string>>;
}

/** Parses `name` or `name=backend,alias=db,driver-opt=a=b`. */
export function parseNetworkFlag(text: string): NetworkAttachment {
  if (!/\w+=\w+/.test(text)) return { target: text, aliases: [], options: {} };
  let target = "";
  const aliases: string[] = [];
  const options: Record<string, string> = {};
  for (const [name, value] of parseCsvFields(text)) {
    if (value === undefined) throw new Error(`invalid field ${name}`);
    if (name === "name") target = value;
    else if (name === "alias") aliases.push(value);
    else if (name === "driver-opt") {
      const [, key, option] = /^([^=]+)=(.*)$/s.exec(value) ?? [];
      if (key === undefined) throw new Error("invalid key value pair format in driver options");
      options[key.trim().toLowerCase()] = (option ?? "").trim().toLowerCase();
    } else throw new Error(`invalid field key ${name}`);
  }
  return { target, aliases, options };
}

/** Resolves network names to a task's network attachments. */
export async function resolveNetworkAttachments(
  api: EngineApiClient,
  requested: readonly NetworkAttachment[],
): Promise<readonly (JsonObject & { readonly Target: string })[]> {
  const attachments = await Promise.all(
    requested.map(async ({ target, aliases, options }) => ({
      Target: (await api.inspect("/networks", target, { query: { scope: "swarm" } })).Id,
      ...(aliases.length === 0 ? {} : { Aliases: [...aliases] }),
      ...(Object.keys(options).length === 0 ? {} : { DriverOpts: { ...options } }),
    })),
  );
  return attachments.sort((a, b) => (a.Target < b.Target ? -1 : 1));
}

/** Parses a comma-separated list of `KIND=AMOUNT`. Throws Docker's error for invalid input. */
export function parseGenericResourceFlag(text: string): readonly JsonObject[] {
  return text.split(",").map((each) => {
    const [kind, value] = splitAtFirstSeparator(each.trim());
    if (!/^\d+$/.test(value))
      throw new BadRequestError(
        `invalid generic-resource request \`${each.trim()}\`, Named Generic Resources is not supported for service create or update`,
      );
    return { DiscreteResourceSpec: { Kind: kind, Value: parseNonNegativeInteger(value) } };
  });
}
