import { newSwarmId, type ServiceRow, type ServiceSpec } from "../../../model/index.ts";
import {
  buildResponse,
  commitChanges,
  decodeBodyWithWarnings,
  type SwarmRouteHandler,
} from "../call.ts";
import { rpcError } from "../errors.ts";
import { generateServiceName } from "../names.ts";
import { serviceSpec } from "../shapes/service.ts";
import { checkServiceSpec, isJob } from "./checks.ts";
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
import { inheritVolumeBindings } from "./retained-bindings.ts";
import { normalizeServiceSpec } from "./spec.ts";

/** `POST /services/create` */
export const createService: SwarmRouteHandler = async (call) => {
  const { context, view, request } = call;
  const { value, warnings } = decodeBodyWithWarnings(call, serviceSpec);
  const input = resolveServiceNetworks(view, restrictToApiVersion(request.version, value));
  const spec = withPullOptions(
    normalizeServiceSpec(input, () => generateServiceName(context.platform.random)),
    request.registryAuth,
  );
  checkServiceSpec(spec);
  const allWarnings = [
    ...warnings,
    ...checkLabels(spec, context.platform.clock.wall()),
    ...checkProcessOptions(view, spec),
  ];
  checkServiceSizeLimits(view, spec);
  checkNetworks(view, spec);
  checkPorts(view, spec, "");
  checkIngress(view, spec);
  checkSecretsAndConfigsExist(view, spec);
  if (view.idOf("services", spec.Name) !== undefined) {
    throw rpcError(
      "AlreadyExists",
      `name conflicts with an existing object: service ${spec.Name} already exists`,
    );
  }
  const inherited = inheritVolumeBindings(view, spec);
  allWarnings.push(...inherited.warnings);
  const id = newSwarmId(context.platform.random);
  await commitChanges(call, {
    table: "services",
    seen: 0,
    put: { ...newService(id, spec, context.platform.clock.wall()), ...inherited.row },
  });
  return buildResponse(201, {
    ID: id,
    ...(allWarnings.length === 0 ? {} : { Warnings: allWarnings }),
  });
};

function newService(
  id: string,
  spec: ServiceSpec,
  now: number,
): Omit<ServiceRow, "createIndex" | "modifyIndex" | "createdAt" | "updatedAt"> {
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
