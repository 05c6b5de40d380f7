import { type CustomKind, getResourceInfo, toCustomKind } from "./kinds.ts";
import type { Condition, KubeObject } from "./meta.ts";
import type { WebhookClientConfig } from "./webhooks.ts";

/** Keeps a deleted definition until its objects are gone. */
export const DEFINITION_FINALIZER = "customresourcecleanup.apiextensions.k8s.io";

export interface CustomResourceDefinition extends KubeObject<"CustomResourceDefinition"> {
  readonly spec: {
    readonly group: string;
    readonly names: DefinitionNames;
    readonly scope: "Namespaced" | "Cluster";
    readonly versions: readonly DefinitionVersion[];
    readonly preserveUnknownFields?: boolean;
    readonly conversion: {
      readonly strategy: "None" | "Webhook";
      readonly webhook?: {
        readonly clientConfig?: WebhookClientConfig;
        readonly conversionReviewVersions: readonly string[];
      };
    };
  };
  readonly status?: {
    readonly acceptedNames?: DefinitionNames;
    readonly conditions?: readonly Condition[];
    readonly storedVersions?: readonly string[];
  };
}

export interface DefinitionNames {
  readonly plural: string;
  readonly kind: string;
  readonly singular?: string;
  readonly listKind?: string;
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
}

export interface DefinitionVersion {
  readonly name: string;
  readonly served: boolean;
  readonly storage: boolean;
  readonly deprecated?: boolean;
  readonly deprecationWarning?: string;
  readonly schema?: { readonly openAPIV3Schema?: JsonSchema };
  readonly subresources?: { readonly status?: object; readonly scale?: ScalePaths };
  readonly additionalPrinterColumns?: readonly PrinterColumn[];
  readonly selectableFields?: readonly { readonly jsonPath: string }[];
}

/** The fields of a custom object that its `scale` subresource shows, such as `.spec.replicas`. */
export interface ScalePaths {
  readonly specReplicasPath: string;
  readonly statusReplicasPath: string;
  readonly labelSelectorPath?: string;
}

export interface PrinterColumn {
  readonly name: string;
  readonly type: string;
  readonly jsonPath: string;
  readonly format?: string;
  readonly description?: string;
  readonly priority?: number;
}

/** A node of a structural schema. Keywords that only the JSON Schema library reads are omitted. */
export interface JsonSchema {
  readonly type?: string;
  readonly format?: string;
  readonly pattern?: string;
  readonly enum?: readonly unknown[];
  readonly nullable?: boolean;
  readonly default?: unknown;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly additionalProperties?: JsonSchema | boolean;
  readonly items?: JsonSchema;
  readonly allOf?: readonly JsonSchema[];
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
  readonly not?: JsonSchema;
  readonly "x-kubernetes-preserve-unknown-fields"?: boolean;
  readonly "x-kubernetes-embedded-resource"?: boolean;
  readonly "x-kubernetes-int-or-string"?: boolean;
  readonly "x-kubernetes-list-type"?: string;
  readonly "x-kubernetes-list-map-keys"?: readonly string[];
  readonly "x-kubernetes-map-type"?: string;
  readonly "x-kubernetes-validations"?: readonly ValidationRule[];
}

/** A CEL expression that must be true for a value. */
export interface ValidationRule {
  readonly rule: string;
  readonly message?: string;
  readonly messageExpression?: string;
  readonly reason?: string;
  readonly fieldPath?: string;
  readonly optionalOldSelf?: boolean;
}

/** Returns the object as a definition, or `undefined` if it has another kind. */
export function asDefinition(object: KubeObject | undefined): CustomResourceDefinition | undefined {
  return object?.kind === "CustomResourceDefinition"
    ? (object as CustomResourceDefinition)
    : undefined;
}

/** Returns the kind under which a definition's objects are stored. */
export function getDefinedKind({ spec }: CustomResourceDefinition): CustomKind {
  const namespaced = spec.scope === "Namespaced";
  return toCustomKind({ group: spec.group, plural: spec.names.plural, namespaced });
}

export function getDefinitionName(kind: CustomKind): string {
  const { group, plural } = getResourceInfo(kind);
  return `${plural}.${group}`;
}

/** Returns the names under which a definition is served, or `undefined` if it is not served. */
export function getServedNames({ status }: CustomResourceDefinition): DefinitionNames | undefined {
  const established = status?.conditions?.find(({ type }) => type === "Established");
  return established?.status === "True" ? status?.acceptedNames : undefined;
}

/** Splits an `apiVersion` such as `apps/v1`. The core group is empty. */
export function splitApiVersion(apiVersion: string): { group: string; version: string } {
  const slash = apiVersion.indexOf("/");
  return { group: apiVersion.slice(0, Math.max(0, slash)), version: apiVersion.slice(slash + 1) };
}
