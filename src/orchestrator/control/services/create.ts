import { newSwarmId, type ServiceRow, type ServiceSpec } from "../../../model/index.ts";
import { answer, type Handler, warnedBodyOf, write } from "../call.ts";
import { refusal } from "../fault.ts";
import { randomName } from "../names.ts";
import { serviceSpec } from "../shapes/service.ts";
import { checkServiceSpec, isJob } from "./checks.ts";
import { checkFiles, checkIngress, checkNetworks, checkSize } from "./cluster-checks.ts";
import { forVersion, withNetworks, withPullOptions } from "./given.ts";
import { checkLabels } from "./labels.ts";
import { checkPorts } from "./ports.ts";
import { checkProcessOptions } from "./process-options.ts";
import { inheritBindings } from "./retained-bindings.ts";
import { serviceSpecOf } from "./spec.ts";

/** `POST /services/create` */
export const createService: Handler = async (call) => {
  const { context, view, request } = call;
  const { value, warnings } = warnedBodyOf(call, serviceSpec);
  const given = withNetworks(view, forVersion(request.version, value));
  const spec = withPullOptions(
    serviceSpecOf(given, () => randomName(context.platform.random)),
    request.registryAuth,
  );
  checkServiceSpec(spec);
  const told = [...warnings, ...checkLabels(spec, context.platform.clock.wall()), ...checkProcessOptions(view, spec)];
  checkSize(view, spec);
  checkNetworks(view, spec);
  checkPorts(view, spec, "");
  checkIngress(view, spec);
  checkFiles(view, spec);
  if (view.idOf("services", spec.Name) !== undefined) {
    throw refusal("AlreadyExists", `name conflicts with an existing object: service ${spec.Name} already exists`);
  }
  const inherited = inheritBindings(view, spec);
  told.push(...inherited.warnings);
  const id = newSwarmId(context.platform.random);
  await write(call, { table: "services", seen: 0, put: { ...newService(id, spec, context.platform.clock.wall()), ...inherited.row } });
  return answer(201, { ID: id, ...(told.length === 0 ? {} : { Warnings: told }) });
};

function newService(id: string, spec: ServiceSpec, now: number): Omit<ServiceRow, "createIndex" | "modifyIndex" | "createdAt" | "updatedAt"> {
  return {
    id,
    spec,
    specIndex: 0,
    previousSpec: undefined,
    previousSpecIndex: undefined,
    endpoint: { spec: {}, ports: [], virtualIps: [] },
    updateStatus: undefined,
    job: isJob(spec) ? { iteration: 0, startedAt: now } : undefined,
    versions: [],
  };
}
