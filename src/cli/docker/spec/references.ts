import { BadRequestError } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import type { EngineApi } from "../engine-api.ts";
import { textIn } from "../json.ts";
import { countOf, fieldsOf, splitAt } from "./values.ts";

/** A secret or config as a service gets it. */
export interface FileReference {
  readonly source: string;
  readonly target: string;
  readonly uid: string;
  readonly gid: string;
  readonly mode: number;
}

/** `name`, or `source=name,target=file,uid=0,gid=0,mode=0400`. Throws in docker's words. */
export function parseFileReference(text: string): FileReference {
  const fields = fieldsOf(text);
  const [first] = fields;
  // A name alone keeps its capitals.
  if (fields.length === 1 && first?.[1] === undefined) return { source: text, target: text, uid: "0", gid: "0", mode: 0o444 };
  let wish: FileReference = { source: "", target: "", uid: "0", gid: "0", mode: 0o444 };
  for (const [name, value] of fields) {
    if (value === undefined) throw new Error(`invalid field '${name}' must be a key=value pair`);
    if (name === "source" || name === "src") wish = { ...wish, source: value };
    else if (name === "target") wish = { ...wish, target: value };
    else if (name === "uid" || name === "gid") wish = { ...wish, [name]: value };
    else if (name === "mode") {
      if (!/^[0-7]+$/.test(value)) throw new Error(`invalid mode specified: strconv.ParseUint: parsing "${value}": invalid syntax`);
      wish = { ...wish, mode: Number.parseInt(value, 8) };
    } else throw new Error(`invalid field in ${name} request: ${name}`);
  }
  if (wish.source === "") throw new Error("source is required");
  return wish.target === "" ? { ...wish, target: wish.source } : wish;
}

/** Finds secrets or configs by their names. Throws for one that is not there. */
export async function fileReferences(api: EngineApi, kind: "secret" | "config", wishes: readonly FileReference[]): Promise<readonly JsonObject[]> {
  if (wishes.length === 0) return [];
  const targets = new Set<string>();
  for (const { target, source } of wishes) {
    if (targets.has(target)) throw new BadRequestError(`duplicate ${kind} target for ${source} not allowed`);
    targets.add(target);
  }
  const found = await api.list(`/${kind}s`, { filters: { name: wishes.map(({ source }) => source) } });
  const ids = new Map(found.map((row) => [textIn(row, "Spec.Name"), textIn(row, "ID")]));
  const [id, name] = kind === "secret" ? ["SecretID", "SecretName"] : ["ConfigID", "ConfigName"];
  return wishes.map(({ source, target, uid, gid, mode }) => {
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

/** `name`, or `name=backend,alias=db,driver-opt=a=b`. */
export function networkWishOf(text: string): NetworkAttachment {
  if (!/\w+=\w+/.test(text)) return { target: text, aliases: [], options: {} };
  let target = "";
  const aliases: string[] = [];
  const options: Record<string, string> = {};
  for (const [name, value] of fieldsOf(text)) {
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

/** The attachments of a task, with the ids of their networks. */
export async function networkAttachments(api: EngineApi, wishes: readonly NetworkAttachment[]): Promise<readonly JsonObject[]> {
  const attachments = await Promise.all(
    wishes.map(async ({ target, aliases, options }) => ({
      Target: textIn(await api.object(`/networks/${encodeURIComponent(target)}`, { query: { scope: "swarm" } }), "Id"),
      ...(aliases.length === 0 ? {} : { Aliases: [...aliases] }),
      ...(Object.keys(options).length === 0 ? {} : { DriverOpts: { ...options } }),
    })),
  );
  return attachments.sort((a, b) => (a.Target < b.Target ? -1 : 1));
}

/** `KIND=AMOUNT`, several with commas between. Throws in docker's words. */
export function genericResourcesOf(text: string): readonly JsonObject[] {
  return text.split(",").map((each) => {
    const [kind, value] = splitAt(each.trim());
    if (!/^\d+$/.test(value))
      throw new BadRequestError(`invalid generic-resource request \`${each.trim()}\`, Named Generic Resources is not supported for service create or update`);
    return { DiscreteResourceSpec: { Kind: kind, Value: countOf(value) } };
  });
}
