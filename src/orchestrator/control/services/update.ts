import { deepEqual } from "../../../lib/util/deep-equal.ts";
import type { ServiceRow, ServiceSpec } from "../../../model/index.ts";
import {
  applyServiceSpecUpdate,
  omitStoreMetadata,
  type RevisionContext,
  rollBackService,
} from "../../plan/index.ts";
import {
  buildResponse,
  commitChanges,
  decodeBodyWithWarnings,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "../call.ts";
import { internalError, outOfSequenceError, rpcError } from "../errors.ts";
import { generateServiceName } from "../names.ts";
import { parseVersionParam } from "../query.ts";
import { findService } from "../references.ts";
import { serviceSpec } from "../shapes/service.ts";
import { checkServiceSpec } from "./checks.ts";
import {
  checkIngress,
  checkNetworks,
  checkSecretsAndConfigsExist,
  checkServiceSizeLimits,
} from "./cluster-checks.ts";
import { resolveServiceNetworks, restrictToApiVersion, withPullOptions } from "./input.ts";
import { checkLabels } from "./labels.ts";
import { checkPorts } from "./ports.ts";
import { checkProcessOptions } from "./process-options.ts";
import { normalizeServiceSpec } from "./spec.ts";

/** `POST /services/{id}/update` */
export const updateService: SwarmRouteHandler = async (call) => {
  const { view, request, context } = call;
  const { value: body, warnings } = decodeBodyWithWarnings(call, serviceSpec);
  const version = parseVersionParam(call, "service");
  const input = normalizeServiceSpec(
    resolveServiceNetworks(view, restrictToApiVersion(request.version, body)),
    () => generateServiceName(context.platform.random),
  );
  const row = findService(view, call.id);
  const spec = withPullOptions(input, getRegistryAuth(call, row));
  const rollback = parseRollbackTarget(call);
  validateUpdate(call, row, spec);
  const allWarnings = [
    ...warnings,
    ...checkLabels(spec, context.platform.clock.wall(), row.spec.Labels),
    ...checkProcessOptions(view, spec, row.spec),
  ];
  if (!isCurrentVersion(row, version)) throw outOfSequenceError();
  const revision = {
    at: context.platform.clock.wall(),
    listTasks: () => view.tasksOfService(row.id),
  };
  const next =
    rollback === undefined
      ? applyServiceSpecUpdate(row, spec, revision)
      : applyRollback(row, rollback, revision);
  checkIngress(view, next.spec);
  await commitChanges(call, {
    table: "services",
    seen: row.modifyIndex,
    put: { ...omitStoreMetadata(next), changedOn: row.modifyIndex },
  });
  return buildResponse(200, { Warnings: allWarnings.length === 0 ? null : allWarnings });
};

function validateUpdate({ view }: SwarmRequestContext, row: ServiceRow, spec: ServiceSpec): void {
  checkServiceSpec(spec);
  checkServiceSizeLimits(view, spec);
  checkNetworks(view, spec);
  if (spec.EndpointSpec !== undefined && !deepEqual(spec.EndpointSpec, row.spec.EndpointSpec))
    checkPorts(view, spec, row.id);
  if (
    !deepEqual(spec.Networks, row.spec.Networks) &&
    deepEqual(spec.TaskTemplate.Networks, row.spec.TaskTemplate.Networks)
  ) {
    throw rpcError("Unimplemented", "networks must be migrated to TaskSpec before being changed");
  }
  checkSecretsAndConfigsExist(view, spec);
  if (Object.keys(spec.Mode)[0] !== Object.keys(row.spec.Mode)[0])
    throw rpcError("Unimplemented", "service mode change is not allowed");
  if (spec.Name !== row.spec.Name)
    throw rpcError("Unimplemented", "renaming services is not supported");
}

/**
 * Returns whether `version` includes the latest user change. Later writes by the planner do not
 * make it stale.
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
    throw rpcError(
      "FailedPrecondition",
      `service ${row.id} does not have a ${to === "previous" ? "previous spec" : `version ${to}`}`,
    );
  return back;
}
