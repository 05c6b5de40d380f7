import type { VersionedObject } from "./client.ts";
import { readListPart } from "./list-pages.ts";
import { type ListFormat, sendList } from "./list-response.ts";
import { type ApiRequest, parseEnumParam } from "./request.ts";
import { parseObjectSelector } from "./selection.ts";
import { buildTableRow, listColumnDefinitions, type TableOptions } from "./tables/table.ts";

export async function getObject(request: ApiRequest): Promise<object> {
  return formatObjectResponse(request, await request.client.get(request.target));
}

/** Streams a list, or the part of it that the client asks for, from one view of the store. */
export async function listObjects(request: ApiRequest): Promise<undefined> {
  const selection = parseObjectSelector(request, request.query);
  const { pages, index, getContinuation } = await readListPart(request, selection);
  using objects = pages;
  return await sendList(request, objects, getListFormat(request, String(index)), getContinuation);
}

/** Returns an object in the representation that the client accepts. */
export function formatObjectResponse(request: ApiRequest, object: VersionedObject): object {
  const format = getFormat(request);
  if (format === undefined) return request.view.present(object);
  if (format !== "Table") return toPartialMetadata(object);
  const { envelope, toItem } = getListFormat(request, object.metadata.resourceVersion);
  return { ...envelope, rows: [toItem(object)] };
}

/** Returns the representation of a list that the client accepts. */
export function getListFormat(
  request: ApiRequest,
  resourceVersion: string | undefined,
): ListFormat {
  const { view, resource } = request;
  const metadata = { resourceVersion };
  const format = getFormat(request);
  if (format === undefined) {
    const envelope = {
      kind: resource.custom?.names.listKind ?? `${view.kind}List`,
      apiVersion: view.apiVersion,
      metadata,
    };
    return { envelope, field: "items", toItem: (object) => view.present(object) };
  }
  const envelope = { kind: format, apiVersion: "meta.k8s.io/v1", metadata };
  if (format !== "Table") return { envelope, field: "items", toItem: toPartialMetadata };
  const options = getTableOptions(request);
  return {
    envelope: { ...envelope, columnDefinitions: listColumnDefinitions(resource) },
    field: "rows",
    toItem: (object) => buildTableRow(resource, object, options),
  };
}

function getTableOptions({ view, query, clock }: ApiRequest): TableOptions<VersionedObject> {
  const include = parseEnumParam("includeObject", query.get("includeObject"), [
    "None",
    "Metadata",
    "Object",
  ]);
  const embed = (object: VersionedObject): object | null => {
    if (include === "None") return null;
    return include === "Object" ? view.present(object) : toPartialMetadata(object);
  };
  return { now: clock.wall(), embed };
}

/** Returns the object of a bookmark, whose type must be that of the watch's other objects. */
export function formatBookmark(request: ApiRequest, metadata: object): object {
  const { kind, apiVersion } = request.view;
  const isPartial = getFormat(request)?.startsWith("Partial") === true;
  return isPartial ? toPartialMetadata({ metadata }) : { kind, apiVersion, metadata };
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

function toPartialMetadata({ metadata }: { readonly metadata: object }): object {
  return { kind: "PartialObjectMetadata", apiVersion: "meta.k8s.io/v1", metadata };
}
