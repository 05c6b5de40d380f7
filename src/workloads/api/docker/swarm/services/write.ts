import { isOlderApiVersion } from "../../../../../lib/util/api-version.ts";
import { deepEqual } from "../../../../../lib/util/deep-equal.ts";
import type { JsonValue } from "../../../../../lib/util/json.ts";
import { getOwnEntry, isRecord } from "../../../../../lib/util/objects.ts";
import {
  type ContainerSpec,
  parseDeliveredImage,
  type ServiceSpec,
} from "../../../../../model/workload/index.ts";
import { createBadRequestError } from "../../../../orchestrator/index.ts";
import { createInternalServerError } from "../errors.ts";
import { omitTaskVolumeMounts, serializeServiceSpec } from "../json/service.ts";
import { parseStrictBoolParam, parseVersionParam } from "../query.ts";
import {
  buildResponse,
  decodeBodyWithWarnings,
  EMPTY_OK_RESPONSE,
  NO_CONTENT,
  type SwarmWriteContext,
  type SwarmWriteHandler,
} from "../request-context.ts";
import { decodeGoJson, selectKnownFields } from "../schemas/go-schema.ts";
import { serviceSpecGoSchema } from "../schemas/service.ts";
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
  const wantsRevision = parseStrictBoolParam(call, "revision");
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
  return buildResponse(200, {
    Warnings: warnings.length === 0 ? null : warnings,
    ...(wantsRevision && updated.revision !== undefined && { Revision: updated.revision }),
  });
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

/**
 * Applies a Docker client's update to a service spec. Fields and mounts that the client's API
 * version cannot represent are preserved.
 */
export function mergeServiceSpecUpdate(
  stored: ServiceSpec,
  edited: ServiceSpec,
  version: string,
): ServiceSpec {
  const known: unknown = selectKnownFields(
    serviceSpecGoSchema,
    serializeServiceSpec(stored),
    (since) => isOlderApiVersion(version, since),
  );
  const visible = normalizeServiceSpec(decodeGoJson(serviceSpecGoSchema, known as JsonValue).value);
  // A delivered image is never pulled, but the image that replaces it may have to be.
  const needsPull = hasDeliveredImage(stored) && !hasDeliveredImage(edited);
  const main: ContainerSpec = {
    ...stored.TaskTemplate.ContainerSpec,
    ...(needsPull && { PullPolicy: "missing" }),
  };
  const merged = merge(
    withMain(stored, omitTaskVolumeMounts(main)),
    visible,
    edited,
  ) as ServiceSpec;
  const hidden = (main.Mounts ?? []).filter(({ Type }) => Type === "task");
  if (hidden.length === 0) return merged;
  const container = merged.TaskTemplate.ContainerSpec ?? {};
  return withMain(merged, { ...container, Mounts: [...(container.Mounts ?? []), ...hidden] });
}

function hasDeliveredImage({ TaskTemplate }: ServiceSpec): boolean {
  return parseDeliveredImage(TaskTemplate.ContainerSpec?.Image ?? "") !== undefined;
}

function withMain(spec: ServiceSpec, ContainerSpec: ContainerSpec): ServiceSpec {
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } };
}

/**
 * Performs a three-way merge of the stored spec and the client's edited spec. The merge base,
 * `visible`, is the spec that the client would send if it made no edits. Unedited fields keep their
 * stored values.
 */
function merge(stored: unknown, visible: unknown, edited: unknown): unknown {
  if (deepEqual(visible, edited)) return stored;
  if (Array.isArray(stored) && Array.isArray(visible) && Array.isArray(edited))
    return stored.length === visible.length ? mergeItems(stored, visible, edited) : edited;
  if (!isRecord(stored) || !isRecord(visible) || !isRecord(edited)) return edited;
  const names = new Set([...Object.keys(edited), ...Object.keys(stored)]);
  const entries = [...names].map(
    (name) =>
      [
        name,
        merge(getOwnEntry(stored, name), getOwnEntry(visible, name), getOwnEntry(edited, name)),
      ] as const,
  );
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** Matches items by content, because clients reorder lists. */
function mergeItems(stored: unknown[], visible: unknown[], edited: unknown[]): unknown[] {
  if (!stored.some(isRecord)) return edited;
  const unmatched = visible.map((item, at) => ({ item, original: stored[at] }));
  return edited.map((wanted) => {
    const at = unmatched.findIndex(({ item }) => deepEqual(item, wanted));
    return at === -1 ? wanted : unmatched.splice(at, 1)[0]?.original;
  });
}
