import {
  parseReadOptions,
  parseWriteOptions,
  readFromBackend,
  WRITE_PARAMETERS,
} from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import { emptyResponse } from "../../../api/consul/responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../../../api/consul/route.ts";
import { formatFixedWidthNanoTime } from "../../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import type { ResourceTarget } from "../../../model/index.ts";
import type {
  ControllerRevision,
  DaemonSet,
  Deployment,
  PodTemplateSpec,
  ReplicaSet,
  StatefulSet,
} from "../../../model/kubernetes/index.ts";

type Workload = Deployment | StatefulSet | DaemonSet;
type ListObjects = <T>(target: ResourceTarget) => Promise<readonly (readonly [T, index: number])[]>;

const KINDS = ["Deployment", "StatefulSet", "DaemonSet"] as const;
/** A controller may write the status between the read and the write, which is then repeated. */
const MAX_ATTEMPTS = 5;

/** Does what `kubectl scale`, `rollout restart` and `rollout undo` do, for the web UI. */
export const kubernetesRolloutRoute: Route = {
  method: "POST",
  path: "/v1/kubernetes/rollout/*action",
  description: "Scale, restart or roll back a Deployment, StatefulSet or DaemonSet",
  parameters: [
    pathParam("action", "`KIND/NAMESPACE/NAME/` followed by `scale`, `restart` or `undo`"),
    queryParam("replicas", "integer", "For `scale`, the number of replicas"),
    ...WRITE_PARAMETERS,
  ],
  responses: {
    200: "The change is stored",
    400: "The change is invalid, or there is no earlier revision",
    404: "The object does not exist",
  },
  async handle(call, context) {
    const [kindName, namespace = "", name = "", action = ""] = call.name.split("/");
    const kind = KINDS.find((each) => each === kindName);
    if (kind === undefined || namespace === "" || name === "")
      throw new BadRequestError(
        `Expected KIND/NAMESPACE/NAME/ACTION, where KIND is one of ${KINDS.join(", ")}`,
      );
    const target = { kind, namespace, name };
    const list = createLister(call, context);
    for (let attempt = 1; ; attempt++) {
      const [[workload, seen] = []] = await list<Workload>(target);
      if (workload === undefined || seen === undefined)
        throw new KvorumError("not-found", `${kind} ${namespace}/${name} does not exist`);
      const now = context.platform.clock.wall();
      const fields = await planAction(workload, {
        action,
        replicas: call.query.get("replicas"),
        now,
        list,
      });
      const result = await context.backend.call("Kubernetes.Write", {
        target,
        object: { ...workload, spec: { ...workload.spec, ...fields } },
        seen,
        status: false,
        dryRun: false,
        options: parseWriteOptions(call, context),
      });
      if (result.kind !== "failed") return emptyResponse(200);
      if (result.failure.reason !== "Conflict" || attempt === MAX_ATTEMPTS)
        throw new BadRequestError(result.failure.message);
    }
  },
};

function createLister(call: HttpApiRequest, context: RouteContext): ListObjects {
  const options = parseReadOptions(call, context);
  return async <T>(target: ResourceTarget) => {
    const { value } = await readFromBackend(call, context, "Kubernetes.List", { target, options });
    return value.rows.map(({ object, modifyIndex }) => [object as T, modifyIndex] as const);
  };
}

interface ActionRequest {
  readonly action: string;
  readonly replicas: string;
  readonly now: number;
  readonly list: ListObjects;
}

/** Returns the fields of the workload's spec that an action replaces. */
async function planAction(
  workload: Workload,
  { action, replicas, now, list }: ActionRequest,
): Promise<{ readonly replicas: number } | { readonly template: PodTemplateSpec }> {
  if (action === "scale") {
    if (workload.kind === "DaemonSet") throw new BadRequestError("A DaemonSet cannot be scaled");
    if (/^\d{1,9}$/.test(replicas)) return { replicas: Number(replicas) };
    throw new BadRequestError(
      `Invalid "replicas": expected a non-negative integer, got "${replicas}"`,
    );
  }
  if (action !== "restart" && action !== "undo")
    throw new BadRequestError(`Unknown action "${action}": expected scale, restart or undo`);
  if (workload.kind === "Deployment" && workload.spec.paused === true)
    throw new BadRequestError("The Deployment is paused: run kubectl rollout resume first");
  if (action === "undo") {
    const revisions = await listRevisions(workload, list);
    const [, previous] = revisions.sort((a, b) => b.number - a.number);
    if (previous === undefined)
      throw new BadRequestError(
        `${workload.kind} ${workload.metadata.name} has no earlier revision`,
      );
    return { template: previous.template };
  }
  const { template } = workload.spec;
  const restartedAt = { "kubectl.kubernetes.io/restartedAt": formatFixedWidthNanoTime(now) };
  const annotations = { ...template.metadata?.annotations, ...restartedAt };
  return { template: { ...template, metadata: { ...template.metadata, annotations } } };
}

interface Revision {
  readonly number: number;
  readonly template: PodTemplateSpec;
}

/** Lists the pod templates that a workload has had, including the current one. */
async function listRevisions({ kind, metadata }: Workload, list: ListObjects): Promise<Revision[]> {
  const listOwned = async <T extends ReplicaSet | ControllerRevision>(ownedKind: T["kind"]) => {
    const rows = await list<T>({ kind: ownedKind, namespace: metadata.namespace ?? "", name: "" });
    return rows
      .map(([object]) => object)
      .filter((object) => object.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid));
  };
  if (kind === "Deployment")
    return (await listOwned<ReplicaSet>("ReplicaSet")).map(
      ({ metadata: set, spec: { template } }) => {
        const { "pod-template-hash": _hash, ...labels } = template.metadata?.labels ?? {};
        return {
          number: Number(set.annotations?.["deployment.kubernetes.io/revision"] ?? 0),
          template: { ...template, metadata: { ...template.metadata, labels } },
        };
      },
    );
  return (await listOwned<ControllerRevision>("ControllerRevision")).map(({ revision, data }) => {
    // The data is a patch that replaces the template. The leader validates the result.
    const patch = data as
      | { spec?: { template?: PodTemplateSpec & { $patch?: string } } }
      | undefined;
    const { $patch: _directive, ...template } = patch?.spec?.template ?? {};
    return { number: revision, template: template as PodTemplateSpec };
  });
}
