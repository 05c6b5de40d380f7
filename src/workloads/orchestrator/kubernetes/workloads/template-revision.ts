// The overview imports this module on sites without Kubernetes, so it must not import controllers.
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import type { PodTemplateSpec } from "../../../../model/kubernetes/index.ts";
import type { TaskSpec } from "../../../../model/workload/index.ts";
import { hashValue } from "../objects.ts";

/** The container label that records which pod template a task was translated from. */
export const REVISION_LABEL = "io.kvorum.revision";

/** Returns the digest that identifies a pod template. */
export const getTemplateRevision = memoizeByObject((template: PodTemplateSpec): string =>
  hashValue(template),
);

export function getTaskRevision({ ContainerSpec: container }: TaskSpec): string | undefined {
  return container?.Labels?.[REVISION_LABEL];
}
