import { isOlderApiVersion } from "../../../../lib/util/api-version.ts";
import type {
  ConfigRow,
  EngineResponse,
  EngineSecretOrConfig,
  SecretRow,
  SecretSpec,
} from "../../../../model/workload/index.ts";
import { createBadRequestError, findSecretOrConfig } from "../../../orchestrator/index.ts";
import { matchesFilter, matchesLabelFilter, matchesPrefixFilter, parseFilters } from "./filters.ts";
import { serializeObjectMeta } from "./json/common.ts";
import { iterateRows, respondWithList } from "./list.ts";
import type { SwarmWriteContext, SwarmWriteHandler } from "./request-context.ts";
import {
  buildResponse,
  buildUpdateResponse,
  decodeBodyWithWarnings,
  NO_CONTENT,
  type SwarmReadHandler,
} from "./request-context.ts";
import { type InferGoSchemaType, selectKnownFields } from "./schemas/go-schema.ts";
import { configSpecGoSchema, secretSpecGoSchema } from "./schemas/objects.ts";

const SCHEMAS = { secret: secretSpecGoSchema, config: configSpecGoSchema } as const;
const METHOD_PREFIXES = { secret: "Secret", config: "Config" } as const;
type DataKind = keyof typeof SCHEMAS;
type InputSpec = InferGoSchemaType<typeof secretSpecGoSchema>;
type Row = SecretRow | ConfigRow;

const IMMUTABLE_FIELDS = ["Driver", "Templating"] as const;
const FILTERS = ["names", "name", "id", "label"];

export interface SecretConfigHandlers {
  readonly list: SwarmReadHandler;
  readonly create: SwarmWriteHandler;
  readonly inspect: SwarmReadHandler;
  readonly update: SwarmWriteHandler;
  readonly remove: SwarmWriteHandler;
}

/** Creates the handlers for `/secrets` or `/configs`. */
export function createSecretConfigHandlers(kind: DataKind): SecretConfigHandlers {
  const table = `${kind}s` as const;
  return {
    list: (call) => {
      const filters = parseFilters(call, FILTERS);
      // The name, name prefix and ID prefix filters are combined with OR.
      const wanted = ["names", "name", "id"].filter((name) => (filters.get(name) ?? []).length > 0);
      const named = ({ id, spec }: Row): boolean =>
        wanted.length === 0 ||
        wanted.some((name) =>
          name === "names"
            ? matchesFilter(filters, name, spec.Name)
            : matchesPrefixFilter(filters, name, name === "id" ? id : spec.Name),
        );
      const matches = (row: Row): boolean =>
        isVisible(row) && named(row) && matchesLabelFilter(filters, "label", row.spec.Labels);
      return respondWithList(call, iterateRows<Row>(call.view[table]), (row) =>
        matches(row) ? fileJson(kind, row) : undefined,
      );
    },
    inspect: ({ view, id }) =>
      buildResponse(200, fileJson(kind, findSecretOrConfig(view, kind, id))),
    create: (call) => create(call, kind),
    update: (call) => update(call, kind),
    remove: async ({ control, id }) => {
      await control(`${METHOD_PREFIXES[kind]}.Remove`, { target: id });
      return NO_CONTENT;
    },
  };
}

async function create(call: SwarmWriteContext, kind: DataKind): Promise<EngineResponse> {
  const { version } = call.request;
  const { value: input, warnings: unknown } = decodeBodyWithWarnings<InputSpec>(
    call,
    SCHEMAS[kind],
  );
  if (input.Templating !== undefined && isOlderApiVersion(version, "1.37"))
    throw createBadRequestError(
      `${kind} templating is not supported on the specified API version: ${version}`,
    );
  const { id } = await call.control(`${METHOD_PREFIXES[kind]}.Create`, {
    spec: normalizeSpec(input),
  });
  const ignored = input.Templating?.Options === undefined ? [] : ["Templating.Options is ignored"];
  const Warnings = [...unknown, ...ignored];
  return buildResponse(201, { ID: id, ...(Warnings.length > 0 && { Warnings }) });
}

async function update(call: SwarmWriteContext, kind: DataKind): Promise<EngineResponse> {
  const { value: input, warnings } = decodeBodyWithWarnings<InputSpec>(call, SCHEMAS[kind]);
  const { Name = "", Data, Labels } = input;
  const version = call.query.get("version") ?? "";
  if (!/^\d{1,20}$/.test(version)) throw createBadRequestError(`invalid ${kind} version`);
  await call.control(`${METHOD_PREFIXES[kind]}.Update`, {
    target: call.id,
    version: Number(version),
    name: Name,
    data: Data,
    labels: Labels,
  });
  const ignored = IMMUTABLE_FIELDS.filter((field) => input[field] !== undefined).map(
    (field) => `${field} keeps its value, because an update changes only the labels`,
  );
  return buildUpdateResponse([...warnings, ...ignored]);
}

function normalizeSpec({ Name = "", Driver, Templating, ...spec }: InputSpec): SecretSpec {
  return {
    Name,
    ...spec,
    ...(Driver && { Driver: { Name: "", ...Driver } }),
    ...(Templating && { Templating: { Name: "", ...Templating } }),
  };
}

/**
 * Reports whether a secret or config is visible in the Docker API. Objects with key-value entries
 * are hidden, because Docker cannot represent them.
 */
function isVisible({ spec }: Row): boolean {
  return spec.Entries === undefined;
}

/** Serializes a secret or config. Secret data is never included. */
function fileJson(kind: DataKind, row: Row): EngineSecretOrConfig {
  const { Data, ...spec } = selectKnownFields(secretSpecGoSchema, row.spec);
  return {
    ...serializeObjectMeta(row),
    Spec: kind === "config" && Data !== undefined ? { ...spec, Data } : spec,
  };
}
