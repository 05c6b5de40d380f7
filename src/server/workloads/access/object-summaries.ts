import { mapPages } from "../../../lib/util/page-stream.ts";
import type { Authorizer } from "../../../model/acl/index.ts";
import type { ObjectSummary, PagedControlResult } from "../../../model/workload/index.ts";
import type { AuthorizationContext } from "../../access/authorization.ts";
import { canAccessKubernetesResources } from "./resources.ts";

type Summaries = readonly ObjectSummary[];

/** Hides the objects outside a token's Kubernetes namespaces, unless it has the `operator` rule. */
export function filterObjectSummaries(
  { authorizer }: AuthorizationContext,
  result: PagedControlResult<Summaries>,
): PagedControlResult<Summaries> {
  if ("error" in result) return result;
  const filterPage = (rows: Summaries): Summaries => rows.filter((row) => canRead(authorizer, row));
  const { value, more } = result;
  return { value: filterPage(value), ...(more && { more: mapPages(more, filterPage) }) };
}

function canRead(authorizer: Authorizer, row: ObjectSummary): boolean {
  const isOperator = authorizer.allowsGlobal("operator", "read");
  if (row.Type === "kinds") {
    // The number of namespaces includes those of other tenants.
    if (row.Name === "Namespace") return isOperator;
    const target = { kind: row.Name, namespace: row.Namespace, name: "" };
    return canAccessKubernetesResources(authorizer, target, "read");
  }
  if (isOperator) return true;
  // Check the front end, because a Compose project can have the name of a namespace.
  const { FrontEnd, Namespace } = row.Owner;
  if (FrontEnd !== "kubernetes" || Namespace === "") return false;
  const access = row.Type === "secrets" ? "write" : "read";
  return authorizer.allows("kubernetes_namespace", Namespace, access);
}
