import { ROWS_PER_LIST_PAGE } from "../../../api/consul/limits.ts";
import {
  callBackend,
  callPaged,
  parseWriteOptions,
  WRITE_PARAMETERS,
} from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import { jsonResponse, type RouteResponse } from "../../../api/consul/responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../../../api/consul/route.ts";
import { streamPages, TimeSlicer } from "../../../lib/platform/index.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { splitRows } from "../../../lib/util/page-stream.ts";
import { gatherPages } from "../../../model/index.ts";
import {
  type ApplicationDetails,
  type ApplicationObject,
  unwrapControlResult,
} from "../../../model/workload/index.ts";

const ID = pathParam(
  "id",
  "`compose/NAME`, `stack/NAME`, `namespace/NAME` or `helm/NAMESPACE/NAME`",
);

export const applicationRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/workload/application/*id",
    description: "Describe a Compose project, stack, Helm release or namespace",
    parameters: [
      ID,
      queryParam("objects", "presence", "Add the objects that a removal deletes"),
      ...WRITE_PARAMETERS,
    ],
    responses: {
      200: "`Condition`, `Services`, `Routes`, `Objects` and `Index`",
      404: "The application does not exist",
    },
    async handle(call, context) {
      const details = await readApplication(call, context, call.query.has("objects"));
      if (details.Services.length + details.Objects.length <= ROWS_PER_LIST_PAGE)
        return jsonResponse(JSON.stringify(details));
      return jsonResponse(streamPages(context.platform.clock, encodeInChunks(details)));
    },
  },
  {
    method: "DELETE",
    path: "/v1/workload/application/*id",
    description: "Delete the objects of an application. Helm hooks do not run",
    parameters: [
      ID,
      queryParam("cas", "integer", "The `Index` at which the caller read the objects"),
      queryParam("volumes", "text", "`true` also deletes the volumes of a project or stack"),
      ...WRITE_PARAMETERS,
    ],
    responses: {
      200: "`Warnings` about objects that remain because others use them",
      404: "The application does not exist",
      409: "An object is newer than `cas`, and nothing was deleted",
    },
    handle: removeApplication,
  },
];

/** Encodes a large application as JSON, one page of its lists at a time. */
function* encodeInChunks({ Services, Objects, ...summary }: ApplicationDetails): Generator<Buffer> {
  yield Buffer.from(JSON.stringify(summary).slice(0, -1));
  for (const [name, rows] of Object.entries({ Services, Objects })) {
    yield Buffer.from(`,"${name}":[`);
    let separator = "";
    for (const page of splitRows<object>(rows, ROWS_PER_LIST_PAGE)) {
      yield Buffer.from(separator + JSON.stringify(page).slice(1, -1));
      separator = ",";
    }
    yield Buffer.from("]");
  }
  yield Buffer.from("}");
}

async function readApplication(
  call: HttpApiRequest,
  context: RouteContext,
  includesObjects: boolean,
): Promise<ApplicationDetails> {
  const request = { target: call.name, includesObjects };
  const result = await callPaged(call, context, "Application.Describe", request);
  return unwrapControlResult(await gatherPages("Application.Describe", result));
}

async function removeApplication(
  call: HttpApiRequest,
  context: RouteContext,
): Promise<RouteResponse> {
  const cas = call.query.get("cas");
  if (!/^\d*$/.test(cas))
    throw new BadRequestError(`Invalid "cas": expected an index, got "${cas}"`);
  const { ID: id, Objects: objects } = await readApplication(call, context, true);
  const added = objects.find(({ CreateIndex }) => cas !== "" && CreateIndex > Number(cas));
  if (added !== undefined) {
    const message = `Nothing was deleted, because ${added.KindTitle} ${added.Title} has been added. Review the objects again`;
    return jsonResponse(JSON.stringify({ message }), [], 409);
  }
  // The controllers delete the contents of a namespace.
  const deleted = id.startsWith("namespace/")
    ? objects.filter(({ Kind }) => Kind === "Namespace")
    : objects;
  // Kubernetes objects are deleted one by one, so first check that the caller may delete them all.
  for (const dryRun of [true, false]) await deleteKubernetesObjects(call, context, deleted, dryRun);
  return jsonResponse(
    JSON.stringify({ Warnings: await deleteWorkloadObjects(call, context, deleted) }),
  );
}

/** Deletes the objects of a project or stack in one transaction, and returns the warnings. */
async function deleteWorkloadObjects(
  call: HttpApiRequest,
  context: RouteContext,
  objects: readonly ApplicationObject[],
): Promise<readonly string[]> {
  const remove = objects
    .filter((object) => object.Type === "workload")
    .filter(({ Kind }) => Kind !== "volume" || call.query.get("volumes") === "true")
    .map(({ Kind: kind, Name: name }) => ({ kind, name, ifUnused: kind !== "service" }));
  if (remove.length === 0) return [];
  const options = parseWriteOptions(call, context);
  const result = await context.backend.call("Workload.Apply", { apply: { remove }, options });
  return unwrapControlResult(result).objects.flatMap(({ warnings }) => warnings);
}

async function deleteKubernetesObjects(
  call: HttpApiRequest,
  context: RouteContext,
  objects: readonly ApplicationObject[],
  dryRun: boolean,
): Promise<void> {
  const slices = new TimeSlicer(context.platform.clock);
  for (const object of objects) {
    // A dry run commits nothing, so its calls do not yield.
    await slices.next();
    if (object.Type !== "kubernetes") continue;
    const result = await callBackend(call, context, "Kubernetes.Delete", {
      target: { kind: object.Kind, namespace: object.Namespace, name: object.Name },
      deletion: { propagationPolicy: "Background", uid: object.Uid },
      evict: false,
      dryRun,
    });
    if (result.kind === "failed" && result.failure.reason !== "NotFound")
      throw new BadRequestError(result.failure.message);
  }
}
