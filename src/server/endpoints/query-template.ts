import { KvorumError, wrapError } from "../../lib/util/errors.ts";
import { mapValues } from "../../lib/util/objects.ts";
import { Re2Pattern } from "../../lib/util/re2-pattern.ts";
import type { PreparedQuery } from "../../model/index.ts";
import { MAX_TEMPLATE_NAME_LENGTH } from "../limits.ts";
import {
  evaluateQueryTemplate,
  formatTemplateValue,
  type TemplateVariables,
} from "../templates/evaluate.ts";
import {
  type QueryTemplateExpression,
  TemplateEvaluationError,
  TemplateSyntaxError,
} from "../templates/expression.ts";
import { type AllowedTemplateIdentifiers, parseTemplate } from "../templates/parse.ts";

/** Maximum total length of the templates in a new query, which every execution parses. */
const MAX_TEMPLATE_SOURCE_LENGTH = 256 * 1024;
/** Maximum number of characters by which rendering may lengthen all fields of a query together. */
const MAX_TEMPLATE_EXPANSION_LENGTH = 1024 * 1024;
/** Maximum product of a name's length and the steps and groups of the template's pattern. */
const MAX_TEMPLATE_MATCH_WORK = 20_000_000;

type QueryDefinition = Omit<PreparedQuery, "createIndex" | "modifyIndex">;

const ERROR_PREFIX = "failed compiling template: ";

/**
 * Renders a prepared query template for the requested name. In every string field of the service,
 * expands `${name.full}`, `${name.prefix}`, `${name.suffix}`, `${match(1)}`, `${agent.segment}` and
 * expressions that use `+`. `$$` is a literal `$`. Throws an error with code `internal` with
 * Consul's messages.
 */
export function renderQueryTemplate<T extends QueryDefinition>(query: T, name: string): T {
  const variables = buildVariables(query, name);
  let addedLength = 0;
  const service = mapStringFields(query.service, (text, path) => {
    const rendered = renderField(text, path, variables);
    addedLength += rendered.length - text.length;
    if (addedLength <= MAX_TEMPLATE_EXPANSION_LENGTH) return rendered;
    throw new KvorumError(
      "internal",
      `${ERROR_PREFIX}the fields grow by more than ${MAX_TEMPLATE_EXPANSION_LENGTH} characters in total`,
    );
  });
  return {
    ...query,
    service: query.template.removeEmptyTags
      ? { ...service, tags: (service.tags ?? []).filter((tag) => tag !== "") }
      : service,
  };
}

type Service = PreparedQuery["service"];

/**
 * Applies `transform` to each string field of the service. `path` identifies the field in error
 * messages.
 */
function mapStringFields(
  service: Service,
  transform: (text: string, path: string) => string,
): Service {
  const mapList = (
    input: readonly string[] | undefined,
    path: string,
  ): readonly string[] | undefined => input?.map((one, at) => transform(one, `${path}[${at}]`));
  const mapRecord = (
    input: Readonly<Record<string, string>> | undefined,
    path: string,
  ): Readonly<Record<string, string>> | undefined =>
    input && mapValues(input, (value, key) => transform(value, `${path}[${key}]`));
  return {
    ...service,
    service: transform(service.service, "Service"),
    failover: {
      ...service.failover,
      datacenters: mapList(service.failover.datacenters, "Failover.Datacenters"),
    },
    ignoreCheckIds: mapList(service.ignoreCheckIds, "IgnoreCheckIDs"),
    near: transform(service.near, "Near"),
    tags: mapList(service.tags, "Tags"),
    nodeMeta: mapRecord(service.nodeMeta, "NodeMeta"),
    serviceMeta: mapRecord(service.serviceMeta, "ServiceMeta"),
  };
}

/**
 * Validates a template: first its syntax, then the regular expression, then a trial rendering.
 * Throws an error with code `internal` with Consul's messages.
 */
export function validateQueryTemplate(query: QueryDefinition): void {
  const { type, regexp } = query.template;
  if (type === "") return;
  if (type !== "name_prefix_match")
    throw new KvorumError("internal", `${ERROR_PREFIX}Bad Template.Type '${type}'`);
  let sourceLength = 0;
  mapStringFields(query.service, (text, path) => {
    if (!text.includes("$")) return text;
    sourceLength += text.length;
    if (sourceLength > MAX_TEMPLATE_SOURCE_LENGTH)
      throw new KvorumError(
        "internal",
        `${ERROR_PREFIX}the fields with "$" have more than ${MAX_TEMPLATE_SOURCE_LENGTH} characters in total`,
      );
    checkFormat(text, path);
    return text;
  });
  const error = Re2Pattern.validate(regexp);
  if (error !== undefined) throw new KvorumError("internal", `${ERROR_PREFIX}Bad Regexp: ${error}`);
  renderQueryTemplate(query, query.name);
}

function compilePattern(regexp: string): Re2Pattern {
  const pattern = Re2Pattern.parse(regexp);
  if (pattern === undefined)
    throw new KvorumError(
      "internal",
      `${ERROR_PREFIX}Bad Regexp: ${Re2Pattern.validate(regexp) ?? ""}`,
    );
  return pattern;
}

function matchName(regexp: string, name: string): readonly (string | undefined)[] {
  const pattern = compilePattern(regexp);
  // Each step of a match can copy the positions of all groups.
  if (name.length * pattern.steps * (1 + pattern.groupCount) > MAX_TEMPLATE_MATCH_WORK)
    throw new KvorumError(
      "internal",
      `${ERROR_PREFIX}Bad Regexp: too expensive for a name of ${name.length} characters; use fewer groups or repetitions`,
    );
  return pattern.exec(name) ?? [];
}

const NAMES: AllowedTemplateIdentifiers = {
  variables: new Set(["name.full", "name.prefix", "name.suffix", "agent.segment"]),
  functions: new Set(["match"]),
};

function buildVariables(query: QueryDefinition, name: string): TemplateVariables {
  const { regexp } = query.template;
  const groups =
    regexp === "" || name.length > MAX_TEMPLATE_NAME_LENGTH ? [] : matchName(regexp, name);
  return {
    variables: new Map([
      ["name.full", name],
      ["name.prefix", query.name],
      // As in Consul, lookup is case-insensitive but prefix stripping is case-sensitive.
      ["name.suffix", name.startsWith(query.name) ? name.slice(query.name.length) : name],
      ["agent.segment", ""],
    ]),
    functions: new Map([["match", (group) => groups[Number(group)] ?? ""]]),
  };
}

function parseField(input: string, path: string): QueryTemplateExpression {
  try {
    return parseTemplate(input, NAMES);
  } catch (error) {
    if (!(error instanceof TemplateSyntaxError)) throw error;
    throw new KvorumError(
      "internal",
      `${ERROR_PREFIX}Bad format '${input}' in Service.${path}: parse error: syntax error`,
      { cause: error },
    );
  }
}

function checkFormat(input: string, path: string): void {
  try {
    parseField(input, path);
  } catch (error) {
    // Ignore unknown variables and functions here. They are reported when the template is rendered.
    if (!(error instanceof TemplateEvaluationError)) throw error;
  }
}

function renderField(input: string, path: string, variables: TemplateVariables): string {
  if (!input.includes("$")) return input;
  try {
    return formatTemplateValue(evaluateQueryTemplate(parseField(input, path), variables));
  } catch (error) {
    if (!(error instanceof TemplateEvaluationError)) throw error;
    throw wrapError(
      "internal",
      `${ERROR_PREFIX}Bad evaluation for '${input}' in Service.${path}`,
      error,
    );
  }
}
