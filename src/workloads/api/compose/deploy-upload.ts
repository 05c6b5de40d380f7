// Plans and deploys an uploaded project. The result equals that of `compose up --pull missing`.
import { createHash } from "node:crypto";
import {
  type AppliedObject,
  type ApplyRequest,
  ControlError,
  getRevisionHealth,
  type NamespaceContents,
} from "../../../model/workload/index.ts";
import { createComposeError, type Diagnostic } from "./diagnostics.ts";
import { findDeployedImage, followReplacements } from "./lifecycle.ts";
import {
  getDeploymentBasis,
  isProjectObject,
  planCleanup,
  planComposeUp,
  type ResolvedImage,
  toLocatedComposeError,
} from "./plan.ts";
import type { TranslatedProject } from "./translate/project.ts";

/** More ports than this cannot fit in a service's 256 KiB, because each takes over 54 bytes. */
const MAX_DEPLOYED_PORTS = 5_000;

/** A client for the cluster that acts with the caller's ACL token. */
export interface ClusterClient {
  readNamespace(name: string): Promise<NamespaceContents>;
  countNodes(): Promise<number>;
  /** Rejects with `ControlError` if the leader refuses the request. */
  apply(request: ApplyRequest, basis?: string): Promise<readonly AppliedObject[]>;
}

export interface ComposeDeploymentPlan {
  /**
   * A hash of the planned changes. A deployment can pass this ID to ensure that the plan has not
   * changed since it was reviewed.
   */
  readonly id: string;
  readonly request: ApplyRequest;
  /** Pass this with the request. See `getDeploymentBasis`. */
  readonly basis: string | undefined;
  readonly objects: readonly AppliedObject[];
  readonly warnings: readonly Diagnostic[];
}

/**
 * Plans a deployment with a dry run on the leader. Rejects with `ComposeError` if it is refused.
 */
export async function planComposeDeployment(
  cluster: ClusterClient,
  workload: TranslatedProject,
  removesOrphans: boolean,
): Promise<ComposeDeploymentPlan> {
  // Reject the service here, because decoding it would block the leader's event loop before its
  // size check runs.
  for (const { spec, at } of workload.services)
    if ((spec.EndpointSpec?.Ports?.length ?? 0) > MAX_DEPLOYED_PORTS)
      throw createComposeError(
        at,
        "the ports exceed the size limit of a service; publish fewer, or use network_mode: host",
      );
  const { name } = workload.project;
  const contents = await cluster.readNamespace(name);
  const current = {
    ...contents,
    services: contents.services.filter((row) => isProjectObject(name, row)),
  };
  const up = planComposeUp(workload, {
    current,
    images: listDeployedImages(workload, current),
    nodeCount: await cluster.countNodes(),
    removesOrphans,
  });
  const dryRun = (request: ApplyRequest): Promise<readonly AppliedObject[]> =>
    applyWorkload(cluster, workload, { ...request, dryRun: true });
  const planned = await followReplacements(workload, up.request, { current, dryRun });
  const changes = await dryRun(planned);
  const unused = listUnusedObjects(name, contents, changes);
  const request = { ...planned, remove: [...(planned.remove ?? []), ...unused] };
  const objects = unused.length === 0 ? changes : await dryRun(request);
  return {
    id: hashPlan(objects),
    request,
    basis: getDeploymentBasis(workload, contents),
    objects,
    warnings: [...workload.warnings, ...up.warnings],
  };
}

/**
 * Applies a request to the cluster. If the leader rejects an object, rejects with a `ComposeError`
 * that points to the line defining that object.
 */
export async function applyWorkload(
  cluster: ClusterClient,
  workload: TranslatedProject,
  request: ApplyRequest,
  basis?: string,
): Promise<readonly AppliedObject[]> {
  try {
    return await cluster.apply(request, basis);
  } catch (error) {
    const isAboutObject = error instanceof ControlError && error.failure.object !== undefined;
    throw isAboutObject ? toLocatedComposeError(workload, error.failure) : error;
  }
}

/**
 * Returns the currently deployed image of each service whose image tag is unchanged. Reusing that
 * image keeps the service pinned to the same digest.
 */
function listDeployedImages(
  workload: TranslatedProject,
  current: NamespaceContents,
): ReadonlyMap<string, ResolvedImage> {
  return new Map(
    workload.services.flatMap(({ key, spec }) => {
      const reference = findDeployedImage(spec, current);
      return reference !== undefined ? [[key, { reference }]] : [];
    }),
  );
}

/** Lists the secrets, configs and networks that no service will need after the changes. */
function listUnusedObjects(
  name: string,
  current: NamespaceContents,
  changes: readonly AppliedObject[],
): NonNullable<ApplyRequest["remove"]> {
  const actions = new Map(changes.map(({ kind, name, action }) => [`${kind} ${name}`, action]));
  const services = current.services.flatMap((row) => {
    const action = actions.get(`service ${row.spec.Name}`);
    if (action === "remove" || action === "replace") return [];
    if (action !== "update") return [row];
    // After an update, the service can be rolled back to its current spec. Retain the secrets,
    // configs and networks that this spec references. If it is healthy, no older one is needed.
    const isHealthy =
      getRevisionHealth(row)?.state === "healthy" && row.updateStatus?.state === "completed";
    return [{ ...row, previousSpec: row.spec, versions: isHealthy ? [] : row.versions }];
  });
  const { remove = [] } = planCleanup(name, { ...current, services });
  return remove.filter(({ kind, name }) => !actions.has(`${kind} ${name}`));
}

function hashPlan(objects: readonly AppliedObject[]): string {
  const changes = objects.map(({ kind, name, action, changes }) => [kind, name, action, changes]);
  return createHash("sha256").update(JSON.stringify(changes)).digest("hex").slice(0, 16);
}
