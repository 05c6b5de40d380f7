import { deepEqual } from "../../../lib/util/deep-equal.ts";
import type { ServiceRow, ServiceSpec } from "../../../model/index.ts";
import { type RevisionContext, reviseService, rollBackService, withoutTimes } from "../../plan/index.ts";
import { answer, type Call, type Handler, warnedBodyOf, write } from "../call.ts";
import { failure, outOfSequence, refusal } from "../fault.ts";
import { randomName } from "../names.ts";
import { versionOf } from "../query.ts";
import { findService } from "../references.ts";
import { serviceSpec } from "../shapes/service.ts";
import { checkServiceSpec } from "./checks.ts";
import { checkFiles, checkIngress, checkNetworks, checkSize } from "./cluster-checks.ts";
import { forVersion, withNetworks, withPullOptions } from "./given.ts";
import { checkLabels } from "./labels.ts";
import { checkPorts } from "./ports.ts";
import { checkProcessOptions } from "./process-options.ts";
import { serviceSpecOf } from "./spec.ts";

/** `POST /services/{id}/update` */
export const updateService: Handler = async (call) => {
  const { view, request, context } = call;
  const { value: body, warnings } = warnedBodyOf(call, serviceSpec);
  const version = versionOf(call, "service");
  const given = serviceSpecOf(withNetworks(view, forVersion(request.version, body)), () => randomName(context.platform.random));
  const row = findService(view, call.id);
  const spec = withPullOptions(given, authOf(call, row));
  const rollback = rollbackOf(call);
  check(call, row, spec);
  const told = [...warnings, ...checkLabels(spec, context.platform.clock.wall(), row.spec.Labels), ...checkProcessOptions(view, spec, row.spec)];
  if (!hasSeen(row, version)) throw outOfSequence();
  const revision = { at: context.platform.clock.wall(), listTasks: () => view.tasksOfService(row.id) };
  const next = rollback === undefined ? reviseService(row, spec, revision) : returned(row, rollback, revision);
  checkIngress(view, next.spec);
  await write(call, { table: "services", seen: row.modifyIndex, put: { ...withoutTimes(next), changedOn: row.modifyIndex } });
  return answer(200, { Warnings: told.length === 0 ? null : told });
};

function check({ view }: Call, row: ServiceRow, spec: ServiceSpec): void {
  checkServiceSpec(spec);
  checkSize(view, spec);
  checkNetworks(view, spec);
  if (spec.EndpointSpec !== undefined && !deepEqual(spec.EndpointSpec, row.spec.EndpointSpec)) checkPorts(view, spec, row.id);
  if (!deepEqual(spec.Networks, row.spec.Networks) && deepEqual(spec.TaskTemplate.Networks, row.spec.TaskTemplate.Networks)) {
    throw refusal("Unimplemented", "networks must be migrated to TaskSpec before being changed");
  }
  checkFiles(view, spec);
  if (Object.keys(spec.Mode)[0] !== Object.keys(row.spec.Mode)[0]) throw refusal("Unimplemented", "service mode change is not allowed");
  if (spec.Name !== row.spec.Name) throw refusal("Unimplemented", "renaming services is not supported");
}

/** Planners change a service too: whoever has seen what users made of it may go on from there. */
function hasSeen(row: ServiceRow, version: number): boolean {
  return version > (row.changedOn ?? 0) && version >= row.createIndex && version <= row.modifyIndex;
}

/** Credentials stay as they were unless there are new ones. */
function authOf({ request, query }: Call, row: ServiceRow): string | undefined {
  if (request.registryAuth !== "") return request.registryAuth;
  const from = query.get("registryAuthFrom") ?? "";
  if (from !== "" && from !== "spec" && from !== "previous-spec") throw failure("unsupported registryAuthFrom value");
  const spec = from === "previous-spec" ? row.previousSpec : row.spec;
  if (spec === undefined) throw failure("service does not have a previous spec");
  return spec.TaskTemplate.ContainerSpec?.PullOptions?.RegistryAuth;
}

/** What to return to: the specification before, or the one of a number; `undefined`: nothing. */
function rollbackOf({ query }: Call): "previous" | number | undefined {
  const text = query.get("rollback") ?? "";
  if (text === "" || text === "none") return undefined;
  if (text === "previous") return text;
  if (!/^\d{1,9}$/.test(text)) throw failure(`unrecognized rollback option ${text}`);
  return Number(text);
}

function returned(row: ServiceRow, to: "previous" | number, revision: RevisionContext): ServiceRow {
  const back = rollBackService(row, revision, to === "previous" ? undefined : to);
  if (back === undefined) throw refusal("FailedPrecondition", `service ${row.id} does not have a ${to === "previous" ? "previous spec" : `version ${to}`}`);
  return back;
}
