/**
 * A dictionary with user-chosen keys. Read it with `getOwnEntry`, since a key may be `__proto__`.
 */
export type StringMap = Readonly<Record<string, string>>;
/** An RFC 3339 time in UTC with whole seconds. See `formatTime`. */
export type Time = string;
/** An amount such as `500m` or `1Gi`. See `parseQuantity`. */
export type Quantity = string;
/** A number, or a string that holds a percentage or a port name. */
export type IntOrString = number | string;

export interface ObjectMeta {
  readonly name: string;
  /** Absent for cluster-scoped kinds. */
  readonly namespace?: string;
  readonly uid: string;
  readonly creationTimestamp: Time;
  readonly generateName?: string;
  /** Not stored. The API server sets it to the row's `modifyIndex`. */
  readonly resourceVersion?: string;
  readonly generation?: number;
  readonly labels?: StringMap;
  readonly annotations?: StringMap;
  readonly ownerReferences?: readonly OwnerReference[];
  readonly finalizers?: readonly string[];
  /** For a pod, this timestamp is the time at which its termination grace period ends. */
  readonly deletionTimestamp?: Time;
  readonly deletionGracePeriodSeconds?: number;
  readonly managedFields?: readonly ManagedFieldsEntry[];
}

/** The subset of object metadata that a template, such as a pod template, can set. */
export type TemplateMeta = Partial<Pick<ObjectMeta, "name" | "labels" | "annotations">>;

export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean;
  readonly blockOwnerDeletion?: boolean;
}

/** The fields that one client has set, for server-side apply. */
export interface ManagedFieldsEntry {
  readonly manager?: string;
  readonly operation?: string;
  readonly apiVersion?: string;
  readonly time?: Time;
  readonly fieldsType?: string;
  readonly fieldsV1?: unknown;
  readonly subresource?: string;
}

/** The fields that every stored object has. */
export interface KubeObject<K extends string = string> {
  readonly apiVersion: string;
  readonly kind: K;
  readonly metadata: ObjectMeta;
}

export interface Condition {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason?: string;
  readonly message?: string;
  readonly observedGeneration?: number;
  readonly lastTransitionTime?: Time;
  readonly lastUpdateTime?: Time;
  readonly lastProbeTime?: Time;
  readonly lastHeartbeatTime?: Time;
}

export interface ObjectReference {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly namespace?: string;
  readonly name?: string;
  readonly uid?: string;
  readonly fieldPath?: string;
}

export interface LabelSelector {
  readonly matchLabels?: StringMap;
  readonly matchExpressions?: readonly SelectorRequirement[];
}

export interface SelectorRequirement {
  readonly key: string;
  /** `Gt` and `Lt` are valid only in node selectors and in query strings. */
  readonly operator: "In" | "NotIn" | "Exists" | "DoesNotExist" | "Gt" | "Lt";
  readonly values?: readonly string[];
}

/** Formats Unix milliseconds as a Kubernetes timestamp. */
export function formatTime(unixMs: number): Time {
  // biome-ignore lint/style/noRestrictedGlobals: converts a time without reading the clock
  return `${new Date(unixMs).toISOString().slice(0, -5)}Z`;
}

/** Parses a timestamp into Unix milliseconds. Returns `NaN` if it is malformed. */
export function parseTime(time: Time): number {
  // biome-ignore lint/style/noRestrictedGlobals: converts a time without reading the clock
  return Date.parse(time);
}
