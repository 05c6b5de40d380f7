import { readFileSync } from "node:fs";
import {
  type BuiltInKind,
  getApiVersion,
  KIND_NAMES,
  RESOURCE_KINDS,
} from "../../../../src/model/kubernetes/index.ts";
import { getSchemaForKind, type ValueType } from "../../../../src/model/kubernetes/schema/index.ts";

/**
 * The fields through which a namespace's token can influence something outside the namespace.
 *
 * - `privileged`: needs the `host` or `operator` rule
 * - `capped`: grants access to a service account, which never gets more than its own tenants
 * - `owned`: names something of which the first or the permitted user has exclusive use
 * - `shared`: uses a resource of the cluster without a limit for each namespace
 * - `refused`: no token may set it, or set it to a value that has an effect outside
 * - `inert`: is stored without effect
 */
export const OUTWARD_FIELDS = {
  privileged: `
    Container.image ContainerPort.hostIP ContainerPort.hostPort Capabilities.add
    SecurityContext.privileged AppArmorProfile.type SeccompProfile.type PodSecurityContext.sysctls
    PodSpec.hostIPC PodSpec.hostNetwork PodSpec.hostPID Volume.hostPath Volume.nfs
    VolumeMount.mountPropagation ServicePort.port ObjectMeta.annotations ObjectMeta.labels
    Endpoints.subsets EndpointSlice.endpoints EndpointSlice.ports`,
  capped: "Role.rules RoleBinding.roleRef RoleBinding.subjects",
  owned: `
    ObjectMeta.name ServicePort.nodePort ServiceSpec.clusterIP ServiceSpec.clusterIPs
    IngressRule.host IngressSpec.defaultBackend IngressTLS.hosts PersistentVolumeClaimSpec.volumeName`,
  shared: `
    Container.imagePullPolicy Container.resources PodSpec.nodeName Volume.emptyDir
    PersistentVolumeClaimSpec.resources PersistentVolumeClaimSpec.selector
    PersistentVolumeClaimSpec.storageClassName DeploymentSpec.replicas ReplicaSetSpec.replicas
    ReplicationControllerSpec.replicas StatefulSetSpec.replicas JobSpec.parallelism
    HorizontalPodAutoscalerSpec.maxReplicas PodDisruptionBudgetSpec.maxUnavailable
    PodDisruptionBudgetSpec.minAvailable IngressSpec.ingressClassName ServiceSpec.externalName`,
  refused: `
    PodSpec.ephemeralContainers PodSpec.hostUsers PodSpec.runtimeClassName SecurityContext.procMount
    SecurityContext.seLinuxOptions SecurityContext.windowsOptions PodSecurityContext.seLinuxOptions
    PodSecurityContext.windowsOptions AppArmorProfile.localhostProfile SeccompProfile.localhostProfile
    IngressBackend.resource Volume.awsElasticBlockStore Volume.azureDisk Volume.azureFile
    Volume.cephfs Volume.cinder Volume.csi Volume.ephemeral Volume.fc Volume.flexVolume
    Volume.flocker Volume.gcePersistentDisk Volume.gitRepo Volume.glusterfs Volume.image Volume.iscsi
    Volume.photonPersistentDisk Volume.portworxVolume Volume.quobyte Volume.rbd Volume.scaleIO
    Volume.storageos Volume.vsphereVolume`,
  inert: `
    ServiceSpec.externalIPs ServiceSpec.healthCheckNodePort ServiceSpec.loadBalancerIP
    HTTPGetAction.host TCPSocketAction.host PodSpec.priority PodSpec.priorityClassName
    PodSpec.preemptionPolicy PodSpec.resourceClaims PodSpec.hostnameOverride Container.volumeDevices
    PodAffinityTerm.namespaces PodAffinityTerm.namespaceSelector PersistentVolumeClaimSpec.dataSource
    PersistentVolumeClaimSpec.dataSourceRef`,
};

/** The kinds that a namespace's token can write. */
export const TENANT_KINDS: readonly BuiltInKind[] = KIND_NAMES.filter(
  (kind) => kind === "Namespace" || RESOURCE_KINDS[kind].namespaced,
);

/** Returns the fields that were reviewed and affect only their own namespace, as `Type.field`. */
export function readLocalFields(): readonly string[] {
  const lines = readFileSync(new URL("tenant-local-fields.txt", import.meta.url), "utf8");
  return lines.split("\n").flatMap((line) => {
    const [type, ...fields] = line.split(" ");
    return line.startsWith("#") ? [] : fields.map((field) => `${type}.${field}`);
  });
}

/** Lists the fields of `TENANT_KINDS`, but nothing inside a status or a field in `leaves`. */
export function listTenantFields(leaves: ReadonlySet<string>): readonly string[] {
  const found = new Set<string>();
  const visit = (type: ValueType): void => {
    if ("item" in type) visit(type.item);
    if (type.kind !== "struct") return;
    for (const [name, field] of type.fields) {
      const path = `${type.name}.${name}`;
      if (found.has(path)) continue;
      found.add(path);
      if (name !== "status" && !leaves.has(path)) visit(field.type);
    }
  };
  for (const kind of TENANT_KINDS) visit(getSchemaForKind(getApiVersion(kind), kind));
  return [...found];
}
