// Names variables after keys and services, by the rules of envconsul. Errors never quote a value.
import { isUtf8 } from "node:buffer";
import type { Environment } from "../../api/client/index.ts";
import { TemplateBudget } from "../../lib/template/budget.ts";
import { TemplateError } from "../../lib/template/errors.ts";
import { executeTemplate } from "../../lib/template/run.ts";
import { parseTemplate } from "../../lib/template/syntax.ts";
import type { TemplateFunction } from "../../lib/template/values.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { asJsonObject, asJsonObjects, asString, asStrings } from "../../lib/util/json.ts";
import { getOwnEntry } from "../../lib/util/objects.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";
import { createServiceQuery } from "../template/inputs/queries.ts";
import type { Rendering } from "../template/inputs/rendering.ts";
import { Settings } from "../tool-config/settings.ts";
import { describeCodeVariable, describeUnusableValue, type Variables } from "./variables.ts";

const PREFIX_QUERY = /^\/?(?<prefix>[^@?]+)(?:@(?<dc>[\w.-]+))?$/;
const SERVICE_QUERY =
  /^(?:(?<tag>[\w=:.-]+)\.)?(?<name>[\w-]+)(?:@(?<dc>[\w.-]+))?(?:~(?<near>[\w.-]+))?$/;
const ENTITIES: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;" };
const SERVICE_FIELDS = ["id", "name", "address", "tag", "port"] as const;

export const SOURCE_FLAGS: readonly FlagSpec[] = [
  {
    name: "no-prefix",
    kind: "bool",
    help: "With -no-prefix=false, the names begin with the path of their -prefix.",
  },
  {
    name: "service-query",
    kind: "strings",
    value: "service",
    help: "Sets SERVICE/id, SERVICE/name, SERVICE/address, SERVICE/tag and SERVICE/port. Can be repeated.",
  },
  ...SERVICE_FIELDS.map((field) => ({
    name: `service-format-${field}`,
    kind: "strings" as const,
    value: "template",
    help: `Names the variable with the ${field} of a -service-query.`,
  })),
];

/** Reads variables whose names are not yet sanitized, in the order in which they override. */
export interface VariableSource {
  /** The prefix or the query, for messages. */
  readonly subject: string;
  read(rendering: Rendering): readonly (readonly [name: string, value: Buffer])[];
}

export interface KeyNaming {
  readonly isSanitized: boolean;
  readonly isUpperCase: boolean;
  /** Reports whether the program may get a variable although it selects the code to run. */
  readonly isHarmless: (name: string) => boolean;
}

/** Lists the prefixes, and then the services. Throws `BadRequestError`. */
export function parseSources(
  flags: FlagSet,
  settings: Settings,
  env: Environment,
): readonly VariableSource[] {
  const prefixes = [...settings.listBlocks("prefix"), ...listPrefixOptions(flags)];
  const services = [...settings.listBlocks("service"), ...listServiceOptions(flags)];
  const all = [...prefixes.map((block) => parsePrefix(block, env)), ...services.map(parseService)];
  // If several blocks have the same query, envconsul applies only the last.
  return all.map((source) => all.findLast(({ subject }) => subject === source.subject) ?? source);
}

/** Returns the variables, which are usable only if `rendering` has no obstacle afterwards. */
export function readVariables(
  sources: readonly VariableSource[],
  naming: KeyNaming,
  rendering: Rendering,
): Variables {
  const values = new Map<string, Buffer>();
  for (const [raw, value] of sources.flatMap((source) => source.read(rendering))) {
    const name = naming.isSanitized ? sanitize(raw) : raw;
    values.set(naming.isUpperCase ? toUpperCase(name) : name, value);
  }
  for (const [name, value] of values) {
    const problem = describeProblem(name, value, naming);
    if (problem !== undefined) rendering.fail(`Cannot set ${name}: ${problem}`);
  }
  return new Map([...values].map(([name, value]) => [name, value.toString()]));
}

function describeProblem(name: string, value: Buffer, naming: KeyNaming): string | undefined {
  if (/[=\0]/.test(name)) return "a name cannot contain = or a NUL byte. Add -sanitize";
  if (!isUtf8(value)) return "a variable must be UTF-8 text";
  const danger = naming.isHarmless(name) ? undefined : describeCodeVariable(name);
  if (danger !== undefined) return `${danger}. Rename the key, or accept that with -allow=${name}`;
  return describeUnusableValue(name, value.toString());
}

function listPrefixOptions(flags: FlagSet): readonly Settings[] {
  return flags.strings("prefix").map((path) => {
    const block = new Settings();
    block.set("prefix.path", "string", path.replace(/^\/(?=.)/, ""), "-prefix");
    block.set("prefix.no_prefix", "bool", flags.bool("no-prefix", true), "-no-prefix");
    return block;
  });
}

function listServiceOptions(flags: FlagSet): readonly Settings[] {
  const queries = flags.strings("service-query");
  for (const field of SERVICE_FIELDS)
    if (![0, queries.length].includes(flags.strings(`service-format-${field}`).length))
      throw new BadRequestError(
        `Give -service-format-${field} once for each -service-query, or use service blocks in -config`,
      );
  return queries.map((query, at) => {
    const block = new Settings();
    block.set("service.query", "string", query, "-service-query");
    for (const field of SERVICE_FIELDS) {
      const name = `service-format-${field}`;
      block.set(`service.format_${field}`, "string", flags.strings(name)[at] ?? "", `-${name}`);
    }
    return block;
  });
}

function parsePrefix(block: Settings, env: Environment): VariableSource {
  const path = block.get("prefix.path") ?? "";
  const query = expand("prefix.path", path, {
    env(name) {
      const value = getOwnEntry(env, String(name));
      if (value === undefined) throw new Error(`the variable ${String(name)} is not set`);
      return value;
    },
  });
  const { prefix, dc = "" } = PREFIX_QUERY.exec(query)?.groups ?? {};
  // An unset shell variable must not hand the whole store to the program.
  if (prefix === undefined)
    throw new BadRequestError(`A prefix must be PATH or PATH@DATACENTER, not "${query}"`);
  const folder = prefix.replace(/^\/+/, "");
  const start = block.get("prefix.no_prefix") === false ? `${sanitize(path)}_` : "";
  const pattern = block.get("prefix.format");
  const format = (key: string): string => {
    if (!pattern) return key;
    // envconsul's formats are HTML templates.
    const escaped = key.replace(/["&'+<>]/g, (it) => ENTITIES[it] ?? `&#${it.charCodeAt(0)};`);
    return expand("prefix.format", pattern, {
      key: () => escaped,
      replaceKey: (from, to, text) => (text === from ? to : text),
    });
  };
  format("");
  return {
    subject: `the prefix "${query}"`,
    read(rendering) {
      const snapshot = rendering.readKeys({ keys: [], folders: [folder] }, dc);
      return (snapshot?.list(folder) ?? []).flatMap(({ key, value }) => {
        const name = key.slice(folder.length).replace(/^\/+/, "");
        return name.trim() === "" ? [] : [[format(start + name), value] as const];
      });
    },
  };
}

function parseService(block: Settings): VariableSource {
  const text = block.get("service.query") ?? "";
  const { tag, name, dc, near } = SERVICE_QUERY.exec(text)?.groups ?? {};
  if (name === undefined)
    throw new BadRequestError(`A service must be [TAG.]NAME[@DATACENTER][~NEAR], not "${text}"`);
  const subject = `the service "${text}"`;
  // A query of the catalog would miss the versions in which only a check has changed.
  const query = createServiceQuery(subject, name, { dc, near, tag });
  const format = (field: (typeof SERVICE_FIELDS)[number], service: string): string => {
    const setting = `service.format_${field}` as const;
    const functions = { service: () => service, key: () => field };
    return expand(setting, block.get(setting) || "{{service}}/{{key}}", functions);
  };
  for (const field of SERVICE_FIELDS) format(field, name);
  return {
    subject,
    read(rendering) {
      // Each instance replaces the variables of the one before it, whatever its health.
      const row = rendering.read(query, asJsonObjects)?.at(-1);
      if (row === undefined) return [];
      const instance = asJsonObject(row["Service"]);
      const values = {
        id: asString(instance["ID"]),
        name: asString(instance["Service"]),
        address: asString(instance["Address"]),
        tag: asStrings(instance["Tags"]).sort().join(","),
        port: String(instance["Port"]),
      };
      return SERVICE_FIELDS.map((key) => [format(key, values.name), Buffer.from(values[key])]);
    },
  };
}

/** Executes the template in a setting. Throws `BadRequestError`. */
function expand(
  setting: string,
  text: string,
  functions: Readonly<Record<string, TemplateFunction>>,
): string {
  try {
    const table = new Map(Object.entries(functions));
    return executeTemplate(parseTemplate(setting, text), undefined, table, new TemplateBudget());
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    throw new BadRequestError(error.message);
  }
}

function sanitize(name: string): string {
  return name.replace(/\W/gu, "_");
}

/** Maps one character at a time, as Go does, so that ß stays. */
function toUpperCase(name: string): string {
  return name.replace(/\p{Ll}/gu, (letter) => {
    const upper = letter.toUpperCase();
    return upper.length === letter.length ? upper : letter;
  });
}
