import type { Context } from "koa";
import { KIND_NAMES, KINDS } from "../../model/kubernetes/index.ts";
import {
  asFields,
  decodeObject,
  type Fields,
  getKindType,
  getPath,
} from "../../model/kubernetes/schema/index.ts";
import { readObjectBody } from "./body.ts";
import type { ResourceClient } from "./client.ts";

export const REVIEW_API_VERSION = "authorization.k8s.io/v1";
export const REVIEW_KIND = "SelfSubjectAccessReview";
export const REVIEW_PLURAL = "selfsubjectaccessreviews";

const READ_VERBS: readonly unknown[] = ["get", "list", "watch"];
const INTERACTIVE_SUBRESOURCES: readonly unknown[] = ["exec", "attach", "portforward"];

/** Handles `kubectl auth can-i`. */
export async function reviewAccess(http: Context, client: ResourceClient): Promise<object> {
  const type = getKindType(REVIEW_API_VERSION, REVIEW_KIND);
  const review = decodeObject(await readObjectBody(http, type), type).value;
  const attributes = getPath(review, "spec.resourceAttributes");
  // Every token may read non-resource paths, such as `/version`.
  const allowed =
    attributes === undefined
      ? getPath(review, "spec.nonResourceAttributes.verb") === "get"
      : await isAllowed(client, asFields(attributes));
  http.status = 201;
  return { ...review, apiVersion: REVIEW_API_VERSION, kind: REVIEW_KIND, status: { allowed } };
}

async function isAllowed(client: ResourceClient, attributes: Fields): Promise<boolean> {
  const { resource, verb, subresource, namespace = "", name = "" } = attributes;
  // For the `*` wildcard, check access to Secrets, because they require the most permissions of any
  // resource in a namespace.
  const kind =
    resource === "*" ? "Secret" : KIND_NAMES.find((each) => KINDS[each].plural === resource);
  if (kind === undefined) return false;
  const isRead = READ_VERBS.includes(verb) && !INTERACTIVE_SUBRESOURCES.includes(subresource);
  const scope = KINDS[kind].namespaced ? String(namespace) : "";
  return client.isAllowed(
    { kind, namespace: scope, name: String(name) },
    isRead ? "read" : "write",
  );
}
