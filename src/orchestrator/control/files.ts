import { type ConfigRow, newSwarmId, type SecretRow, type SwarmChange } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import {
  buildResponse,
  commitChanges,
  decodeRequestBody,
  EMPTY_OK_RESPONSE,
  NO_CONTENT,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "./call.ts";
import { badRequest, invalidArgumentError, outOfSequenceError, rpcError } from "./errors.ts";
import { hasLabels, matchesFilter, matchesPrefixFilter, parseFilters } from "./filters.ts";
import { serializeObjectMeta } from "./json/common.ts";
import { MAX_CONFIG_BYTES, MAX_SECRET_BYTES } from "./limits.ts";
import { validateSecretOrConfigName } from "./names.ts";
import { listRows, resolveReference } from "./references.ts";
import { isOlderApiVersion } from "./services/input.ts";
import type { Decoded } from "./shapes/go-schema.ts";
import { configSpec, secretSpec } from "./shapes/objects.ts";

/**
 * Secrets and configs differ in their size limit and visibility, and only secrets can use a driver.
 */
const KINDS = {
  secret: {
    table: "secrets",
    shape: secretSpec,
    most: MAX_SECRET_BYTES,
    put: (seen: number, put: Put): SwarmChange => ({ table: "secrets", seen, put }),
  },
  config: {
    table: "configs",
    shape: configSpec,
    most: MAX_CONFIG_BYTES,
    put: (seen: number, put: Put): SwarmChange => ({ table: "configs", seen, put }),
  },
} as const;
type FileKind = keyof typeof KINDS;
type InputSpec = Decoded<typeof secretSpec>;
type Row = SecretRow | ConfigRow;
type Put = Pick<ConfigRow, "id" | "spec">;

const FILTERS = ["names", "name", "id", "label"];

export interface SecretConfigHandlers {
  readonly list: SwarmRouteHandler;
  readonly create: SwarmRouteHandler;
  readonly inspect: SwarmRouteHandler;
  readonly update: SwarmRouteHandler;
  readonly remove: SwarmRouteHandler;
}

/** Creates the handlers for `/secrets` or `/configs`. */
export function createSecretConfigHandlers(kind: FileKind): SecretConfigHandlers {
  const { table } = KINDS[kind];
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
        (row) => named(row) && hasLabels(filters, "label", row.spec.Labels),
      );
      return buildResponse(
        200,
        rows.map((row) => fileJson(kind, row)),
      );
    },
    create: (call) => create(call, kind),
    inspect: (call) => buildResponse(200, fileJson(kind, found(call))),
    update: (call) => update(call, kind),
    remove: async (call) => {
      const row = found(call);
      const users = listDependentServices(call.view, kind, row.id);
      if (users.length > 0)
        throw invalidArgumentError(
          `${kind} '${row.spec.Name}' is in use by the following service${users.length === 1 ? "" : "s"}: ${users.join(", ")}`,
        );
      await commitChanges(call, { table, seen: row.modifyIndex, delete: row.id });
      return NO_CONTENT;
    },
  };
}

async function create(
  call: SwarmRequestContext,
  kind: FileKind,
): Promise<ReturnType<typeof buildResponse>> {
  const { table, shape, most: maxBytes } = KINDS[kind];
  const { context, view, request } = call;
  const spec: InputSpec = decodeRequestBody(call, shape);
  if (spec.Templating !== undefined && isOlderApiVersion(request.version, "1.37")) {
    throw badRequest(
      `${kind} templating is not supported on the specified API version: ${request.version}`,
    );
  }
  const { Name = "", Driver } = spec;
  validateSecretOrConfigName(Name);
  if (Driver !== undefined) throw rpcError("Unknown", `plugin "${Driver.Name ?? ""}" not found`);
  const size = Buffer.from(spec.Data ?? "", "base64").length;
  if (size === 0 || size >= maxBytes)
    throw invalidArgumentError(
      `${kind} data must be larger than 0 and less than ${maxBytes} bytes`,
    );
  if (view.idOf(table, Name) !== undefined)
    throw rpcError("AlreadyExists", `${kind} ${Name} already exists`);
  const id = newSwarmId(context.platform.random);
  await commitChanges(call, KINDS[kind].put(0, { id, spec: { ...normalizeSpec(spec), Name } }));
  return buildResponse(201, { ID: id });
}

async function update(
  call: SwarmRequestContext,
  kind: FileKind,
): Promise<ReturnType<typeof buildResponse>> {
  const spec: InputSpec = decodeRequestBody(call, KINDS[kind].shape);
  const version = call.query.get("version") ?? "";
  if (!/^\d{1,20}$/.test(version)) throw badRequest(`invalid ${kind} version`);
  const row = findFile(call.view, kind, call.id);
  if (
    (spec.Name ?? "") !== row.spec.Name ||
    (spec.Data !== undefined && spec.Data !== row.spec.Data)
  )
    throw invalidArgumentError("only updates to Labels are allowed");
  if (Number(version) !== row.modifyIndex) throw outOfSequenceError();
  await commitChanges(
    call,
    KINDS[kind].put(row.modifyIndex, { id: row.id, spec: { ...row.spec, Labels: spec.Labels } }),
  );
  return EMPTY_OK_RESPONSE;
}

function normalizeSpec({ Templating, ...spec }: InputSpec): Omit<
  InputSpec,
  "Driver" | "Templating"
> & {
  readonly Templating?: { readonly Name: string };
} {
  return {
    ...spec,
    ...(Templating === undefined ? {} : { Templating: { Name: "", ...Templating } }),
  };
}

function findFile(view: SwarmView, kind: FileKind, text: string): Row {
  const rows = view[KINDS[kind].table];
  // Docker matches these names case-insensitively.
  return resolveReference<Row>(kind, rows, text, (name) =>
    [rows.get(view.idOf(KINDS[kind].table, name) ?? "")].filter((row) => row !== undefined),
  );
}

function listDependentServices(view: SwarmView, kind: FileKind, id: string): readonly string[] {
  const ids = ({
    Secrets = [],
    Configs = [],
  }: {
    Secrets?: readonly { SecretID: string }[];
    Configs?: readonly { ConfigID: string }[];
  }): string[] =>
    kind === "secret"
      ? Secrets.map(({ SecretID }) => SecretID)
      : Configs.map(({ ConfigID }) => ConfigID);
  return listRows(view.services)
    .filter(({ spec }) => ids(spec.TaskTemplate.ContainerSpec ?? {}).includes(id))
    .map(({ spec }) => spec.Name);
}

/** Serializes a secret or config. Secret data is never included. */
function fileJson(kind: FileKind, row: Row): Readonly<Record<string, unknown>> {
  const { Data, ...spec } = row.spec;
  return { ...serializeObjectMeta(row), Spec: kind === "config" ? { ...spec, Data } : spec };
}
