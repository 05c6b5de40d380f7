import { createBadRequestError } from "../../../../orchestrator/index.ts";
import { createInternalServerError } from "../errors.ts";
import { parseVersionParam } from "../query.ts";
import {
  buildResponse,
  decodeBodyWithWarnings,
  EMPTY_OK_RESPONSE,
  NO_CONTENT,
  type SwarmWriteContext,
  type SwarmWriteHandler,
} from "../request-context.ts";
import { serviceSpecGoSchema } from "../schemas/service.ts";
import { mergeServiceSpecUpdate } from "./edit.ts";
import { addRegistryAuth, listIgnoredFields, restrictToApiVersion } from "./input.ts";
import { normalizeServiceSpec } from "./spec.ts";

/** `POST /services/create` */
export const createService: SwarmWriteHandler = async (call) => {
  const { request, control } = call;
  const body = decodeBodyWithWarnings(call, serviceSpecGoSchema);
  const input = normalizeServiceSpec(restrictToApiVersion(request.version, body.value));
  const created = await control("Service.Create", {
    spec: addRegistryAuth(input, request.registryAuth),
  });
  const warnings = [...body.warnings, ...listIgnoredFields(body.value), ...created.warnings];
  return buildResponse(201, { ID: created.id, ...(warnings.length > 0 && { Warnings: warnings }) });
};

/** `POST /services/{id}/update` */
export const updateService: SwarmWriteHandler = async (call) => {
  const { request, control, id: target } = call;
  const body = decodeBodyWithWarnings(call, serviceSpecGoSchema);
  const version = parseVersionParam(call, "service");
  const edited = normalizeServiceSpec(restrictToApiVersion(request.version, body.value));
  // If the service changes after this read, the version check rejects the update.
  const stored = await control("Service.GetSpec", { target });
  const updated = await control("Service.Update", {
    target,
    version,
    spec: addRegistryAuth(
      mergeServiceSpecUpdate(stored, edited, request.version),
      request.registryAuth,
    ),
    credentialsFrom: parseCredentialsSource(call),
    rollback: parseRollbackTarget(call),
  });
  const warnings = [...body.warnings, ...listIgnoredFields(body.value), ...updated.warnings];
  return buildResponse(200, { Warnings: warnings.length === 0 ? null : warnings });
};

/** `DELETE /services/{id}` */
export const removeService: SwarmWriteHandler = async ({ control, id }) => {
  await control("Service.Remove", { target: id });
  return EMPTY_OK_RESPONSE;
};

/**
 * Handles `POST /services/{id}/promote`, which resumes a rolling update that paused after its
 * canary tasks were updated.
 */
export const promoteServiceUpdate: SwarmWriteHandler = async ({ control, id }) => {
  await control("Service.Promote", { target: id });
  return NO_CONTENT;
};

/**
 * Handles `POST /services/{id}/release`, which unbinds replicas from the nodes that hold their
 * local volumes. `slot=N` selects one replica; the default is every replica that is waiting for its
 * node. `node=NAME` binds the selected replicas to another node.
 */
export const unbindSlotsFromNodes: SwarmWriteHandler = async ({ control, id, query }) => {
  const text = query.get("slot");
  if (text !== null && !/^[1-9]\d{0,8}$/.test(text))
    throw createBadRequestError(`invalid slot "${text}": expected a replica number, starting at 1`);
  const slot = text === null ? undefined : Number(text);
  const node = query.get("node") ?? undefined;
  return buildResponse(200, await control("Service.Release", { target: id, slot, node }));
};

function parseCredentialsSource({ request, query }: SwarmWriteContext): "spec" | "previous-spec" {
  const source = request.registryAuth === "" ? query.get("registryAuthFrom") || "spec" : "spec";
  if (source !== "spec" && source !== "previous-spec")
    throw createInternalServerError("unsupported registryAuthFrom value");
  return source;
}

/**
 * Parses the rollback target: the previous spec or a version number. Returns `undefined` if no
 * rollback was requested.
 */
function parseRollbackTarget({ query }: SwarmWriteContext): "previous" | number | undefined {
  const text = query.get("rollback") ?? "";
  if (text === "" || text === "none") return undefined;
  if (text === "previous") return text;
  if (!/^\d{1,9}$/.test(text))
    throw createInternalServerError(`unrecognized rollback option ${text}`);
  return Number(text);
}
