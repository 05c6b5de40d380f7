import { buildResponse, decodeBodyWithWarnings, type SwarmRouteHandler } from "../call.ts";
import { generateServiceName } from "../names.ts";
import { serviceSpec } from "../shapes/service.ts";
import { resolveNetworks } from "./dependencies.ts";
import { restrictToApiVersion, withPullOptions } from "./input.ts";
import { normalizeServiceSpec } from "./spec.ts";
import { checkServiceReferences, insertService, validateService } from "./write.ts";

/** `POST /services/create` */
export const createService: SwarmRouteHandler = (call) => {
  const { context, view, request, tx } = call;
  const { value, warnings: unknown } = decodeBodyWithWarnings(call, serviceSpec);
  const input = normalizeServiceSpec(restrictToApiVersion(request.version, value), () =>
    generateServiceName(context.platform.random),
  );
  const spec = withPullOptions(resolveNetworks(view, input), request.registryAuth);
  const ignored = validateService(tx, spec);
  checkServiceReferences(view, spec, { id: "" });
  const created = insertService(tx, spec);
  const warnings = [...unknown, ...ignored, ...created.warnings];
  return buildResponse(201, { ID: created.id, ...(warnings.length > 0 && { Warnings: warnings }) });
};
