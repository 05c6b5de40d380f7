import { quoteGoString } from "../../../lib/util/encoding/go-quote.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { writeJson } from "../../../lib/util/json.ts";
import { CONFIG_ENTRY_KINDS, decodeConfigEntry, writeConfigEntry } from "../../../model/index.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { parseUint } from "../numbers.ts";
import {
  callBackend,
  parseReadOptions,
  READ_PARAMETERS,
  readListFromBackend,
  rejectNamespaceParam,
  WRITE_PARAMETERS,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { respondWithList } from "../responses/list-response.ts";
import { buildQueryMetaHeaders, jsonResponse, textResponse } from "../responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../route.ts";

const NO_EFFECT = "Config entries have no effect, because Kvorum has no service mesh";
const PATH = pathParam("name", "KIND/NAME, or KIND to list the entries of a kind");
const CAS = queryParam("cas", "integer", "Apply only if the entry's ModifyIndex equals this value");

export const configEntryRoutes: readonly Route[] = [
  {
    method: "PUT",
    path: "/v1/config",
    description: "Store a config entry, which has no effect",
    parameters: [CAS, ...WRITE_PARAMETERS],
    body: createJsonBodyRule("Kind, Name and the fields of the kind"),
    responses: {
      200: "true, or false if `cas` did not match",
      400: "The entry is invalid or would restrict access",
    },
    async handle(call, context) {
      const { kind, name, fields } = decodeBody(
        call.body,
        decodeConfigEntry,
        "Request decoding failed: ",
      );
      call.audit?.add([{ action: "write", type: "config-entry", name: `${kind}/${name}` }]);
      const applied = await callBackend(call, context, "ConfigEntry.Apply", {
        entry: { kind, name, fields: writeJson(fields) },
        cas: parseCas(call),
      });
      return jsonResponse(String(applied), ["X-Kvorum-Warning", NO_EFFECT]);
    },
  },
  {
    method: "GET",
    path: "/v1/config/*name",
    description: "Read a config entry, or list the entries of a kind",
    parameters: [PATH, ...READ_PARAMETERS],
    responses: { 200: "The entry or list", 404: "The entry does not exist" },
    async handle(call, context) {
      rejectNamespaceParam(call);
      const options = parseReadOptions(call, context);
      const { kind, name } = parsePath(call);
      if (kind !== "" && !CONFIG_ENTRY_KINDS.has(kind))
        throw new KvorumError("internal", `invalid config entry kind: ${kind}`);
      const read = await readListFromBackend(call, context, "ConfigEntry.Read", {
        kind,
        name,
        options,
      });
      const headers = buildQueryMetaHeaders(read.meta);
      if (name === undefined)
        return respondWithList(context, read, { writeRow: writeConfigEntry }, headers);
      const [entry] = read.value;
      if (entry !== undefined) return jsonResponse(writeConfigEntry(entry), headers);
      return textResponse(
        404,
        `Config entry not found for ${quoteGoString(kind)} / ${quoteGoString(name)}`,
        headers,
      );
    },
  },
  {
    method: "DELETE",
    path: "/v1/config/*name",
    description: "Delete a config entry",
    parameters: [PATH, CAS, ...WRITE_PARAMETERS],
    responses: { 200: "An empty object or, with `cas`, whether the entry was deleted" },
    async handle(call, context) {
      const { kind, name } = parsePath(call);
      if (kind === "" || name === undefined)
        return textResponse(404, "Must provide both a kind and name to delete");
      if (!CONFIG_ENTRY_KINDS.has(kind))
        throw new BadRequestError(`invalid config entry kind: ${kind}`);
      const cas = parseCas(call);
      const deleted = await callBackend(call, context, "ConfigEntry.Delete", { kind, name, cas });
      return jsonResponse(cas === undefined ? "{}" : String(deleted));
    },
  },
];

function parsePath(call: HttpApiRequest): {
  readonly kind: string;
  readonly name: string | undefined;
} {
  const [kind = "", ...name] = call.name.split("/");
  return { kind, name: name.length === 0 ? undefined : name.join("/") };
}

function parseCas({ query }: HttpApiRequest): number | undefined {
  if (query.get("cas") === "") return undefined;
  const index = parseUint(query.get("cas"));
  if (typeof index === "string") throw new BadRequestError(`Invalid cas: ${index}`);
  return Math.min(Number(index), Number.MAX_SAFE_INTEGER);
}
