import { createHash } from "node:crypto";
import type { AnyKubeObject, KubeObject } from "../../../../model/kubernetes/index.ts";
import { toCanonicalJson, withAnnotation, withMetadata, withoutAnnotation } from "../objects.ts";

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

/** Reports whether an edit lists a new address, or gives an address other ports. */
export function addsDestination(before: AnyKubeObject, after: AnyKubeObject): boolean {
  const known = new Set(listDestinations(before));
  return listDestinations(after).some((destination) => !known.has(destination));
}

function listDestinations(object: AnyKubeObject): readonly string[] {
  const describe = (addresses: readonly unknown[] = [], ports: readonly object[] = []) => {
    const portsHash = createHash("sha256").update(toCanonicalJson(ports)).digest("hex");
    return addresses.map((address) => `${address} ${portsHash}`);
  };
  if (object.kind === "EndpointSlice")
    return describe(
      object.endpoints?.map(({ addresses }) => addresses?.[0]),
      object.ports,
    );
  const subsets = (object.kind === "Endpoints" && object.subsets) || [];
  return subsets.flatMap(({ addresses = [], notReadyAddresses = [], ports }) =>
    describe(
      [...addresses, ...notReadyAddresses].map(({ ip }) => ip),
      ports,
    ),
  );
}
