import type { ConfigRow, EngineResponse, SecretRow, SecretSpec } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import {
  buildResponse,
  decodeRequestBody,
  EMPTY_OK_RESPONSE,
  NO_CONTENT,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "./call.ts";
import { type DataKind, describeDataUse, insertData } from "./data.ts";
import { badRequest, invalidSpecError, notFound, outOfSequenceError } from "./errors.ts";
import { hasLabels, matchesFilter, matchesPrefixFilter, parseFilters } from "./filters.ts";
import { serializeObjectMeta } from "./json/common.ts";
import { checkOwner } from "./ownership.ts";
import { listRows, resolveReference } from "./references.ts";
import { isOlderApiVersion } from "./services/input.ts";
import { type Decoded, selectKnownFields } from "./shapes/go-schema.ts";
import { configSpec, secretSpec } from "./shapes/objects.ts";

const SCHEMAS = { secret: secretSpec, config: configSpec } as const;
type InputSpec = Decoded<typeof secretSpec>;
type Row = SecretRow | ConfigRow;

const FILTERS = ["names", "name", "id", "label"];

export interface SecretConfigHandlers {
  readonly list: SwarmRouteHandler;
  readonly create: SwarmRouteHandler;
  readonly inspect: SwarmRouteHandler;
  readonly update: SwarmRouteHandler;
  readonly remove: SwarmRouteHandler;
}

/** Creates the handlers for `/secrets` or `/configs`. */
export function createSecretConfigHandlers(kind: DataKind): SecretConfigHandlers {
  const table = `${kind}s` as const;
  const found = (call: SwarmRequestContext): Row => findFile(call.view, kind, call.id);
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
      const rows = listRows<Row>(call.view[table]).filter(
        (row) => isVisible(row) && named(row) && hasLabels(filters, "label", row.spec.Labels),
      );
      return buildResponse(
        200,
        rows.map((row) => fileJson(kind, row)),
      );
    },
    create: (call) => create(call, kind),
    inspect: (call) => buildResponse(200, fileJson(kind, found(call))),
    update: (call) => update(call, kind),
    remove: (call) => {
      const row = found(call);
      checkOwner(kind, row.spec);
      const use = describeDataUse(call.view, kind, row);
      if (use !== undefined) throw invalidSpecError(use);
      call.tx.remove(table, row.id);
      return NO_CONTENT;
    },
  };
}

function create(call: SwarmRequestContext, kind: DataKind): EngineResponse {
  const { request } = call;
  const spec: InputSpec = decodeRequestBody(call, SCHEMAS[kind]);
  if (spec.Templating !== undefined && isOlderApiVersion(request.version, "1.37")) {
    throw badRequest(
      `${kind} templating is not supported on the specified API version: ${request.version}`,
    );
  }
  return buildResponse(201, { ID: insertData(call.tx, kind, normalizeSpec(spec)) });
}

function update(call: SwarmRequestContext, kind: DataKind): EngineResponse {
  const spec: InputSpec = decodeRequestBody(call, SCHEMAS[kind]);
  const version = call.query.get("version") ?? "";
  if (!/^\d{1,20}$/.test(version)) throw badRequest(`invalid ${kind} version`);
  const row = findFile(call.view, kind, call.id);
  checkOwner(kind, row.spec);
  if (
    (spec.Name ?? "") !== row.spec.Name ||
    (spec.Data !== undefined && spec.Data !== row.spec.Data)
  )
    throw invalidSpecError("only updates to Labels are allowed");
  if (Number(version) !== row.modifyIndex) throw outOfSequenceError();
  call.tx.put(`${kind}s`, { id: row.id, spec: { ...row.spec, Labels: spec.Labels } });
  return EMPTY_OK_RESPONSE;
}

function normalizeSpec({ Name = "", Driver, Templating, ...spec }: InputSpec): SecretSpec {
  return {
    Name,
    ...spec,
    ...(Driver && { Driver: { Name: "", ...Driver } }),
    ...(Templating && { Templating: { Name: "", ...Templating } }),
  };
}

/** Docker has no way to represent entries, so it does not see the objects that have them. */
function isVisible({ spec }: Row): boolean {
  return spec.Entries === undefined;
}

function findFile(view: SwarmView, kind: DataKind, text: string): Row {
  const rows = view[`${kind}s`];
  // Docker matches these names case-insensitively.
  const row = resolveReference<Row>(kind, rows, text, (name) =>
    [rows.get(view.idOf(`${kind}s`, name) ?? "")].filter((named) => named !== undefined),
  );
  if (!isVisible(row)) throw notFound(`${kind} ${text} not found`);
  return row;
}

/** Serializes a secret or config. Secret data is never included. */
function fileJson(kind: DataKind, row: Row): Readonly<Record<string, unknown>> {
  const { Data, ...spec } = selectKnownFields(secretSpec, row.spec);
  return { ...serializeObjectMeta(row), Spec: kind === "config" ? { ...spec, Data } : spec };
}
