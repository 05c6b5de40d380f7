import type { RpcBackend } from "../backend.ts";
import type { WriteOptions } from "../options.ts";
import type { ServiceDetails, ServiceReplicaCount } from "./queries.ts";

/** Describes a service, or returns `undefined` if `target` does not identify one. */
export async function findServiceDetails(
  backend: RpcBackend,
  target: string,
  options: WriteOptions,
): Promise<ServiceDetails | undefined> {
  const result = await backend.call("Service.Describe", { target, options });
  return "value" in result ? result.value : undefined;
}

/** Counts the running and desired tasks of every service. */
export async function countServiceReplicas(
  backend: RpcBackend,
  options: WriteOptions,
): Promise<readonly ServiceReplicaCount[]> {
  const result = await backend.call("Service.CountReplicas", { options });
  return "value" in result ? result.value : [];
}
