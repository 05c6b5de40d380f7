// These types declare a field as required if the API server always fills in a default for it.
import type {
  Condition,
  KubeObject,
  LabelSelector,
  ObjectReference,
  SelectorRequirement,
  StringMap,
  Time,
} from "./meta.ts";
import type { NfsVolumeSource, NodeSelector, ResourceList, ResourceRequirements } from "./pod.ts";

/** Keeps a deleted claim while a pod uses it. */
export const CLAIM_FINALIZER = "kubernetes.io/pvc-protection";
/**
 * Marks a terminating namespace that no longer waits for the finalizers of its contents. The value
 * is its deletion timestamp, so that a copy of the annotation has no effect.
 */
export const NAMESPACE_FINALIZED_ANNOTATION = "kvorum.io/finalized";

export interface Namespace extends KubeObject<"Namespace"> {
  readonly spec?: { readonly finalizers?: readonly string[] };
  readonly status?: {
    readonly phase?: "Active" | "Terminating";
    readonly conditions?: readonly Condition[];
  };
}

export interface Node extends KubeObject<"Node"> {
  readonly spec?: {
    readonly unschedulable?: boolean;
    readonly taints?: readonly {
      readonly key: string;
      readonly value?: string;
      readonly effect: string;
    }[];
  };
  readonly status?: {
    readonly capacity?: ResourceList;
    readonly allocatable?: ResourceList;
    readonly conditions?: readonly Condition[];
    readonly addresses?: readonly { readonly type: string; readonly address: string }[];
    readonly nodeInfo?: StringMap;
    readonly daemonEndpoints?: { readonly kubeletEndpoint: { readonly Port: number } };
  };
}

export interface Event extends KubeObject<"Event"> {
  readonly involvedObject: ObjectReference;
  readonly type?: "Normal" | "Warning";
  readonly reason?: string;
  readonly message?: string;
  readonly source?: { readonly component?: string; readonly host?: string };
  readonly count?: number;
  readonly firstTimestamp?: Time;
  readonly lastTimestamp?: Time;
  readonly eventTime?: string;
  readonly reportingComponent?: string;
}

export interface ConfigMap extends KubeObject<"ConfigMap"> {
  readonly data?: StringMap;
  /** Values are base64. */
  readonly binaryData?: StringMap;
  readonly immutable?: boolean;
}

export interface Secret extends KubeObject<"Secret"> {
  readonly type: string;
  /** Values are base64. */
  readonly data?: StringMap;
  readonly immutable?: boolean;
}

export interface ServiceAccount extends KubeObject<"ServiceAccount"> {
  readonly secrets?: readonly ObjectReference[];
  readonly imagePullSecrets?: readonly { readonly name?: string }[];
  readonly automountServiceAccountToken?: boolean;
}

export interface PersistentVolumeClaimSpec {
  readonly accessModes?: readonly string[];
  readonly resources?: ResourceRequirements;
  readonly storageClassName?: string;
  readonly selector?: LabelSelector;
  readonly volumeName?: string;
  readonly volumeMode?: "Filesystem" | "Block";
}

export interface PersistentVolumeClaim extends KubeObject<"PersistentVolumeClaim"> {
  readonly spec: PersistentVolumeClaimSpec;
  readonly status?: {
    readonly phase?: "Pending" | "Bound" | "Lost";
    readonly accessModes?: readonly string[];
    readonly capacity?: ResourceList;
  };
}

export interface PersistentVolume extends KubeObject<"PersistentVolume"> {
  readonly spec: {
    readonly capacity?: ResourceList;
    readonly accessModes?: readonly string[];
    readonly claimRef?: ObjectReference;
    readonly persistentVolumeReclaimPolicy?: "Retain" | "Delete" | "Recycle";
    readonly storageClassName?: string;
    readonly volumeMode?: "Filesystem" | "Block";
    readonly hostPath?: { readonly path: string; readonly type?: string };
    readonly local?: { readonly path: string };
    readonly nfs?: NfsVolumeSource;
    readonly mountOptions?: readonly string[];
    readonly nodeAffinity?: { readonly required?: NodeSelector };
  };
  readonly status?: {
    readonly phase?: "Pending" | "Available" | "Bound" | "Released" | "Failed";
    readonly message?: string;
    readonly reason?: string;
  };
}

/**
 * The annotation that marks a StorageClass as the default. The default class applies to
 * PersistentVolumeClaims that do not specify one.
 */
export const DEFAULT_CLASS_ANNOTATION = "storageclass.kubernetes.io/is-default-class";
/** If "true", the class's own provisioner creates and deletes its volumes. */
export const EXTERNAL_CLASS_ANNOTATION = "kvorum.io/external-provisioner";

export interface StorageClass extends KubeObject<"StorageClass"> {
  readonly provisioner: string;
  readonly reclaimPolicy?: "Retain" | "Delete";
  readonly volumeBindingMode?: "Immediate" | "WaitForFirstConsumer";
  readonly allowVolumeExpansion?: boolean;
}

export interface Lease extends KubeObject<"Lease"> {
  readonly spec?: {
    readonly holderIdentity?: string;
    readonly leaseDurationSeconds?: number;
    readonly renewTime?: string;
  };
}

export interface ResourceQuota extends KubeObject<"ResourceQuota"> {
  readonly spec?: {
    readonly hard?: ResourceList;
    readonly scopes?: readonly string[];
    readonly scopeSelector?: { readonly matchExpressions?: readonly ScopeRequirement[] };
  };
  readonly status?: { readonly hard?: ResourceList; readonly used?: ResourceList };
}

type ScopeRequirement = Omit<SelectorRequirement, "key"> & { readonly scopeName: string };

export interface LimitRange extends KubeObject<"LimitRange"> {
  readonly spec?: { readonly limits?: readonly LimitRangeItem[] };
}

export type LimitRangeItem = { readonly type: string } & {
  readonly [K in
    | "min"
    | "max"
    | "default"
    | "defaultRequest"
    | "maxLimitRequestRatio"]?: ResourceList;
};
