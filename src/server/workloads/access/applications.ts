import { mapPages } from "../../../lib/util/page-stream.ts";
import type { Authorizer } from "../../../model/acl/index.ts";
import {
  type ApplicationObject,
  type ApplicationSummary,
  getApplicationNamespace,
  type PagedControlResult,
} from "../../../model/workload/index.ts";
import {
  type MethodAclChecks,
  requirePermission,
  throwPermissionDenied,
} from "../../access/authorization.ts";
import { canAccessKubernetesResources } from "./resources.ts";
import { checkWorkloadListAccess } from "./volumes.ts";

/** Without the `operator` rule, a token sees the applications within its Kubernetes namespaces. */
export const APPLICATION_ACL_CHECKS: {
  readonly [M in "Application.List" | "Application.Describe"]: MethodAclChecks<M>;
} = {
  "Application.List": {
    authorize: checkWorkloadListAccess,
    filter: ({ authorizer }, result) =>
      mapResult(result, (rows) => rows.filter((row) => canRead(authorizer, row))),
  },
  "Application.Describe": {
    authorize: ({ authorizer }, { target }) =>
      requirePermission(canRead(authorizer, { ID: target })),
    filter({ authorizer }, result) {
      if ("error" in result || authorizer.allowsGlobal("operator", "read")) return result;
      // Refuse instead of filtering, or a removal would delete only a part of the release.
      if (!canRead(authorizer, result.value)) {
        result.more?.[Symbol.dispose]();
        throwPermissionDenied();
      }
      return mapResult(result, (page) => ({
        ...page,
        Objects: page.Objects.filter((object) => canReadObject(authorizer, object)),
      }));
    },
  },
};

function canRead(
  authorizer: Authorizer,
  { ID, ExceedsNamespace }: Pick<ApplicationSummary, "ID" | "ExceedsNamespace">,
): boolean {
  if (authorizer.allowsGlobal("operator", "read")) return true;
  const namespace = ExceedsNamespace === true ? undefined : getApplicationNamespace(ID);
  return namespace !== undefined && authorizer.allows("kubernetes_namespace", namespace, "read");
}

function canReadObject(authorizer: Authorizer, object: ApplicationObject): boolean {
  if (object.Type !== "kubernetes") return false;
  const target = { kind: object.Kind, namespace: object.Namespace, name: object.Name };
  return canAccessKubernetesResources(authorizer, target, "read");
}

function mapResult<Page>(
  result: PagedControlResult<Page>,
  mapPage: (page: Page) => Page,
): PagedControlResult<Page> {
  if ("error" in result) return result;
  const { value, more } = result;
  return { value: mapPage(value), ...(more && { more: mapPages(more, mapPage) }) };
}
