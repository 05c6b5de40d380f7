import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { getResourceInfo, isCustomKind, type Secret } from "../../../../model/kubernetes/index.ts";
import { countKinds, findResource, parseResourceTarget } from "../../lists/kubernetes.ts";
import { WRITE_PARAMETERS } from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import { NO_BODY, pathParam, type Route, type RouteContext } from "../../route.ts";
import { jsonResponse, type RouteResponse } from "../../route-response.ts";

const MASK = "********";
const PATH_FORMAT = "`KIND/NAMESPACE/NAME`, or `KIND/NAME` for a cluster-scoped kind";
const COMMON = {
  parameters: [pathParam("object", PATH_FORMAT), ...WRITE_PARAMETERS],
  body: NO_BODY,
  responses: { 200: "The object, without `managedFields`", 404: "The object does not exist" },
};

/** Routes that read one Kubernetes object, for the web UI. */
export const kubernetesObjectRoutes: readonly Route[] = [
  {
    ...COMMON,
    method: "GET",
    path: "/v1/kubernetes/object/*object",
    description: "Read a Kubernetes object. The values of a Secret are masked",
    handle: (call, context) => readObject(call, context, maskSecret),
  },
  {
    ...COMMON,
    method: "POST",
    path: "/v1/kubernetes/reveal/*object",
    description: "Read a Secret with its values. The audit log records the request",
    handle: (call, context) => readObject(call, context, (secret) => secret),
  },
];

async function readObject(
  call: HttpApiRequest,
  context: RouteContext,
  presentSecret: (secret: Secret) => Secret,
): Promise<RouteResponse> {
  const [kindName = "", ...rest] = call.name.split("/");
  const target = parseResourceTarget(kindName, rest[0] ?? "", rest.at(-1));
  if (rest.includes("") || rest.length !== (getResourceInfo(target.kind).namespaced ? 2 : 1))
    throw new BadRequestError(`Expected ${PATH_FORMAT}`);
  const row = await findResource(call, context, target);
  if (row === undefined) throw new KvorumError("not-found", `${call.name} does not exist`);
  const object = row.object.kind === "Secret" ? presentSecret(row.object) : row.object;
  const [custom] = isCustomKind(target.kind) ? await countKinds(call, context, target) : [];
  const { apiVersion, kind, metadata, ...fields } = object;
  return jsonResponse(
    JSON.stringify({
      apiVersion,
      kind: custom?.Title ?? kind,
      metadata: { ...metadata, managedFields: undefined, resourceVersion: String(row.modifyIndex) },
      ...fields,
    }),
  );
}

/** Masks the annotations too, because `kubectl apply` and other tools copy the data into one. */
function maskSecret({ data, metadata, ...secret }: Secret): Secret {
  const mask = (values: object) =>
    Object.fromEntries(Object.keys(values).map((key) => [key, MASK]));
  const { annotations } = metadata;
  return {
    ...secret,
    metadata: { ...metadata, ...(annotations && { annotations: mask(annotations) }) },
    ...(data && { data: mask(data) }),
  };
}
