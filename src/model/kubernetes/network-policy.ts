import type { IntOrString, KubeObject, LabelSelector } from "./meta.ts";
import type { Protocol } from "./pod.ts";

/**
 * The annotation that the leader adds when a NetworkPolicy, ResourceQuota or LimitRange is written.
 * Earlier versions stored these without effect, and an upgrade must not restrict running workloads.
 */
export const POLICY_ENFORCED_ANNOTATION = "kvorum.io/enforced";

export interface NetworkPolicyPeer {
  readonly podSelector?: LabelSelector;
  readonly namespaceSelector?: LabelSelector;
  readonly ipBlock?: { readonly cidr?: string; readonly except?: readonly string[] };
}

export interface NetworkPolicyPort {
  readonly protocol: Protocol;
  readonly port?: IntOrString;
  readonly endPort?: number;
}

export interface NetworkPolicy extends KubeObject<"NetworkPolicy"> {
  readonly spec?: {
    readonly podSelector?: LabelSelector;
    readonly policyTypes: readonly ("Ingress" | "Egress")[];
    readonly ingress?: readonly {
      readonly from?: readonly NetworkPolicyPeer[];
      readonly ports?: readonly NetworkPolicyPort[];
    }[];
    readonly egress?: readonly {
      readonly to?: readonly NetworkPolicyPeer[];
      readonly ports?: readonly NetworkPolicyPort[];
    }[];
  };
}

export function isPolicyEnforced({ metadata }: KubeObject): boolean {
  return metadata.annotations?.[POLICY_ENFORCED_ANNOTATION] === "true";
}

/** Returns the parameters of the sentence `policy-inactive`. */
export function describeInactivePolicy(object: KubeObject): Record<"name" | "command", string> {
  const { name, namespace } = object.metadata;
  const command = `kubectl annotate -n ${namespace} ${object.kind.toLowerCase()} ${name} ${POLICY_ENFORCED_ANNOTATION}=true`;
  return { name: `${namespace}/${name}`, command };
}
