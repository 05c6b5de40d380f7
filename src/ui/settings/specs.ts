// Changes the parts of a service spec that the UI has controls for. It does not use the DOM.
import type { ContainerSpec, ServiceSpec } from "../../model/workload/index.ts";

/** Holds the image as a Compose or stack file names it, without a digest. */
const STACK_IMAGE_LABEL = "com.docker.stack.image";
/** Matches an image that nodes copy from each other. */
const DELIVERED_IMAGE = /^kvorum\.invalid\//;

export function changeContainer(spec: ServiceSpec, fields: ContainerSpec): ServiceSpec {
  const ContainerSpec = { ...spec.TaskTemplate.ContainerSpec, ...fields };
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } };
}

/**
 * Updates the image label if an edit has changed the image. A deployment keeps the running image
 * while that label matches its file, so a stale label would hide the difference.
 */
export function syncImageLabel(before: ServiceSpec, after: ServiceSpec): ServiceSpec {
  // An edited spec has not been validated yet, so any field may be missing.
  const image = after.TaskTemplate?.ContainerSpec?.Image ?? "";
  const isLabeled = after.Labels?.[STACK_IMAGE_LABEL] !== undefined;
  if (!isLabeled || image === before.TaskTemplate.ContainerSpec?.Image) return after;
  return { ...after, Labels: { ...after.Labels, [STACK_IMAGE_LABEL]: image } };
}

/** Lets nodes pull an image that replaces a delivered one, whose pull policy is always `never`. */
export function syncPullPolicy(before: ServiceSpec, after: ServiceSpec): ServiceSpec {
  const isDelivered = (spec: ServiceSpec): boolean =>
    DELIVERED_IMAGE.test(spec.TaskTemplate?.ContainerSpec?.Image ?? "");
  const forbidsPull = after.TaskTemplate?.ContainerSpec?.PullPolicy === "never";
  if (!forbidsPull || !isDelivered(before) || isDelivered(after)) return after;
  return changeContainer(after, { PullPolicy: "missing" });
}

/** Splits `NAME=value`. A variable may also have only a name. */
export function splitVariable(variable: string): readonly [name: string, value: string] {
  const [name = "", ...rest] = variable.split("=");
  return [name, rest.join("=")];
}

export function quoteArgument(argument: string): string {
  return /^[\w@%+=:,./-]+$/.test(argument) ? argument : `'${argument.replaceAll("'", "'\\''")}'`;
}
