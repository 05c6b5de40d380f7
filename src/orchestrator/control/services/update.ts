import { deepEqual } from "../../../lib/util/deep-equal.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import type { ContainerSpec, ServiceRow, ServiceSpec } from "../../../model/index.ts";
import { ControlError } from "../../../model/index.ts";
import { applyServiceSpecUpdate, type RevisionContext, rollBackService } from "../../plan/index.ts";
import {
  buildResponse,
  decodeBodyWithWarnings,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "../call.ts";
import { internalError } from "../engine-errors.ts";
import { outOfSequenceError, preconditionError } from "../errors.ts";
import { omitTaskMounts, serializeServiceSpec } from "../json/service.ts";
import { generateServiceName } from "../names.ts";
import { checkOwner } from "../ownership.ts";
import { parseVersionParam } from "../query.ts";
import { findService } from "../references.ts";
import { decodeGoJson, selectKnownFields } from "../shapes/go-schema.ts";
import { serviceSpec } from "../shapes/service.ts";
import { checkIngress } from "./cluster-checks.ts";
import { resolveNetworks } from "./dependencies.ts";
import { isOlderApiVersion, restrictToApiVersion, withPullOptions } from "./input.ts";
import { mergeEdit } from "./merge.ts";
import { normalizeServiceSpec } from "./spec.ts";
import { checkServiceReferences, hasSameMode, reviseService, validateService } from "./write.ts";

/** `POST /services/{id}/update` */
export const updateService: SwarmRouteHandler = (call) => {
  const { view, request, context, tx } = call;
  const { value: body, warnings: unknown } = decodeBodyWithWarnings(call, serviceSpec);
  const version = parseVersionParam(call, "service");
  const input = normalizeServiceSpec(restrictToApiVersion(request.version, body), () =>
    generateServiceName(context.platform.random),
  );
  const edited = resolveNetworks(view, input);
  const row = findService(view, call.id);
  checkOwner("service", row.spec);
  const spec = withPullOptions(
    applyEdit(row.spec, edited, request.version),
    getRegistryAuth(call, row),
  );
  const rollback = parseRollbackTarget(call);
  const warnings = [...unknown, ...validateService(tx, spec, row)];
  checkServiceReferences(view, spec, { id: row.id, previous: row.spec });
  checkImmutableFields(row, spec);
  if (!isCurrentVersion(row, version)) throw outOfSequenceError();
  reviseService(tx, row, (revision) => {
    if (rollback === undefined) return applyServiceSpecUpdate(row, spec, revision);
    const back = applyRollback(row, rollback, revision);
    checkIngress(view, back.spec);
    return back;
  });
  return buildResponse(200, { Warnings: warnings.length === 0 ? null : warnings });
};

/** Applies a Docker client's edit, and keeps the fields and mounts that its API version lacks. */
function applyEdit(stored: ServiceSpec, edited: ServiceSpec, version: string): ServiceSpec {
  const known = selectKnownFields(serviceSpec, serializeServiceSpec(stored), (since) =>
    isOlderApiVersion(version, since),
  );
  const shown = decodeGoJson(serviceSpec, known as unknown as JsonValue);
  const visible = normalizeServiceSpec(shown.value, () => stored.Name);
  const { PullOptions: _credentials, ...main } = stored.TaskTemplate.ContainerSpec ?? {};
  const withMain = (spec: ServiceSpec, ContainerSpec: ContainerSpec): ServiceSpec => ({
    ...spec,
    TaskTemplate: { ...spec.TaskTemplate, ContainerSpec },
  });
  const merged = mergeEdit(withMain(stored, omitTaskMounts(main)), visible, edited);
  const hidden = (main.Mounts ?? []).filter(({ Type }) => Type === "task");
  const container = merged.TaskTemplate.ContainerSpec ?? {};
  if (hidden.length === 0) return merged;
  return withMain(merged, { ...container, Mounts: [...(container.Mounts ?? []), ...hidden] });
}

function checkImmutableFields(row: ServiceRow, spec: ServiceSpec): void {
  if (
    !deepEqual(spec.Networks, row.spec.Networks) &&
    deepEqual(spec.TaskTemplate.Networks, row.spec.TaskTemplate.Networks)
  )
    throw new ControlError(
      "unsupported",
      "networks must be migrated to TaskSpec before being changed",
    );
  if (!hasSameMode(spec, row.spec))
    throw new ControlError("unsupported", "service mode change is not allowed");
  if (spec.Name !== row.spec.Name)
    throw new ControlError("unsupported", "renaming services is not supported");
}

/**
 * Returns whether the service has had no user edits since `version`. Writes by the planner do not
 * count as edits.
 */
function isCurrentVersion(row: ServiceRow, version: number): boolean {
  return version > (row.changedOn ?? 0) && version >= row.createIndex && version <= row.modifyIndex;
}

/** Returns the request's registry credentials, or the stored ones if the request has none. */
function getRegistryAuth(
  { request, query }: SwarmRequestContext,
  row: ServiceRow,
): string | undefined {
  if (request.registryAuth !== "") return request.registryAuth;
  const from = query.get("registryAuthFrom") ?? "";
  if (from !== "" && from !== "spec" && from !== "previous-spec")
    throw internalError("unsupported registryAuthFrom value");
  const spec = from === "previous-spec" ? row.previousSpec : row.spec;
  if (spec === undefined) throw internalError("service does not have a previous spec");
  return spec.TaskTemplate.ContainerSpec?.PullOptions?.RegistryAuth;
}

/**
 * Parses the rollback target: the previous spec, a version number, or `undefined` for no rollback.
 */
function parseRollbackTarget({ query }: SwarmRequestContext): "previous" | number | undefined {
  const text = query.get("rollback") ?? "";
  if (text === "" || text === "none") return undefined;
  if (text === "previous") return text;
  if (!/^\d{1,9}$/.test(text)) throw internalError(`unrecognized rollback option ${text}`);
  return Number(text);
}

function applyRollback(
  row: ServiceRow,
  to: "previous" | number,
  revision: RevisionContext,
): ServiceRow {
  const back = rollBackService(row, revision, to === "previous" ? undefined : to);
  if (back === undefined)
    throw preconditionError(
      `service ${row.id} does not have a ${to === "previous" ? "previous spec" : `version ${to}`}`,
    );
  return back;
}
