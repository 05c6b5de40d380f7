import {
  ControlError,
  type ObjectKind,
  type ObjectOwner,
  type OwnershipMetadata,
} from "../../../model/workload/index.ts";

type OwnedSpec = OwnershipMetadata & { readonly Name: string };

/**
 * Rejects a change if Kubernetes manages the object or if `caller` is not its owner. As an
 * exception, a request that names no owner, such as a Docker API request, may change the objects of
 * a Compose project.
 */
export function checkOwner(kind: ObjectKind, spec: OwnedSpec, caller?: ObjectOwner): void {
  const { Owner: owner, Namespace: namespace, Name: name } = spec;
  if (owner === undefined) return;
  if (owner.FrontEnd === "kubernetes") {
    const scope = namespace === undefined ? "" : ` in namespace ${namespace}`;
    throw new ControlError(
      "not-owner",
      `${kind} ${name} is managed by Kubernetes ${owner.Kind} ${owner.Name}${scope}: use kubectl to change or remove it`,
    );
  }
  if (caller !== undefined && !isSameOwner(owner, caller))
    throw new ControlError(
      "not-owner",
      `${kind} ${name} belongs to ${owner.Kind} ${owner.Name}: remove it there, or use another name`,
    );
}

export function isSameOwner(a: ObjectOwner | undefined, b: ObjectOwner | undefined): boolean {
  return a?.FrontEnd === b?.FrontEnd && a?.Kind === b?.Kind && a?.Name === b?.Name;
}

/**
 * Returns a copy of the spec with `Namespace` and `Owner` taken from `sources`. Each field comes
 * from the first source that defines it.
 */
export function withOwnership<Spec extends OwnershipMetadata>(
  spec: Spec,
  ...sources: readonly (OwnershipMetadata | undefined)[]
): Spec {
  const { Namespace: _namespace, Owner: _owner, ...fields } = spec;
  const namespace = sources.find((source) => source?.Namespace !== undefined)?.Namespace;
  const owner = sources.find((source) => source?.Owner !== undefined)?.Owner;
  return {
    ...fields,
    ...(namespace !== undefined && { Namespace: namespace }),
    ...(owner !== undefined && { Owner: owner }),
  } as Spec;
}
