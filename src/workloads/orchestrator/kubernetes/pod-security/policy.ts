// The Pod Security policy that the labels of a namespace select.
import type { KubeObject } from "../../../../model/kubernetes/index.ts";

export const LABEL_PREFIX = "pod-security.kubernetes.io/";
/** Marks a namespace whose `enforce` label a tenant has added, so that tenants may delete it. */
export const SELF_IMPOSED_ANNOTATION = "kvorum.io/pod-security-self-imposed";
/** Ordered from the most permissive level to the strictest. */
export const LEVELS = ["privileged", "baseline", "restricted"] as const;
export const VERSION_PATTERN = /^(?:latest|v1\.(0|[1-9]\d*))$/;

export interface PodSecurityPolicy {
  readonly level: Exclude<(typeof LEVELS)[number], "privileged">;
  /** The minor version of Kubernetes whose standard applies, or infinity for `latest`. */
  readonly minor: number;
}

/**
 * Returns the policy of a mode, or `undefined` if it allows every pod. As in Kubernetes, an invalid
 * level means `restricted` for `enforce` and is otherwise ignored. An invalid version is `latest`.
 */
export function readPolicy(
  namespace: KubeObject | undefined,
  mode: "enforce" | "warn" | "audit",
): PodSecurityPolicy | undefined {
  const labels = namespace?.metadata.labels ?? {};
  const label = labels[LABEL_PREFIX + mode] ?? "privileged";
  const fallback = mode === "enforce" ? "restricted" : "privileged";
  const level = LEVELS.find((known) => known === label) ?? fallback;
  if (level === "privileged") return undefined;
  const minor = VERSION_PATTERN.exec(labels[`${LABEL_PREFIX}${mode}-version`] ?? "")?.[1];
  return { level, minor: Number(minor ?? Number.POSITIVE_INFINITY) };
}

/** Reports whether an object is a namespace whose enforced policy was not set by a tenant. */
export function hasOperatorPolicy(object: KubeObject | undefined): boolean {
  return (
    object?.kind === "Namespace" &&
    readPolicy(object, "enforce") !== undefined &&
    object.metadata.annotations?.[SELF_IMPOSED_ANNOTATION] === undefined
  );
}

/**
 * Reports whether an edit of a namespace may admit pods that were refused before. Any change of
 * version counts, because later versions both add controls and allow more sysctls.
 */
export function relaxesPolicy(namespace: KubeObject, before: KubeObject | undefined): boolean {
  const previous = readPolicy(before, "enforce");
  if (previous === undefined) return false;
  const next = readPolicy(namespace, "enforce");
  if (next === undefined || next.minor !== previous.minor) return true;
  return LEVELS.indexOf(next.level) < LEVELS.indexOf(previous.level);
}

/** Formats a policy as Kubernetes does, for example `baseline:v1.30`. */
export function formatPolicy({ level, minor }: PodSecurityPolicy): string {
  return `${level}:${Number.isFinite(minor) ? `v1.${minor}` : "latest"}`;
}
