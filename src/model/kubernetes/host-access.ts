import { isPrivilegedCapability } from "../../lib/util/capabilities.ts";
import { isProcessImage } from "../../lib/util/image-reference.ts";
import type { AnyKubeObject } from "./kinds.ts";
import { type CommonSecurityContext, listContainers, type PodSpec } from "./pod.ts";

/** Returns the pod spec in a pod or a workload, with its field path. */
export function findPodSpec(
  object: AnyKubeObject,
): { readonly spec: PodSpec; readonly path: string } | undefined {
  switch (object.kind) {
    case "Pod":
      return { spec: object.spec, path: "spec" };
    case "CronJob":
      return {
        spec: object.spec.jobTemplate.spec.template.spec,
        path: "spec.jobTemplate.spec.template.spec",
      };
    case "DaemonSet":
    case "Deployment":
    case "Job":
    case "ReplicaSet":
    case "ReplicationController":
    case "StatefulSet":
      return { spec: object.spec.template.spec, path: "spec.template.spec" };
    default:
      return undefined;
  }
}

/**
 * Returns the name of a setting that gives the pod access to its host, or `undefined` if the pod
 * uses no such setting.
 */
export function findHostAccessSetting(spec: PodSpec): string | undefined {
  const contexts = listContainers(spec).map(({ securityContext }) => securityContext ?? {});
  const settings = {
    "image: process": listContainers(spec).some(({ image }) => isProcessImage(image)),
    hostNetwork: spec.hostNetwork,
    hostPID: spec.hostPID,
    hostIPC: spec.hostIPC,
    hostPath: spec.volumes?.some(({ hostPath }) => hostPath !== undefined),
    // The node mounts an export from its own address, which the server trusts with any user ID.
    nfs: spec.volumes?.some(({ nfs }) => nfs !== undefined),
    sysctls: (spec.securityContext?.sysctls?.length ?? 0) > 0,
    privileged: contexts.some(({ privileged }) => privileged),
    "capabilities.add": contexts.some(({ capabilities }) =>
      capabilities?.add?.some(isPrivilegedCapability),
    ),
    Unconfined: [spec.securityContext ?? {}, ...contexts].some(isUnconfined),
  };
  return Object.entries(settings).find(([, isSet]) => isSet)?.[0];
}

function isUnconfined({ seccompProfile, appArmorProfile }: CommonSecurityContext): boolean {
  return seccompProfile?.type === "Unconfined" || appArmorProfile?.type === "Unconfined";
}
