// Calls query methods for front ends other than Docker's. If a server is too old to have a method,
// these functions read the same data from its Engine API routes.
import { KvorumError } from "../../lib/util/errors.ts";
import type { RpcBackend } from "../backend.ts";
import type { WriteOptions } from "../options.ts";
import { ControlError } from "./control.ts";
import type { EngineService } from "./engine-json.ts";
import type { ServiceDetails, ServiceReplicaCount } from "./queries.ts";

/**
 * Reports whether a server lacks the control or query method that was called. These methods report
 * a missing object in their result instead, which the caller may have thrown as `ControlError`.
 */
export function isUnknownMethodError(error: unknown): boolean {
  return (
    error instanceof KvorumError && !(error instanceof ControlError) && error.code === "not-found"
  );
}

/** Describes a service, or returns `undefined` if `target` does not identify one. */
export async function findServiceDetails(
  backend: RpcBackend,
  target: string,
  options: WriteOptions,
): Promise<ServiceDetails | undefined> {
  try {
    const result = await backend.call("Service.Describe", { target, options });
    return "value" in result ? result.value : undefined;
  } catch (error) {
    if (!isUnknownMethodError(error)) throw error;
    return readFromOlderServer(backend, `/services/${encodeURIComponent(target)}/details`, options);
  }
}

/** Counts the running and desired tasks of every service. */
export async function countServiceReplicas(
  backend: RpcBackend,
  options: WriteOptions,
): Promise<readonly ServiceReplicaCount[]> {
  try {
    const result = await backend.call("Service.CountReplicas", { options });
    return "value" in result ? result.value : [];
  } catch (error) {
    if (!isUnknownMethodError(error)) throw error;
    const target = "/services?status=true&brief=1";
    const services = await readFromOlderServer<readonly EngineService[]>(backend, target, options);
    return (services ?? []).map(({ Spec, JobStatus, ServiceStatus }) => ({
      name: Spec.Name,
      running: ServiceStatus?.RunningTasks ?? 0,
      desired: JobStatus === undefined ? (ServiceStatus?.DesiredTasks ?? 0) : null,
    }));
  }
}

async function readFromOlderServer<T>(
  backend: RpcBackend,
  target: string,
  options: WriteOptions,
): Promise<T | undefined> {
  const [path = "", query = ""] = target.split("?");
  const request = {
    method: "GET",
    path,
    query,
    version: "1.41",
    body: undefined,
    node: "",
    registryAuth: "",
  };
  const { status, body } = await backend.call("Swarm.Request", { request, options });
  return status === 200 ? (body as T) : undefined;
}
