import { createHash } from "node:crypto";
import { goJsonTime } from "../../../../lib/platform/index.ts";
import type { JsonValue } from "../../../../lib/util/json.ts";
import type { AclFound, AclQuery, AclRows, AclShapes, AclTable, AclWrite, ReadMeta } from "../../../../model/index.ts";
import { type Answer, emptyAnswer, jsonAnswer, metaHeaders, plainAnswer, TRUE } from "../../answer.ts";
import { decodeBody, jsonBody } from "../../body.ts";
import type { Call } from "../../call.ts";
import { badRequest } from "../../errors.ts";
import { ask, READ_PARAMETERS, readAnswer, readOptions, WRITE_PARAMETERS, writeOptions } from "../../reads.ts";
import { NO_BODY, type Parameter, pathPart, type Route, type RouteContext } from "../../route.ts";

const OFF = "ACL support disabled";

/** Every endpoint of access control says so where it is off. */
export function aclRoute(route: Route): Route {
  return {
    ...route,
    answers: { ...route.answers, 401: OFF, 403: route.answers[403] ?? "The token may not, or there is no such token" },
    handle: (call, context) => (context.config.accessControl ? route.handle(call, context) : plainAnswer(401, OFF)),
  };
}

/** How rows become JSON. */
export function shapesOf({ names }: AclFound): AclShapes {
  return { names, time: goJsonTime, hash: (said) => createHash("sha256").update(said).digest("base64") };
}

/** The rows of a table, each written by `write`. */
export function rowsOf<T extends AclTable>(found: AclFound, table: T): readonly AclRows[T][] {
  return (found.rows as { readonly [K in AclTable]?: readonly AclRows[K][] })[table] ?? [];
}

export type WriteOne<T extends AclTable> = (row: AclRows[T], shapes: AclShapes) => string;

/** The first row that was written or found. */
export function written<T extends AclTable>(found: AclFound, table: T, write: WriteOne<T>): Answer {
  const [row] = rowsOf(found, table);
  return row === undefined ? emptyAnswer(404) : jsonAnswer(write(row, shapesOf(found)));
}

/** Reads one row; what Consul says where there is none differs from table to table. */
export function readOne<T extends AclTable>(call: Call, context: RouteContext, asked: AclQuery & { readonly table: T }, how: OneRow<T>): Promise<Answer> {
  if (asked.of === "") throw badRequest(`Missing ${how.missing}`);
  const options = readOptions(call, context);
  return readAnswer(async () => {
    const { value, meta } = await ask(call, context, "Acl.Read", { ...asked, options });
    return oneOf(value, meta, how.write, asked.table, how.none);
  });
}
interface OneRow<T extends AclTable> {
  readonly write: WriteOne<T>;
  readonly none: 403 | 404;
  readonly missing: string;
}

export function oneOf<T extends AclTable>(found: AclFound, meta: ReadMeta, write: WriteOne<T>, table: T, none: 403 | 404): Answer {
  const [row] = rowsOf(found, table);
  if (row !== undefined) return jsonAnswer(write(row, shapesOf(found)), metaHeaders(meta));
  return none === 403 ? plainAnswer(403, "ACL not found", metaHeaders(meta)) : emptyAnswer(404);
}

/** Lists a table, or what of it names the row that a parameter tells. */
export function listRoute<T extends AclTable>(
  path: Route["path"],
  about: string,
  table: T,
  write: WriteOne<T>,
  filters: readonly (Parameter & { readonly by: AclQuery["by"] })[] = [],
): Route {
  return aclRoute({
    method: "GET",
    path,
    about,
    parameters: [...filters.map(({ by, ...parameter }) => parameter), ...READ_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "A list" },
    handle(call, context) {
      const options = readOptions(call, context);
      const filter = filters.find(({ name }) => call.query.get(name) !== "");
      const asked: AclQuery = filter === undefined ? { table, by: "all", of: "" } : { table, by: filter.by, of: call.query.get(filter.name) };
      return readAnswer(async () => {
        const { value, meta } = await ask(call, context, "Acl.Read", { ...asked, options });
        const shapes = shapesOf(value);
        return jsonAnswer(
          `[${rowsOf(value, table)
            .map((row) => write(row, shapes))
            .join(",")}]`,
          metaHeaders(meta),
        );
      });
    },
  });
}

/** What the routes of one table have in common. */
export interface Writing<T extends AclTable, Said> {
  readonly table: T;
  readonly decode: (body: JsonValue) => Said;
  /** What stands before Go's words when a body cannot be read. */
  readonly complaint: string;
  readonly write: WriteOne<T>;
  readonly fields: string;
}

/** Reads a body, makes a input of it, and answers with what was written. */
export function writeRoute<T extends AclTable, Said>(
  head: Pick<Route, "method" | "path" | "about"> & { readonly parameters?: readonly Parameter[] },
  writing: Writing<T, Said>,
  inputOf: (said: Said, call: Call) => AclWrite,
): Route {
  return aclRoute({
    ...head,
    parameters: [...(head.parameters ?? []), ...WRITE_PARAMETERS],
    body: jsonBody(writing.fields),
    answers: { 200: "What was written", 400: "The body cannot be read", 500: "A field is at fault" },
    async handle(call, context) {
      const said = decodeAclBody(call, writing.decode, writing.complaint);
      const found = await context.backend.call("Acl.Write", { input: inputOf(said, call), options: writeOptions(call, context) });
      return written(found, writing.table, writing.write);
    },
  });
}

export function decodeAclBody<Said>(call: Call, decode: (body: JsonValue) => Said, complaint: string): Said {
  if (call.body.length === 0) throw badRequest(`${complaint}EOF`);
  return decodeBody(call.body, decode, `Bad request: ${complaint}`);
}

export function deleteRoute(path: Route["path"], about: string, table: AclTable, missing: string): Route {
  return aclRoute({
    method: "DELETE",
    path,
    about,
    parameters: [pathPart(path.slice(path.indexOf("*") + 1), "Which one"), ...WRITE_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "true, also where there was none", 500: "It is always there" },
    async handle(call, context) {
      if (call.rest === "") throw badRequest(`Missing ${missing}`);
      await context.backend.call("Acl.Delete", { table, id: call.name, options: writeOptions(call, context) });
      return TRUE;
    },
  });
}
