import type { Container, PodSpec, SecurityContext } from "../../../model/kubernetes/index.ts";
import type { ContainerSpec, Privileges } from "../../../model/workload/index.ts";

/** Translates a container's security context, with the pod's settings as defaults. */
export function translateSecurityContext(
  { securityContext: pod = {} }: PodSpec,
  container: Container,
): ContainerSpec {
  const context: SecurityContext = { ...pod, ...container.securityContext };
  const { runAsUser, runAsGroup, capabilities } = context;
  const groups = pod.supplementalGroups ?? [];
  // The form `:GROUP` keeps the image's user.
  const user = `${runAsUser ?? ""}${runAsGroup === undefined ? "" : `:${runAsGroup}`}`;
  const privileges = translatePrivileges(context);
  return {
    ...(user !== "" && { User: user }),
    ...(groups.length > 0 && { Groups: groups.map(String) }),
    ...(context.runAsNonRoot === true && { RunAsNonRoot: true }),
    ...(context.privileged === true && { Privileged: true }),
    ...(context.readOnlyRootFilesystem === true && { ReadOnly: true }),
    ...(capabilities?.add && { CapabilityAdd: capabilities.add.map(normalizeCapability) }),
    ...(capabilities?.drop && { CapabilityDrop: capabilities.drop.map(normalizeCapability) }),
    ...(Object.keys(privileges).length > 0 && { Privileges: privileges }),
    ...(pod.sysctls && {
      Sysctls: Object.fromEntries(pod.sysctls.map(({ name, value }) => [name, value])),
    }),
  };
}

/** `RuntimeDefault` needs no translation, because the engine applies its default profiles. */
function translatePrivileges({
  allowPrivilegeEscalation,
  seccompProfile,
  appArmorProfile,
}: SecurityContext): Privileges {
  return {
    ...(allowPrivilegeEscalation === false && { NoNewPrivileges: true }),
    ...(seccompProfile?.type === "Unconfined" && { Seccomp: { Mode: "unconfined" } }),
    ...(appArmorProfile?.type === "Unconfined" && { AppArmor: { Mode: "disabled" } }),
  };
}

function normalizeCapability(name: string): string {
  const upper = name.toUpperCase();
  return upper === "ALL" || upper.startsWith("CAP_") ? upper : `CAP_${upper}`;
}
