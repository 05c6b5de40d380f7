import type { KubeObject, LabelSelector } from "./meta.ts";

export type WebhookConfigurationKind =
  | "MutatingWebhookConfiguration"
  | "ValidatingWebhookConfiguration";

export interface WebhookConfiguration extends KubeObject<WebhookConfigurationKind> {
  readonly webhooks?: readonly Webhook[];
}

/** The selectors that webhooks, admission policies and their bindings have in common. */
export interface AdmissionSelectors {
  readonly matchPolicy: "Exact" | "Equivalent";
  readonly namespaceSelector: LabelSelector;
  readonly objectSelector: LabelSelector;
}

export interface NamedExpression {
  readonly name: string;
  readonly expression: string;
}

export interface Webhook extends AdmissionSelectors {
  readonly name: string;
  readonly clientConfig: WebhookClientConfig;
  readonly rules?: readonly WebhookRule[];
  readonly failurePolicy: "Fail" | "Ignore";
  readonly matchConditions?: readonly NamedExpression[];
  readonly sideEffects: string;
  readonly timeoutSeconds: number;
  readonly admissionReviewVersions: readonly string[];
  /** Only mutating webhooks have this field. */
  readonly reinvocationPolicy?: "Never" | "IfNeeded";
}

/** Every list may contain `*`. */
export interface WebhookRule {
  readonly operations?: readonly string[];
  readonly apiGroups?: readonly string[];
  readonly apiVersions?: readonly string[];
  /** Plurals, each with an optional subresource, such as `pods/status`. */
  readonly resources?: readonly string[];
  /** Only the rules of admission policies have this field. It allows no `*`. */
  readonly resourceNames?: readonly string[];
  readonly scope: string;
}

/** Has either a URL or a Service. */
export interface WebhookClientConfig {
  readonly url?: string;
  readonly service?: {
    readonly namespace: string;
    readonly name: string;
    readonly path?: string;
    readonly port: number;
  };
  /** PEM certificates in base64. Without them, the public CAs are trusted. */
  readonly caBundle?: string;
}

/** Returns the object as a webhook configuration, or `undefined` if it has another kind. */
export function asWebhookConfiguration(object: KubeObject): WebhookConfiguration | undefined {
  const { kind } = object;
  return kind === "MutatingWebhookConfiguration" || kind === "ValidatingWebhookConfiguration"
    ? (object as WebhookConfiguration)
    : undefined;
}
