import { parseDeliveredImage, type ServiceSpec } from "../../../model/workload/index.ts";

/** Returns the image of the main container, without the digest if it has a tag. */
export function getImage({ TaskTemplate }: ServiceSpec): string {
  return TaskTemplate.ContainerSpec?.Image?.replace(/(?<=:[^/]+)@sha256:\w+$/, "") ?? "";
}

/** Returns the image as the user named it. A delivered image runs under a generated tag. */
export function getImageName(spec: ServiceSpec): string {
  const image = getImage(spec);
  const delivered = parseDeliveredImage(image);
  if (delivered === undefined) return image;
  return spec.Labels["com.docker.stack.image"] ?? delivered.repository;
}
