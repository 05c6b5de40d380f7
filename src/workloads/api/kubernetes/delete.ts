import { sleepUnlessAborted, streamPages, TimeSlicer } from "../../../lib/platform/index.ts";
import { getNestedField } from "../../../lib/util/objects.ts";
import { collectPages, mapPages } from "../../../lib/util/page-stream.ts";
import { splitBySize } from "../../../lib/util/split-by-size.ts";
import { getResourceId, type ResourceDeleteOptions } from "../../../model/index.ts";
import { getResourceInfo } from "../../../model/kubernetes/index.ts";
import {
  createBadRequestError,
  decodeObject,
  getSchemaForKind,
  getStructType,
  StatusError,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../model/kubernetes/schema/index.ts";
import { readObjectBody } from "./body.ts";
import type { VersionedObject } from "./client.ts";
import { sendList } from "./list-response.ts";
import { getListFormat } from "./read.ts";
import { type ApiRequest, isDryRun, parseEnumParam, parseUintQueryParam } from "./request.ts";
import { createMethodNotAllowedError } from "./route.ts";
import { parseObjectSelector } from "./selection.ts";
import { buildSuccessStatus } from "./status.ts";

interface Deletion {
  readonly deletion: ResourceDeleteOptions;
  readonly dryRun: boolean;
}

const DELETE_OPTIONS = "io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions";
const MAX_POD_REMOVAL_WAIT_MS = 5_000;
const POD_REMOVAL_POLL_MS = 20;

/** Returns the object if it is still terminating, and a `Status` if it is gone. */
export async function deleteObject(request: ApiRequest): Promise<object> {
  const { client, target, view } = request;
  const options = await readDeletion(request);
  const { object, isRemoved } = await client.delete({ target, ...options, evict: false });
  if (!options.dryRun) await waitForPodRemoval(request, object);
  if (!isRemoved) return view.present(await convertDeleted(request, object));
  const { group, plural } = getResourceInfo(target.kind);
  const details = { name: target.name, group, kind: plural, uid: object.metadata.uid };
  return buildSuccessStatus({ details });
}

/**
 * Waits until the controller has removed a force-deleted pod, or a finished standalone one.
 * Kubernetes removes them at once, so scripts reuse their names right away, as after
 * `kubectl run --rm`. Does nothing for other objects.
 */
async function waitForPodRemoval(
  { clock, getLocalRows }: ApiRequest,
  object: VersionedObject,
): Promise<void> {
  const { uid, finalizers, ownerReferences, deletionGracePeriodSeconds } = object.metadata;
  if (object.kind !== "Pod" || finalizers?.length) return;
  const isFinished = object.status?.phase === "Succeeded" || object.status?.phase === "Failed";
  const isForced =
    deletionGracePeriodSeconds === 0 && object.spec.terminationGracePeriodSeconds > 0;
  if (!isForced && (!isFinished || ownerReferences?.length)) return;
  const deadline = clock.now() + MAX_POD_REMOVAL_WAIT_MS;
  const id = getResourceId(object);
  while (getLocalRows().get(id)?.object.metadata.uid === uid && clock.now() < deadline)
    await sleepUnlessAborted(clock, POD_REMOVAL_POLL_MS);
}

export async function deleteCollection(request: ApiRequest): Promise<undefined> {
  const { client, query, clock } = request;
  const { kind, namespace } = request.target;
  if (kind === "Namespace" || (getResourceInfo(kind).namespaced && namespace === ""))
    throw createMethodNotAllowedError();
  const options = await readDeletion(request);
  const selection = parseObjectSelector(request, query);
  const { pages, index } = await client.list(selection, clock);
  const names = await collectPages(
    mapPages(pages, (page) => page.map(({ metadata }) => metadata.name)),
  );
  const deleted: VersionedObject[] = [];
  const slices = new TimeSlicer(clock);
  for (const name of names.flat()) {
    // A dry run commits nothing, so its calls do not yield.
    await slices.next();
    const target = { kind, namespace, name };
    try {
      const { object } = await client.delete({ target, ...options, evict: false });
      deleted.push(await convertDeleted(request, object));
    } catch (error) {
      if (!(error instanceof StatusError) || error.failure.code !== 404) throw error;
    }
  }
  const format = getListFormat(request, String(index));
  return sendList(request, streamPages(clock, splitBySize(deleted)), format);
}

async function convertDeleted(
  { client }: ApiRequest,
  object: VersionedObject,
): Promise<VersionedObject> {
  const [converted = object] = await client.convert([object]);
  return { ...converted };
}

export async function evictPod(request: ApiRequest): Promise<object> {
  const { client, target, http, query } = request;
  const type = getSchemaForKind("policy/v1", "Eviction");
  const eviction = decodeObject(await readObjectBody(request, type), type).value;
  if (getNestedField(eviction, "metadata.name") !== target.name)
    throw createBadRequestError("name in URL does not match name in Eviction object");
  const options = parseDeletion(toObjectOrEmpty(eviction["deleteOptions"]), query);
  await client.delete({ target, ...options, evict: true });
  http.status = 201;
  return buildSuccessStatus({ code: 201 });
}

async function readDeletion(request: ApiRequest): Promise<Deletion> {
  const type = getStructType(DELETE_OPTIONS);
  return parseDeletion(
    decodeObject(await readObjectBody(request, type), type).value,
    request.query,
  );
}

/** Combines the options in the body with those in the query. */
function parseDeletion(body: UnstructuredObject, query: URLSearchParams): Deletion {
  const orphans = String(body["orphanDependents"] ?? query.get("orphanDependents")) === "true";
  const policy = body["propagationPolicy"] ?? query.get("propagationPolicy");
  const propagationPolicy = orphans
    ? "Orphan"
    : parseEnumParam("propagationPolicy", policy, ["Foreground", "Background", "Orphan"]);
  const grace = body["gracePeriodSeconds"] ?? parseUintQueryParam(query, "gracePeriodSeconds");
  const { uid, resourceVersion } = toObjectOrEmpty(body["preconditions"]);
  return {
    deletion: {
      ...(propagationPolicy && { propagationPolicy }),
      // Kubernetes treats a negative grace period as one second.
      ...(typeof grace === "number" && { gracePeriodSeconds: grace < 0 ? 1 : grace }),
      ...(typeof uid === "string" && { uid }),
      ...(typeof resourceVersion === "string" && { resourceVersion }),
    },
    dryRun: isDryRun([...toArrayOrEmpty(body["dryRun"]), ...query.getAll("dryRun")]),
  };
}
