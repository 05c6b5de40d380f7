import { createJsonBodyRule, decodeBody } from "../../../api/consul/body.ts";
import { parseWriteOptions, WRITE_PARAMETERS } from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import {
  jsonResponse,
  type RouteResponse,
  textResponse,
} from "../../../api/consul/responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../../../api/consul/route.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import type { ResourceRow, ResourceTarget } from "../../../model/index.ts";
import { getResourceInfo, isCustomKind, type Secret } from "../../../model/kubernetes/index.ts";
import type * as KubernetesApi from "../kubernetes/index.ts";
import { countKinds, findResource, parseResourceTarget } from "./lists/kubernetes.ts";

const MASK = "********";
const PATH_FORMAT = "`KIND/NAMESPACE/NAME`, or `KIND/NAME` for a cluster-scoped kind";
const COMMON = {
  parameters: [pathParam("object", PATH_FORMAT), ...WRITE_PARAMETERS],
  responses: { 200: "The object, without `managedFields`", 404: "The object does not exist" },
};

/** Routes that read and edit one Kubernetes object, for the web UI. */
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
  {
    ...COMMON,
    method: "POST",
    path: "/v1/kubernetes/edit/*object",
    description: "Read the editable fields of a built-in object, including the values of a Secret",
    responses: { 200: "The `base` for an edit", 404: "The object does not exist" },
    handle: (call, context) =>
      callKubernetesApi(call, context, async (api, client, target) =>
        api.selectEditableFields(await client.get(target)),
      ),
  },
  {
    method: "PUT",
    path: "/v1/kubernetes/edit/*object",
    description: "Replace the editable fields of a built-in object, as `kubectl edit` does",
    parameters: [
      ...COMMON.parameters,
      queryParam("dry-run", "presence", "Validate the edit without storing it"),
    ],
    body: createJsonBodyRule(
      "`base`, the fields before the edit, and `object`, the fields after it",
    ),
    responses: {
      200: "`object`, with defaults applied, and `warnings`",
      400: "The edit is malformed, or has an unknown field",
      404: "The object does not exist",
      409: "The fields no longer equal `base`",
      422: "The object is invalid",
    },
    handle: (call, context) =>
      callKubernetesApi(call, context, (api, client, target) => {
        const { base, object } = decodeBody(call.body, decodeEdit, "invalid JSON: ");
        const now = context.platform.clock.wall();
        const dryRun = call.query.has("dry-run");
        return api.editObject(client, { target, base, object, dryRun, now });
      }),
  },
];

function decodeEdit(body: JsonValue): { readonly base: unknown; readonly object: unknown } {
  // Kubernetes' decoder expects plain objects and numbers.
  const { base, object } = JSON.parse(writeJson(body)) ?? {};
  if (base instanceof Object && object instanceof Object) return { base, object };
  throw new BadRequestError('Expected the objects "base" and "object"');
}

/** Loads the Kubernetes API's code, and calls it with the request's token. */
async function callKubernetesApi(
  call: HttpApiRequest,
  context: RouteContext,
  action: (
    api: typeof KubernetesApi,
    client: KubernetesApi.ResourceClient,
    target: ResourceTarget,
  ) => Promise<object>,
): Promise<RouteResponse> {
  const target = parseObjectPath(call.name);
  if (isCustomKind(target.kind)) throw new BadRequestError("Use kubectl to edit custom objects");
  // This comes first, so that a site without Kubernetes objects never loads the code.
  await getObjectRow(call, context, target);
  const api = await import("../kubernetes/index.ts");
  const { token, datacenter } = parseWriteOptions(call, context);
  const client = new api.ResourceClient(context.backend, token, datacenter);
  try {
    return jsonResponse(JSON.stringify(await action(api, client, target)));
  } catch (error) {
    if (error instanceof api.StatusError) return textResponse(error.failure.code, error.message);
    throw error;
  }
}

async function readObject(
  call: HttpApiRequest,
  context: RouteContext,
  presentSecret: (secret: Secret) => Secret,
): Promise<RouteResponse> {
  const target = parseObjectPath(call.name);
  const row = await getObjectRow(call, context, target);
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

function parseObjectPath(path: string): ResourceTarget {
  const [kindName = "", ...rest] = path.split("/");
  const target = parseResourceTarget(kindName, rest[0] ?? "", rest.at(-1));
  if (rest.includes("") || rest.length !== (getResourceInfo(target.kind).namespaced ? 2 : 1))
    throw new BadRequestError(`Expected ${PATH_FORMAT}`);
  return target;
}

async function getObjectRow(
  call: HttpApiRequest,
  context: RouteContext,
  target: ResourceTarget,
): Promise<ResourceRow> {
  const row = await findResource(call, context, target);
  if (row === undefined) throw new KvorumError("not-found", `${call.name} does not exist`);
  return row;
}
