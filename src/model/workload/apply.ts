import type { RouteSpec } from "./network/routing.ts";
import type { ObjectOwner } from "./ownership.ts";
import type { NetworkSpec, WorkloadRows } from "./rows.ts";
import type { ConfigSpec, SecretSpec, ServiceSpec, VolumeSpec } from "./spec.ts";

/** The kinds of objects that `Workload.Apply` manages, in the order in which it creates them. */
export const OBJECT_KINDS = ["network", "secret", "config", "volume", "service", "route"] as const;
export type ObjectKind = (typeof OBJECT_KINDS)[number];

export interface ObjectReference {
  readonly kind: ObjectKind;
  readonly name: string;
}

/**
 * Objects to create, update and remove in one transaction. Services refer to networks, secrets and
 * configs by name, and may leave `SecretID` and `ConfigID` empty. Objects that the request does not
 * mention are left alone.
 */
export interface ApplyRequest {
  /**
   * The namespace to assign to every object in the request. If this field is absent, each object
   * keeps its current namespace.
   */
  readonly namespace?: string;
  /**
   * The owner to set on the objects, including existing objects that have no owner. The request
   * fails if an object has a different owner.
   */
  readonly owner?: ObjectOwner;
  readonly networks?: readonly NetworkSpec[];
  readonly secrets?: readonly SecretSpec[];
  readonly configs?: readonly ConfigSpec[];
  readonly volumes?: readonly VolumeSpec[];
  readonly services?: readonly ServiceSpec[];
  readonly routes?: readonly RouteSpec[];
  readonly remove?: readonly ObjectRemovalRequest[];
  /**
   * The names of services that the owner's files no longer define. The request fails if it would
   * add a second writer to their data.
   */
  readonly orphans?: readonly string[];
  /** If one of these services has been changed or removed since its version, the request fails. */
  readonly expectedVersions?: readonly Omit<VersionedSpec, "spec">[];
  /** Validates the request and returns the plan without writing anything. */
  readonly dryRun?: boolean;
}

/** A service's spec without registry credentials, and the version at which it was read. */
export interface VersionedSpec {
  readonly id: string;
  readonly version: number;
  readonly spec: ServiceSpec;
}

/** Removing an object that does not exist has no effect. */
export interface ObjectRemovalRequest extends ObjectReference {
  /**
   * If true, an object that is still in use is not removed, and the request returns a warning
   * instead of failing.
   */
  readonly ifUnused?: boolean;
}

export interface AppliedObject extends ObjectReference {
  /**
   * The object's ID, or empty if the object does not exist. A dry run does not assign IDs to new
   * objects.
   */
  readonly id: string;
  /** `replace` removes and recreates a service whose mode changes. */
  readonly action: "create" | "update" | "replace" | "remove" | "unchanged";
  /** A service's `specIndex` after the request. */
  readonly revision?: number;
  /** True for a new volume whose data a node already has. */
  readonly adoptsData?: boolean;
  readonly warnings: readonly string[];
  /**
   * For a dry run, the fields of an existing service that would change.
   */
  readonly changes?: readonly FieldChange[];
}

/** A changed field of a spec. The values are formatted for display, and are empty if unset. */
export interface FieldChange {
  /** A path such as `TaskTemplate.ContainerSpec.Image`. */
  readonly path: string;
  readonly before: string;
  readonly after: string;
}

export interface ApplyResult {
  readonly objects: readonly AppliedObject[];
}

/** The objects of one namespace, without secret values and registry credentials. */
export type NamespaceContents = {
  readonly [Table in `${ObjectKind}s` | "tasks"]: readonly WorkloadRows[Table][];
};

/** The members of `NamespaceContents`, in the order in which pages and responses contain them. */
export const NAMESPACE_TABLES = [
  "networks",
  "secrets",
  "configs",
  "volumes",
  "routes",
  "services",
  "tasks",
] as const satisfies readonly (keyof NamespaceContents)[];

/** The HTTP header with the checksum of the services that a client saw. See `getApplyBasis`. */
export const APPLY_BASIS_HEADER = "x-kvorum-basis";

/** Returns a checksum of the services that a client saw in a namespace. Their IDs are random. */
export function getApplyBasis(services: readonly { readonly id: string }[]): string {
  return String(services.reduce((sum, { id }) => sum + Number.parseInt(id.slice(-7), 36), 0));
}
