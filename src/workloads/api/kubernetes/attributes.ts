import { StatusError } from "../../../model/kubernetes/schema/index.ts";
import type {
  AccessAttributes,
  UserInfo,
} from "../../../server/workloads/service-accounts/index.ts";
import { parseBoolQueryParam } from "./request.ts";
import { createPathNotFoundError, decodeSegment, isInsideNamespace } from "./route.ts";
import { splitFieldSelector } from "./selection.ts";

const RESOURCE_PATH = /^\/(?:api\/[^/]+|apis\/([^/]+)\/[^/]+)\/(.+?)\/?$/s;
const VERBS: Readonly<Record<string, string>> = {
  GET: "get",
  HEAD: "get",
  POST: "create",
  PUT: "update",
  PATCH: "patch",
  DELETE: "delete",
};
/** A WebSocket opens these with GET, but permission to read must not give a shell. */
const INTERACTIVE_SUBRESOURCES = ["exec", "attach", "portforward"];
const NAME_SELECTOR = /^metadata\.name==?([\w.:-]+)$/;

/** Describes a request in the terms of RBAC. It does not need to know the resource. */
export function getAccessAttributes(
  method: string,
  path: string,
  query: URLSearchParams,
): AccessAttributes {
  const [, group = "", rest] = RESOURCE_PATH.exec(path) ?? [];
  if (rest === undefined) return { verb: method.toLowerCase(), path };
  const segments = rest.split("/").map(decodeSegment);
  if (segments.includes("")) throw createPathNotFoundError();
  const namespace = segments[0] === "namespaces" ? (segments[1] ?? "") : "";
  const isContent = isInsideNamespace(segments);
  const [resource = "", name = "", subresource = ""] = segments.slice(isContent ? 2 : 0);
  const object = { group, resource, subresource, namespace, name };
  const verb = VERBS[method] ?? method.toLowerCase();
  if (resource === "pods" && INTERACTIVE_SUBRESOURCES.includes(subresource))
    return { ...object, verb: "create" };
  if (resource === "pods" && subresource === "log") return { ...object, verb: "get" };
  if (verb === "delete" && name === "") return { ...object, verb: "deletecollection" };
  const isWatch = verb === "get" && subresource === "" && parseBoolQueryParam(query, "watch");
  if (verb !== "get" || name !== "") return { ...object, verb: isWatch ? "watch" : verb };
  // A rule with `resourceNames` allows a list that selects one of those names.
  const terms = splitFieldSelector(query.get("fieldSelector") ?? "");
  const [selected = ""] = terms.flatMap((term) => NAME_SELECTOR.exec(term)?.[1] ?? []);
  return { ...object, name: selected, verb: isWatch ? "watch" : "list" };
}

/** Returns the 403 error for a denied request, with Kubernetes' message. */
export function createDeniedError(
  { username }: UserInfo,
  attributes: AccessAttributes,
  reason: string,
): StatusError {
  const denial = `forbidden: User "${username}" cannot ${attributes.verb}`;
  const suffix = reason === "" ? "" : `: ${reason}`;
  if ("path" in attributes)
    return new StatusError(403, "Forbidden", `${denial} path "${attributes.path}"${suffix}`, {});
  const { group, resource, subresource, namespace, name } = attributes;
  const subject = `${resource}${group && `.${group}`}${name && ` "${name}"`}`;
  const target = `resource "${resource}${subresource && `/${subresource}`}" in API group "${group}"`;
  const scope = namespace === "" ? "at the cluster scope" : `in the namespace "${namespace}"`;
  const details = { ...(name && { name }), ...(group && { group }), kind: resource };
  const message = `${subject} is ${denial} ${target} ${scope}${suffix}`;
  return new StatusError(403, "Forbidden", message, details);
}
