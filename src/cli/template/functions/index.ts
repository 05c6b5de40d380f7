import type { Environment } from "../../../api/client/index.ts";
import type { TemplateBudget } from "../../../lib/template/budget.ts";
import { executeTemplate } from "../../../lib/template/run.ts";
import { MAX_TEMPLATE_DEPTH, type Template } from "../../../lib/template/syntax.ts";
import type { TemplateFunction } from "../../../lib/template/values.ts";
import { getOwnEntry } from "../../../lib/util/objects.ts";
import { createFileQuery } from "../inputs/queries.ts";
import type { Rendering } from "../inputs/rendering.ts";
import { define, type FunctionTable, toAny, toText } from "./arguments.ts";
import { createCatalogFunctions } from "./catalog.ts";
import { COLLECTION_FUNCTIONS, createScratch } from "./collections.ts";
import { createHostFunctions } from "./host.ts";
import { JSON_FUNCTIONS } from "./json.ts";
import { createKeyFunctions } from "./keys.ts";
import { NUMBER_FUNCTIONS } from "./numbers.ts";
import { SPRIG_FUNCTIONS } from "./sprig.ts";
import { TEXT_FUNCTIONS } from "./text.ts";
import { formatTimestamp, RFC_3339_LAYOUT } from "./timestamp.ts";
import { writeToml } from "./toml.ts";
import { parseYaml } from "./yaml-parse.ts";
import { writeYaml } from "./yaml-write.ts";

export interface FunctionContext {
  readonly template: Template;
  readonly rendering: Rendering;
  readonly budget: TemplateBudget;
  readonly env: Environment;
  /** The Unix time of the rendering, in milliseconds. */
  readonly timeMs: number;
}

/** Creates consul-template's functions for one execution of a template. */
export function createFunctions(context: FunctionContext): ReadonlyMap<string, TemplateFunction> {
  const { template, rendering, budget, timeMs } = context;
  const scratch = createScratch();
  let depth = 0;
  const table: FunctionTable = {
    ...createKeyFunctions(rendering),
    ...createCatalogFunctions(rendering),
    ...createEnvironmentFunctions(context.env),
    ...createHostFunctions(rendering, context.env),
    ...TEXT_FUNCTIONS,
    ...NUMBER_FUNCTIONS,
    ...COLLECTION_FUNCTIONS,
    ...JSON_FUNCTIONS,
    ...SPRIG_FUNCTIONS,
    parseYAML: define([toText], parseYaml),
    toYAML: define([toAny], writeYaml),
    toTOML: define([toAny], writeToml),
    scratch: define([], () => scratch),
    timestamp: (layout = RFC_3339_LAYOUT) => formatTimestamp(timeMs, toText(layout)),
    file: define([toText], (path) => path && (rendering.read(createFileQuery(path), String) ?? "")),
    executeTemplate(name, data) {
      const nodes = template.definitions.get(toText(name));
      if (nodes === undefined) throw new Error("no template has that name");
      if (++depth > MAX_TEMPLATE_DEPTH)
        throw new Error(`exceeded maximum template depth (${MAX_TEMPLATE_DEPTH})`);
      const text = executeTemplate({ ...template, nodes }, data, functions, budget);
      depth--;
      return text;
    },
  };
  const functions = new Map(Object.entries(table));
  return functions;
}

function createEnvironmentFunctions(env: Environment): FunctionTable {
  return {
    env: define([toText], (name) => getOwnEntry(env, name) ?? ""),
    envOrDefault: define([toText, toText], (name, fallback) => getOwnEntry(env, name) ?? fallback),
    mustEnv: define([toText], (name) => {
      const value = getOwnEntry(env, name);
      if (!value) throw new Error(`required environment variable ${name} is empty`);
      return value;
    }),
  };
}
