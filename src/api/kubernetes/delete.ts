import type { ResourceDeleteOptions } from "../../model/index.ts";
import { KINDS } from "../../model/kubernetes/index.ts";
import {
  asFields,
  asList,
  badRequest,
  decodeObject,
  type Fields,
  getKindType,
  getPath,
  getStructType,
  StatusError,
} from "../../model/kubernetes/schema/index.ts";
import { readObjectBody } from "./body.ts";
import type { VersionedObject } from "./client.ts";
import { presentList } from "./read.ts";
import { type ApiRequest, isDryRun, parseChoice, readCount } from "./request.ts";
import { methodNotAllowed } from "./route.ts";
import { parseSelection } from "./selection.ts";
import { buildSuccessStatus } from "./status.ts";

interface Deletion {
  readonly deletion: ResourceDeleteOptions;
  readonly dryRun: boolean;
}

const DELETE_OPTIONS = "io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions";

/** Returns the object if it is still terminating, and a `Status` if it is gone. */
export async function deleteObject(request: ApiRequest): Promise<object> {
  const { client, target, view } = request;
  const options = await readDeletion(request);
  const { object, isRemoved } = await client.delete({ target, ...options, evict: false });
  if (!isRemoved) return view.present(object);
  const { group, plural } = KINDS[target.kind];
  const details = { name: target.name, group, kind: plural, uid: object.metadata.uid };
  return buildSuccessStatus({ details });
}

export async function deleteCollection(request: ApiRequest): Promise<object> {
  const { client, query } = request;
  const { kind, namespace } = request.target;
  if (kind === "Namespace" || (KINDS[kind].namespaced && namespace === ""))
    throw methodNotAllowed();
  const options = await readDeletion(request);
  const selection = parseSelection(request.target, query);
  const { objects, index } = await client.list(selection.target);
  const deleted: VersionedObject[] = [];
  for (const { metadata } of objects.filter(selection.matches)) {
    const target = { kind, namespace, name: metadata.name };
    try {
      deleted.push((await client.delete({ target, ...options, evict: false })).object);
    } catch (error) {
      if (!(error instanceof StatusError) || error.failure.code !== 404) throw error;
    }
  }
  return presentList(request, deleted, String(index));
}

export async function evictPod(request: ApiRequest): Promise<object> {
  const { client, target, http, query } = request;
  const type = getKindType("policy/v1", "Eviction");
  const eviction = decodeObject(await readObjectBody(http, type), type).value;
  if (getPath(eviction, "metadata.name") !== target.name)
    throw badRequest("name in URL does not match name in Eviction object");
  const options = parseDeletion(asFields(eviction["deleteOptions"]), query);
  await client.delete({ target, ...options, evict: true });
  http.status = 201;
  return buildSuccessStatus({ code: 201 });
}

async function readDeletion({ http, query }: ApiRequest): Promise<Deletion> {
  const type = getStructType(DELETE_OPTIONS);
  return parseDeletion(decodeObject(await readObjectBody(http, type), type).value, query);
}

/** Combines the options in the body with those in the query. */
function parseDeletion(body: Fields, query: URLSearchParams): Deletion {
  const orphans = String(body["orphanDependents"] ?? query.get("orphanDependents")) === "true";
  const policy = body["propagationPolicy"] ?? query.get("propagationPolicy");
  const propagationPolicy = orphans
    ? "Orphan"
    : parseChoice("propagationPolicy", policy, ["Foreground", "Background", "Orphan"]);
  const grace = body["gracePeriodSeconds"] ?? readCount(query, "gracePeriodSeconds");
  const { uid, resourceVersion } = asFields(body["preconditions"]);
  return {
    deletion: {
      ...(propagationPolicy && { propagationPolicy }),
      // Kubernetes treats a negative grace period as one second.
      ...(typeof grace === "number" && { gracePeriodSeconds: grace < 0 ? 1 : grace }),
      ...(typeof uid === "string" && { uid }),
      ...(typeof resourceVersion === "string" && { resourceVersion }),
    },
    dryRun: isDryRun([...asList(body["dryRun"]), ...query.getAll("dryRun")]),
  };
}
