import type { ApplicationKind } from "../../../model/workload/index.ts";
import { buildHref } from "../../router.ts";
import { t } from "../../text.ts";

interface ApplicationIdentity {
  readonly kind: ApplicationKind;
  readonly name: string;
  /** The Kubernetes namespace, or empty for a Compose project or a stack. */
  readonly namespace: string;
}

/** Splits an ID that the agent has sent. */
export function parseApplicationId(id: string): ApplicationIdentity {
  const [kind, ...rest] = id.split("/") as [ApplicationKind, ...string[]];
  const namespace = kind === "helm" || kind === "namespace" ? (rest[0] ?? "") : "";
  return { kind, name: rest.slice(kind === "helm" ? 1 : 0).join("/"), namespace };
}

export function describeApplicationKind(id: string): string {
  const { kind, namespace } = parseApplicationId(id);
  return t(`application-${kind}`, { namespace });
}

export const buildApplicationHref = (id: string): string =>
  buildHref("applications", ...id.split("/"), "summary");

/** Builds the API path. An ID comes from labels, so its slashes must not lead to another route. */
export const buildApplicationPath = (id: string): string =>
  `v1/workload/application/${encodeURIComponent(id)}`;
