import type { KubeObject, LabelSelector } from "./meta.ts";
import type { AdmissionSelectors, NamedExpression, WebhookRule } from "./webhooks.ts";

export interface AdmissionPolicy extends KubeObject<"ValidatingAdmissionPolicy"> {
  readonly spec: {
    readonly paramKind?: { readonly apiVersion: string; readonly kind: string };
    readonly matchConstraints?: MatchResources;
    readonly matchConditions?: readonly NamedExpression[];
    readonly variables?: readonly NamedExpression[];
    readonly validations?: readonly {
      readonly expression: string;
      readonly message?: string;
      readonly messageExpression?: string;
      readonly reason?: "Forbidden" | "Invalid" | "RequestEntityTooLarge" | "Unauthorized";
    }[];
    readonly auditAnnotations?: readonly unknown[];
    readonly failurePolicy: "Fail" | "Ignore";
  };
}

export interface PolicyBinding extends KubeObject<"ValidatingAdmissionPolicyBinding"> {
  readonly spec: {
    readonly policyName: string;
    readonly paramRef?: {
      readonly name?: string;
      readonly namespace?: string;
      readonly selector?: LabelSelector;
      readonly parameterNotFoundAction: "Allow" | "Deny";
    };
    readonly matchResources?: MatchResources;
    readonly validationActions?: readonly ("Audit" | "Deny" | "Warn")[];
  };
}

export interface MatchResources extends AdmissionSelectors {
  readonly resourceRules?: readonly WebhookRule[];
  readonly excludeResourceRules?: readonly WebhookRule[];
}

export function asAdmissionPolicy(object: KubeObject | undefined): AdmissionPolicy | undefined {
  return object?.kind === "ValidatingAdmissionPolicy" ? (object as AdmissionPolicy) : undefined;
}

export function asPolicyBinding(object: KubeObject): PolicyBinding | undefined {
  return object.kind === "ValidatingAdmissionPolicyBinding" ? (object as PolicyBinding) : undefined;
}
