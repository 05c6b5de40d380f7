// An application groups the objects that were deployed together. It is derived, and never stored.
import type { Kind } from "../kubernetes/index.ts";
import type { ObjectKind } from "./apply.ts";
import type { ServiceCondition } from "./conditions.ts";
import type { ServiceRoute } from "./network/routing.ts";
import type { ServiceOwner } from "./ownership.ts";

export type ApplicationKind = "compose" | "stack" | "helm" | "namespace";

export interface ApplicationSummary {
  /** `compose/NAME`, `stack/NAME`, `namespace/NAME` or `helm/NAMESPACE/NAME`. */
  readonly ID: string;
  /** Follows from the worst problem, or else from the services. `null` if it has neither. */
  readonly Condition: ServiceCondition | null;
  readonly ServiceCount: number;
  /** A truncated list of the application's services, least healthy first. */
  readonly Examples: readonly string[];
  /** The numbers of ready and desired tasks, without those of jobs. */
  readonly Running: number;
  readonly Desired: number;
  /** True for a Helm release with a service, or a listed object, outside its namespace. */
  readonly ExceedsNamespace?: boolean;
}

/** The JSON of `GET /v1/workload/application/ID`. */
export interface ApplicationDetails extends ApplicationSummary {
  /** The log index at which the application was read. */
  readonly Index: number;
  /** False for the namespaces that always exist. */
  readonly Removable: boolean;
  readonly Services: readonly ApplicationService[];
  /** The overview's problems of its routes, volumes and other objects. */
  readonly ProblemIDs?: readonly string[];
  readonly Routes: readonly ServiceRoute[];
  /** The objects that a removal deletes. Empty unless they were requested. */
  readonly Objects: readonly ApplicationObject[];
}

export interface ApplicationService {
  readonly ID: string;
  readonly Name: string;
  readonly Owner: ServiceOwner;
  readonly Condition: ServiceCondition;
  readonly Job: boolean;
  readonly Suspended: boolean;
}

export type ApplicationObject = {
  readonly Name: string;
  /** The kind and the name as users know them, which may differ from the stored ones. */
  readonly KindTitle: string;
  readonly Title: string;
  readonly CreateIndex: number;
} & (
  | { readonly Type: "workload"; readonly Kind: ObjectKind }
  | {
      readonly Type: "kubernetes";
      readonly Kind: Kind;
      readonly Namespace: string;
      readonly Uid: string;
    }
);

/** Returns the Kubernetes namespace in an application's ID. Projects and stacks have none. */
export function getApplicationNamespace(id: string): string | undefined {
  return /^(?:helm|namespace)\/([^/]+)/.exec(id)?.[1];
}
