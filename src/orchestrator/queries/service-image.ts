import type { ServiceSpec } from "../../model/workload/index.ts";

/** Returns the image of the main container, without the digest if it has a tag. */
export function getImage({ TaskTemplate }: ServiceSpec): string {
  return TaskTemplate.ContainerSpec?.Image?.replace(/(?<=:[^/]+)@sha256:\w+$/, "") ?? "";
}
