import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import type { ResourceRow, ResourceTarget } from "../../../model/index.ts";
import { getResourceInfo } from "../../../model/kubernetes/index.ts";
import { StatusError } from "../../../model/kubernetes/schema/index.ts";
import { findCustomResource } from "./custom/resources.ts";
import type { ServedResource, Subresource } from "./interfaces.ts";
import { SERVED_RESOURCES } from "./resources.ts";
import { FINALIZE_VIEW, type ResourceView, SCALE_VIEW } from "./views.ts";

const UNSERVED_POD_SUBRESOURCES = new Map([
  [
    "ephemeralcontainers",
    "Kvorum does not support ephemeral containers; use kubectl exec, or kubectl debug --copy-to",
  ],
  ["resize", "Kvorum cannot resize a running pod; change the resources in its template instead"],
]);

/** The collection, object or subresource that a URL path names. */
export interface ResourceRoute {
  readonly target: ResourceTarget;
  readonly resource: ServedResource;
  readonly subresource: Subresource | undefined;
  readonly view: ResourceView;
}

const RESOURCE_PATH = /^\/(?:api\/(v1)|apis\/([^/]+\/[^/]+))((?:\/[^/]+){1,5})\/?$/;

/**
 * Parses a path such as `/apis/apps/v1/namespaces/shop/deployments/web/scale`, or throws 404. Finds
 * custom resources only if `rows` is given.
 */
export function parseRoute(path: string, rows?: TreeView<ResourceRow>): ResourceRoute {
  const [, core, grouped, rest = ""] = RESOURCE_PATH.exec(path) ?? [];
  const segments = rest.split("/").slice(1).map(decodeSegment);
  const isNamespaced = isInsideNamespace(segments);
  const namespace = isNamespaced ? (segments[1] ?? "") : "";
  const [plural = "", name = "", child, excess] = segments.slice(isNamespaced ? 2 : 0);
  const resource =
    SERVED_RESOURCES.find(
      ({ kind, view }) =>
        view.apiVersion === (core ?? grouped) && getResourceInfo(kind).plural === plural,
    ) ??
    (rows && findCustomResource(rows, grouped ?? "", plural));
  const subresource = resource?.subresources.find((each) => each === child);
  const refusal = resource?.kind === "Pod" ? UNSERVED_POD_SUBRESOURCES.get(child ?? "") : undefined;
  if (refusal !== undefined) throw new StatusError(404, "NotFound", refusal, {});
  if (resource === undefined || subresource !== child || excess !== undefined)
    throw createPathNotFoundError();
  const hasValidScope = getResourceInfo(resource.kind).namespaced
    ? isNamespaced || name === ""
    : !isNamespaced;
  if (!hasValidScope) throw createPathNotFoundError();
  const view = selectView(resource, subresource);
  return { target: { kind: resource.kind, namespace, name }, resource, subresource, view };
}

/** Reports whether path segments name the contents of a namespace, and not its subresource. */
export function isInsideNamespace([first, , third]: readonly string[]): boolean {
  return (
    first === "namespaces" && third !== undefined && third !== "status" && third !== "finalize"
  );
}

function selectView(resource: ServedResource, subresource: Subresource | undefined): ResourceView {
  if (subresource === "finalize") return FINALIZE_VIEW;
  return subresource === "scale" ? (resource.scaleView ?? SCALE_VIEW) : resource.view;
}

/** Throws for a write to a kind that never has objects. A deletion gets 404, as Helm expects. */
export function checkWritable({ resource, view }: ResourceRoute, method: string): void {
  if (resource.isReadOnly !== true || method === "GET") return;
  if (method === "DELETE") throw createPathNotFoundError();
  const message = `Kvorum does not support ${view.kind} objects; remove them from the manifest`;
  throw new StatusError(405, "MethodNotAllowed", message);
}

export function createMethodNotAllowedError(): StatusError {
  const message = "the server does not allow this method on the requested resource";
  return new StatusError(405, "MethodNotAllowed", message);
}

export function createPathNotFoundError(): StatusError {
  // `kubectl debug` crashes on a 404 without details.
  return new StatusError(404, "NotFound", "the server could not find the requested resource", {});
}

export function decodeSegment(segment: string): string {
  try {
    if (!/%2f/i.test(segment)) return decodeURIComponent(segment);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
  }
  throw createPathNotFoundError();
}
