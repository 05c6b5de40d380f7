import type { Context } from "koa";
import { KIND_NAMES, RESOURCE_KINDS } from "../../model/kubernetes/index.ts";
import {
  decodeObject,
  getNestedField,
  getSchemaForKind,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../model/kubernetes/schema/index.ts";
import { readObjectBody } from "./body.ts";
import type { ResourceClient } from "./client.ts";

export const ACCESS_REVIEW_API_VERSION = "authorization.k8s.io/v1";
export const ACCESS_REVIEW_KIND = "SelfSubjectAccessReview";
export const ACCESS_REVIEW_RESOURCE_NAME = "selfsubjectaccessreviews";

const READ_VERBS: readonly unknown[] = ["get", "list", "watch"];
const INTERACTIVE_SUBRESOURCES: readonly unknown[] = ["exec", "attach", "portforward"];

/** Handles `kubectl auth can-i`. */
export async function reviewAccess(http: Context, client: ResourceClient): Promise<object> {
  const type = getSchemaForKind(ACCESS_REVIEW_API_VERSION, ACCESS_REVIEW_KIND);
  const review = decodeObject(await readObjectBody(http, type), type).value;
  const attributes = getNestedField(review, "spec.resourceAttributes");
  // Every token may read non-resource paths, such as `/version`.
  const allowed =
    attributes === undefined
      ? getNestedField(review, "spec.nonResourceAttributes.verb") === "get"
      : await isAllowed(client, toObjectOrEmpty(attributes));
  http.status = 201;
  return {
    ...review,
    apiVersion: ACCESS_REVIEW_API_VERSION,
    kind: ACCESS_REVIEW_KIND,
    status: { allowed },
  };
}

async function isAllowed(client: ResourceClient, attributes: UnstructuredObject): Promise<boolean> {
  const { resource, verb, subresource, namespace = "", name = "" } = attributes;
  // For the `*` wildcard, check access to Secrets, because they require the most permissions of any
  // resource in a namespace.
  const kind =
    resource === "*"
      ? "Secret"
      : KIND_NAMES.find((each) => RESOURCE_KINDS[each].plural === resource);
  if (kind === undefined) return false;
  const isRead = READ_VERBS.includes(verb) && !INTERACTIVE_SUBRESOURCES.includes(subresource);
  const scope = RESOURCE_KINDS[kind].namespaced ? String(namespace) : "";
  return client.isAllowed(
    { kind, namespace: scope, name: String(name) },
    isRead ? "read" : "write",
  );
}
