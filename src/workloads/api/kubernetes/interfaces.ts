import type { IncomingMessage } from "node:http";
import type { Clock, Logger, Platform, RandomSource } from "../../../lib/platform/index.ts";
import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import type { ResourceRow, RpcBackend } from "../../../model/index.ts";
import type {
  CustomResourceDefinition,
  DefinitionNames,
  DefinitionVersion,
  Kind,
  Pod,
} from "../../../model/kubernetes/index.ts";
import type { StructType } from "../../../model/kubernetes/schema/index.ts";
import type { KubernetesAuthority } from "../../../server/index.ts";
import type { ResourceView } from "./views.ts";

export interface KubernetesApiOptions {
  readonly backend: RpcBackend;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly logger: Logger;
  readonly audit?: Platform["audit"];
  /**
   * Returns the bearer token that grants full access, or `undefined` if clients must present ACL
   * tokens.
   */
  readonly getAdminToken: () => string | undefined;
  /**
   * Returns this server's copy of the Kubernetes objects, from which it reads the definitions of
   * custom resources. The copy may lag behind the leader's.
   */
  readonly getLocalRows: () => TreeView<ResourceRow>;
  readonly authority: KubernetesAuthority;
}

/** A kind in one API version. */
export interface ServedResource {
  readonly kind: Kind;
  readonly view: ResourceView;
  /** The version and schema of the objects that `view` converts from and to. */
  readonly stored: { readonly apiVersion: string; readonly type: StructType };
  readonly subresources: readonly Subresource[];
  readonly isReadOnly?: boolean;
  /** Only a custom resource has these fields. */
  readonly custom?: CustomVersion;
  readonly scaleView?: ResourceView;
}

/** The part of a definition that describes one served version. */
export interface CustomVersion {
  readonly definition: CustomResourceDefinition;
  readonly names: DefinitionNames;
  readonly version: DefinitionVersion;
}

export type Subresource = "status" | "scale" | "eviction" | "token" | "finalize" | PodStreamName;

export type PodStreamName = "log" | "exec" | "attach" | "portforward";

/**
 * An authenticated and authorized request to open a stream, such as logs or exec, to an existing
 * pod.
 */
export interface PodStreamRequest {
  readonly name: PodStreamName;
  readonly pod: Pod;
  readonly query: URLSearchParams;
  readonly message: IncomingMessage;
}
