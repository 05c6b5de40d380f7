import { StatusError } from "../../model/kubernetes/schema/index.ts";
import type { VersionedObject } from "./client.ts";
import { type ApiRequest, parseEnumParam, parseUintQueryParam } from "./request.ts";
import { parseObjectSelector } from "./selection.ts";
import { buildTable } from "./tables/table.ts";

export async function getObject(request: ApiRequest): Promise<object> {
  return formatObjectResponse(request, await request.client.get(request.target));
}

/** Lists objects. The response is never split into pages, whatever the `limit`. */
export async function listObjects(request: ApiRequest): Promise<object> {
  const { query, client } = request;
  const selection = parseObjectSelector(request.target, query);
  const { objects, index } = await client.list(selection.target);
  const version = parseUintQueryParam(query, "resourceVersion");
  if (query.get("resourceVersionMatch") === "Exact" && version !== index)
    throw createResourceExpiredError(version);
  return formatListResponse(request, objects.filter(selection.matches), String(index));
}

/** Returns an object in the representation that the client accepts. */
export function formatObjectResponse(request: ApiRequest, object: VersionedObject): object {
  const format = getFormat(request);
  if (format === "Table")
    return formatListResponse(request, [object], object.metadata.resourceVersion);
  return format === undefined ? request.view.present(object) : toPartialMetadata(object);
}

export function formatListResponse(
  request: ApiRequest,
  objects: readonly VersionedObject[],
  resourceVersion: string | undefined,
): object {
  const { view, target, query, clock } = request;
  const metadata = { resourceVersion };
  const format = getFormat(request);
  if (format === undefined) {
    const items = objects.map((object) => view.present(object));
    return { kind: `${view.kind}List`, apiVersion: view.apiVersion, metadata, items };
  }
  const envelope = { kind: format, apiVersion: "meta.k8s.io/v1", metadata };
  if (format !== "Table") return { ...envelope, items: objects.map(toPartialMetadata) };
  const include = parseEnumParam("includeObject", query.get("includeObject"), [
    "None",
    "Metadata",
    "Object",
  ]);
  const embed = (object: VersionedObject): object | null => {
    if (include === "None") return null;
    return include === "Object" ? view.present(object) : toPartialMetadata(object);
  };
  return { ...envelope, ...buildTable(target.kind, objects, { now: clock.wall(), embed }) };
}

export function createResourceExpiredError(version: number | undefined): StatusError {
  return new StatusError(410, "Expired", `too old resource version: ${version}`);
}

/**
 * Returns the `meta.k8s.io` kind, such as `Table`, that the `Accept` header requests. Returns
 * `undefined` if the client wants the full object.
 */
function getFormat({ http, subresource }: ApiRequest): string | undefined {
  if (subresource === "scale") return undefined;
  const preferred = http
    .get("accept")
    .split(",")
    .find((range) => range.trim().startsWith("application/json"));
  return /;as=(Table|PartialObjectMetadata(?:List)?)(?:;|$)/.exec(preferred ?? "")?.[1];
}

function toPartialMetadata({ metadata }: VersionedObject): object {
  return { kind: "PartialObjectMetadata", apiVersion: "meta.k8s.io/v1", metadata };
}
