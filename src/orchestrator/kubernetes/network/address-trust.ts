import type { KubeObject } from "../../../model/kubernetes/index.ts";
import { withAnnotation, withMetadata, withoutAnnotation } from "../objects.ts";

const TRUSTED_ANNOTATION = "kvorum.io/any-address";

/**
 * Reports whether Endpoints or an EndpointSlice may lead to any address. Earlier releases let every
 * client write the annotation, but never gave these kinds a generation.
 */
export function allowsAnyAddress({ metadata }: KubeObject): boolean {
  return metadata.annotations?.[TRUSTED_ANNOTATION] === "true" && metadata.generation !== undefined;
}

export function markAnyAddress<T extends KubeObject>(object: T, isAllowed: boolean): T {
  if (!isAllowed) return withoutAnnotation(object, TRUSTED_ANNOTATION);
  return withMetadata(withAnnotation(object, TRUSTED_ANNOTATION, "true"), { generation: 1 });
}
