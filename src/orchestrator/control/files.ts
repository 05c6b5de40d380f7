import { type ConfigRow, newSwarmId, type SecretRow, type SwarmChange } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { answer, bodyOf, type Call, EMPTY, type Handler, NO_CONTENT, write } from "./call.ts";
import { badRequest, invalid, outOfSequence, refusal } from "./fault.ts";
import { beginsWithOneOf, filtersOf, hasLabels, isOneOf } from "./filters.ts";
import { metaJson } from "./json/common.ts";
import { MAX_CONFIG_BYTES, MAX_SECRET_BYTES } from "./limits.ts";
import { checkFileName } from "./names.ts";
import { find, rowsOf } from "./references.ts";
import { isOlder } from "./services/given.ts";
import { configSpec, secretSpec } from "./shapes/objects.ts";
import type { Read } from "./shapes/shape.ts";

/** Secrets and configs differ in their size, in who may read them, and in that secrets may come from a driver. */
const KINDS = {
  secret: { table: "secrets", shape: secretSpec, most: MAX_SECRET_BYTES, put: (seen: number, put: Put): SwarmChange => ({ table: "secrets", seen, put }) },
  config: { table: "configs", shape: configSpec, most: MAX_CONFIG_BYTES, put: (seen: number, put: Put): SwarmChange => ({ table: "configs", seen, put }) },
} as const;
type What = keyof typeof KINDS;
type Given = Read<typeof secretSpec>;
type Row = SecretRow | ConfigRow;
type Put = Pick<ConfigRow, "id" | "spec">;

const FILTERS = ["names", "name", "id", "label"];

export interface FileHandlers {
  readonly list: Handler;
  readonly create: Handler;
  readonly inspect: Handler;
  readonly update: Handler;
  readonly remove: Handler;
}

/** `/secrets` or `/configs` */
export function fileHandlers(what: What): FileHandlers {
  const { table } = KINDS[what];
  const found = (call: Call): Row => findFile(call.view, what, call.id);
  return {
    list: (call) => {
      const filters = filtersOf(call, FILTERS);
      // names, their beginnings and those of ids are alternatives
      const wanted = ["names", "name", "id"].filter((name) => (filters.get(name) ?? []).length > 0);
      const named = ({ id, spec }: Row): boolean =>
        wanted.length === 0 ||
        wanted.some((name) => (name === "names" ? isOneOf(filters, name, spec.Name) : beginsWithOneOf(filters, name, name === "id" ? id : spec.Name)));
      const rows = rowsOf<Row>(call.view[table]).filter((row) => named(row) && hasLabels(filters, "label", row.spec.Labels));
      return answer(
        200,
        rows.map((row) => fileJson(what, row)),
      );
    },
    create: (call) => create(call, what),
    inspect: (call) => answer(200, fileJson(what, found(call))),
    update: (call) => update(call, what),
    remove: async (call) => {
      const row = found(call);
      const users = usersOf(call.view, what, row.id);
      if (users.length > 0) throw invalid(`${what} '${row.spec.Name}' is in use by the following service${users.length === 1 ? "" : "s"}: ${users.join(", ")}`);
      await write(call, { table, seen: row.modifyIndex, delete: row.id });
      return NO_CONTENT;
    },
  };
}

async function create(call: Call, what: What): Promise<ReturnType<typeof answer>> {
  const { table, shape, most } = KINDS[what];
  const { context, view, request } = call;
  const spec: Given = bodyOf(call, shape);
  if (spec.Templating !== undefined && isOlder(request.version, "1.37")) {
    throw badRequest(`${what} templating is not supported on the specified API version: ${request.version}`);
  }
  const { Name = "", Driver } = spec;
  checkFileName(Name);
  if (Driver !== undefined) throw refusal("Unknown", `plugin "${Driver.Name ?? ""}" not found`);
  const size = Buffer.from(spec.Data ?? "", "base64").length;
  if (size === 0 || size >= most) throw invalid(`${what} data must be larger than 0 and less than ${most} bytes`);
  if (view.idOf(table, Name) !== undefined) throw refusal("AlreadyExists", `${what} ${Name} already exists`);
  const id = newSwarmId(context.platform.random);
  await write(call, KINDS[what].put(0, { id, spec: { ...specOf(spec), Name } }));
  return answer(201, { ID: id });
}

async function update(call: Call, what: What): Promise<ReturnType<typeof answer>> {
  const spec: Given = bodyOf(call, KINDS[what].shape);
  const version = call.query.get("version") ?? "";
  if (!/^\d{1,20}$/.test(version)) throw badRequest(`invalid ${what} version`);
  const row = findFile(call.view, what, call.id);
  if ((spec.Name ?? "") !== row.spec.Name || (spec.Data !== undefined && spec.Data !== row.spec.Data)) throw invalid("only updates to Labels are allowed");
  if (Number(version) !== row.modifyIndex) throw outOfSequence();
  await write(call, KINDS[what].put(row.modifyIndex, { id: row.id, spec: { ...row.spec, Labels: spec.Labels } }));
  return EMPTY;
}

function specOf({ Templating, ...spec }: Given): Omit<Given, "Driver" | "Templating"> & { readonly Templating?: { readonly Name: string } } {
  return { ...spec, ...(Templating === undefined ? {} : { Templating: { Name: "", ...Templating } }) };
}

function findFile(view: SwarmView, what: What, text: string): Row {
  const rows = view[KINDS[what].table];
  // in Docker these are found by their names in any case
  return find<Row>(what, rows, text, (name) => [rows.get(view.idOf(KINDS[what].table, name) ?? "")].filter((row) => row !== undefined));
}

function usersOf(view: SwarmView, what: What, id: string): readonly string[] {
  const ids = ({ Secrets = [], Configs = [] }: { Secrets?: readonly { SecretID: string }[]; Configs?: readonly { ConfigID: string }[] }): string[] =>
    what === "secret" ? Secrets.map(({ SecretID }) => SecretID) : Configs.map(({ ConfigID }) => ConfigID);
  return rowsOf(view.services)
    .filter(({ spec }) => ids(spec.TaskTemplate.ContainerSpec ?? {}).includes(id))
    .map(({ spec }) => spec.Name);
}

/** A secret's data is shown to nobody. */
function fileJson(what: What, row: Row): Readonly<Record<string, unknown>> {
  const { Data, ...spec } = row.spec;
  return { ...metaJson(row), Spec: what === "config" ? { ...spec, Data } : spec };
}
