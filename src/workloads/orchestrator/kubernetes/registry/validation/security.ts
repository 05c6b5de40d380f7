// Validation rejects any security setting that Kvorum cannot enforce, so that no such setting is
// silently ignored.

import { deepEqual } from "../../../../../lib/util/deep-equal.ts";
import { getNestedField } from "../../../../../lib/util/objects.ts";
import type {
  CommonSecurityContext,
  PodSpec,
  SecurityContext,
  TemplateMeta,
} from "../../../../../model/kubernetes/index.ts";
import type { FieldErrorCollector } from "./checker.ts";
import { validateSysctlName } from "./names.ts";

const UNENFORCEABLE = "Kvorum cannot enforce this setting";
const MAX_ID = 2_147_483_647;
const APPARMOR_ANNOTATION = "container.apparmor.security.beta.kubernetes.io/";

export function validatePodSecurity(spec: PodSpec, check: FieldErrorCollector): void {
  if (spec.hostUsers === false) check.at("hostUsers").forbidden(UNENFORCEABLE);
  if (spec.runtimeClassName !== undefined) check.at("runtimeClassName").forbidden(UNENFORCEABLE);
  if (spec.hostPID && spec.shareProcessNamespace)
    check.at("shareProcessNamespace").invalid(true, "cannot be enabled together with hostPID");
  const context = spec.securityContext ?? {};
  const field = check.at("securityContext");
  validateCommonSecurity(context, field);
  field.at("fsGroup").between(context.fsGroup, 0, MAX_ID);
  field.each("supplementalGroups", context.supplementalGroups, (id, item) =>
    item.between(id, 0, MAX_ID),
  );
  const sysctls = new Set();
  field.each("sysctls", context.sysctls, ({ name }, item) => {
    item.at("name").requiredText(name, validateSysctlName);
    item.at("name").unique(name, sysctls);
  });
  if (context.supplementalGroupsPolicy === "Strict")
    field.at("supplementalGroupsPolicy").forbidden(UNENFORCEABLE);
}

export function validateContainerSecurity(
  context: SecurityContext | undefined,
  check: FieldErrorCollector,
): void {
  if (context === undefined) return;
  validateCommonSecurity(context, check);
  if (context.procMount === "Unmasked") check.at("procMount").forbidden(UNENFORCEABLE);
  if (context.privileged && context.allowPrivilegeEscalation === false)
    check.invalid(
      context,
      "cannot set `allowPrivilegeEscalation` to false and `privileged` to true",
    );
}

/** Rejects legacy AppArmor annotations unless they specify `runtime/default`. */
export function validateSecurityAnnotations(
  metadata: TemplateMeta | undefined,
  check: FieldErrorCollector,
): void {
  for (const [key, profile] of Object.entries(metadata?.annotations ?? {})) {
    if (key.startsWith(APPARMOR_ANNOTATION) && profile !== "runtime/default")
      check.at("annotations").item(key).forbidden("use securityContext.appArmorProfile instead");
  }
}

function validateCommonSecurity(context: CommonSecurityContext, check: FieldErrorCollector): void {
  check.at("runAsUser").between(context.runAsUser, 0, MAX_ID);
  check.at("runAsGroup").between(context.runAsGroup, 0, MAX_ID);
  for (const name of ["seccompProfile", "appArmorProfile"] as const)
    if (context[name]?.type === "Localhost") check.at(`${name}.type`).forbidden(UNENFORCEABLE);
  // The lowest level without categories asks for less than the engine's default label gives.
  if (!deepEqual({ level: "s0", ...context.seLinuxOptions }, { level: "s0" }))
    check.at("seLinuxOptions").forbidden(UNENFORCEABLE);
  if (getNestedField(context, "windowsOptions.hostProcess") === true)
    check.at("windowsOptions.hostProcess").forbidden(UNENFORCEABLE);
}
