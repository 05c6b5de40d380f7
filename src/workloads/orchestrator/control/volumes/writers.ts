// Decides whether two services that write to the same data are meant to.
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { splitImageReference } from "../../../../lib/util/image-reference.ts";
import {
  getServiceView,
  isMountExempt,
  isOneOff,
  listWrittenData,
  normalizeMountPath,
  type ServiceSpec,
  STACK_NAMESPACE_LABEL,
} from "../../../../model/workload/index.ts";

/**
 * Lists the node-local volumes and directories that a service writes to without declaring that they
 * are shared. Jobs and pods have none. Templates in the names are not expanded.
 */
export function listExclusiveData(spec: ServiceSpec): readonly string[] {
  const { isJob, options, task } = getServiceView(spec);
  const isDeclared = options.allowsOtherWriters === true || spec.Owner?.FrontEnd === "kubernetes";
  if (isDeclared || isJob || isOneOff(spec)) return [];
  const local = task.storage.flatMap((one) => {
    if (!("mount" in one) || isMountExempt(spec.Labels, one.mount)) return [];
    if (one.kind === "writable-bind") return normalizeMountPath(one.hostPath);
    return one.kind === "local" ? one.name : [];
  });
  return listWrittenData(spec).filter((name) => local.includes(name));
}

/**
 * Reports whether two services appear to share a volume or directory by accident. A Compose
 * project's files declare its services together. The cluster never sees a stack's file, so it
 * recognizes a renamed service by its program.
 */
export function isSharingUndeclared(a: ServiceSpec, b: ServiceSpec, localName: string): boolean {
  if (a.Name === b.Name || (a.Owner !== undefined && deepEqual(a.Owner, b.Owner))) return false;
  const stack = a.Labels[STACK_NAMESPACE_LABEL];
  const isSameStack = stack !== undefined && stack === b.Labels[STACK_NAMESPACE_LABEL];
  // Unrelated programs commonly share a host directory, such as one for downloads.
  const mayBeShared = isSameStack || localName.startsWith("/");
  return !mayBeShared || deepEqual(describeProgram(a), describeProgram(b));
}

function describeProgram(spec: ServiceSpec): readonly string[] {
  const { Image = "", Command = [], Args = [] } = getServiceView(spec).task.main;
  return [splitImageReference(Image).name, ...Command, ...Args];
}
