import { forEachRow, type UiListHandler } from "../../../../api/consul/lists/row.ts";
import {
  parseReadOptions,
  readFromBackend,
  readListFromBackend,
} from "../../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../../api/consul/request.ts";
import { selectListRows } from "../../../../api/consul/responses/list-response.ts";
import type { RouteContext } from "../../../../api/consul/route.ts";
import { BadRequestError, ignoreOperationalError } from "../../../../lib/util/errors.ts";
import type { ResourceRow, ResourceTarget } from "../../../../model/index.ts";
import {
  asDefinition,
  getDefinitionName,
  getResourceInfo,
  isCustomKind,
  isResourceKind,
} from "../../../../model/kubernetes/index.ts";
import type { KindSummary } from "../../../../model/workload/index.ts";
import { readSummaries, readWorkloadsActive } from "./objects.ts";

/** Validates a kind. Ignores the namespace if the kind is cluster-scoped. */
export function parseResourceTarget(kind: string, namespace: string, name = ""): ResourceTarget {
  if (!isResourceKind(kind) && !isCustomKind(kind))
    throw new BadRequestError(`Unknown kind "${kind}": expected one such as Pod, or PLURAL.GROUP`);
  return { kind, namespace: getResourceInfo(kind).namespaced ? namespace : "", name };
}

export async function findResource(
  call: HttpApiRequest,
  context: RouteContext,
  target: ResourceTarget,
): Promise<ResourceRow | undefined> {
  const options = { ...parseReadOptions(call, context), minIndex: 0 };
  const { value } = await readFromBackend(call, context, "Kubernetes.List", { target, options });
  return value.rows[0];
}

/** Counts the readable objects of one kind or of all, in one namespace or in all. */
export async function countKinds(
  call: HttpApiRequest,
  context: RouteContext,
  { kind, namespace }: { readonly kind: string; readonly namespace: string },
): Promise<readonly KindSummary[]> {
  const totals = new Map<string, KindSummary>();
  const rows = await readSummaries(call, context, { type: "kinds", name: kind });
  await forEachRow(context, rows, (row) => {
    if (row.Type !== "kinds" || (namespace !== "" && row.Namespace !== namespace)) return;
    const Count = row.Count + (totals.get(row.Name)?.Count ?? 0);
    totals.set(row.Name, { ...row, Namespace: namespace, Count });
  });
  return [...totals.values()];
}

/** Lists the Kubernetes kinds that have objects. */
export const listKindRows: UiListHandler = async (call, context, add) => {
  const { value: isActive, meta } = await readWorkloadsActive(call, context);
  if (!isActive) return meta;
  const scope = { kind: "", namespace: call.query.get("namespace") };
  for (const row of await countKinds(call, context, scope))
    add({ order: row.Title, status: "none", search: () => row.Title, toJson: () => ({ ...row }) });
  return meta;
};

/** Lists the Kubernetes objects of one kind, with the columns of `kubectl get`. */
export const listResourceRows: UiListHandler = async (call, context, add) => {
  const target = parseResourceTarget(call.query.get("kind"), call.query.get("namespace"));
  const { value: isActive, meta } = await readWorkloadsActive(call, context);
  if (!isActive) return meta;
  const { listObjectFacts } = await import("../../kubernetes/index.ts");
  // A namespace's token may not read definitions, so its custom objects have no columns.
  const stored = isCustomKind(target.kind)
    ? await findResource(call, context, {
        kind: "CustomResourceDefinition",
        namespace: "",
        name: getDefinitionName(target.kind),
      }).catch(ignoreOperationalError)
    : undefined;
  const definition = asDefinition(stored?.object);
  const now = context.platform.clock.wall();
  const options = { ...parseReadOptions(call, context), minIndex: 0 };
  const pages = await readListFromBackend(call, context, "Kubernetes.List", { target, options });
  const resources = selectListRows(pages, ({ rows }) => rows);
  await forEachRow(context, resources, ({ id, object, createdAt }) => {
    const { name, namespace = "" } = object.metadata;
    add({
      order: id,
      section: 0,
      status: "none",
      search: () => `${namespace}/${name}`,
      toJson: () => ({
        Kind: target.kind,
        Namespace: namespace,
        Name: name,
        CreatedAt: createdAt,
        Facts: listObjectFacts(object, definition, now),
      }),
    });
  });
  return meta;
};
