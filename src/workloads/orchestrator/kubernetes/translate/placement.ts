import {
  type NodeSelector,
  type PodAffinity,
  type PodAffinityTerm,
  type PodTemplateSpec,
  type StringMap,
  type TopologySpreadConstraint,
  toLabelRequirements,
} from "../../../../model/kubernetes/index.ts";
import type { LabelSelector, Placement, TaskAffinity } from "../../../../model/workload/index.ts";

const HOSTNAME_LABEL = "kubernetes.io/hostname";

export function translatePlacement({ metadata, spec }: PodTemplateSpec): Placement {
  const { nodeName, nodeSelector, affinity, topologySpreadConstraints = [] } = spec;
  const matchLabels = { ...nodeSelector, ...(nodeName && { [HOSTNAME_LABEL]: nodeName }) };
  const common = toLabelRequirements({ matchLabels });
  const required = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const alternatives = required === undefined ? [[]] : translateNodeSelector(required);
  const selectors = alternatives.map((selector) => [...common, ...selector]);
  const affinities = [
    ...translateAffinity(affinity?.podAffinity, "attract"),
    ...translateAffinity(affinity?.podAntiAffinity, "repel"),
    ...topologySpreadConstraints.flatMap((constraint) =>
      translateSpread(constraint, metadata?.labels ?? {}),
    ),
  ];
  return {
    ...(selectors.some((selector) => selector.length > 0) && { NodeSelectors: selectors }),
    ...(affinities.length > 0 && { Affinities: affinities }),
    // In Kubernetes, a pod that sets `nodeName` bypasses the scheduler, so it can run on a cordoned
    // node.
    ...(nodeName && { AllowPaused: true }),
  };
}

export function translateNodeSelector({
  nodeSelectorTerms,
}: NodeSelector): readonly LabelSelector[] {
  // `matchFields` supports only the node name, so translate it to a match on the hostname label.
  return nodeSelectorTerms.map(({ matchExpressions = [], matchFields = [] }) =>
    toLabelRequirements({
      matchExpressions: [
        ...matchExpressions,
        ...matchFields.map((field) => ({ ...field, key: HOSTNAME_LABEL })),
      ],
    }),
  );
}

function translateAffinity(
  affinity: PodAffinity | undefined,
  effect: TaskAffinity["Effect"],
): readonly TaskAffinity[] {
  const required = affinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  const preferred = affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  return [
    ...required.flatMap((term) => translateTerm(term, effect, true)),
    ...preferred.flatMap(({ podAffinityTerm }) => translateTerm(podAffinityTerm, effect, false)),
  ];
}

function translateSpread(
  constraint: TopologySpreadConstraint,
  labels: StringMap,
): readonly TaskAffinity[] {
  const { maxSkew, minDomains = 1, matchLabelKeys = [], whenUnsatisfiable } = constraint;
  const own = Object.entries(labels).filter(([key]) => matchLabelKeys.includes(key));
  const ownRequirements = toLabelRequirements({ matchLabels: Object.fromEntries(own) });
  return translateTerm(constraint, "repel", false).map((rule) => ({
    ...rule,
    Selector: [...rule.Selector, ...ownRequirements],
    ...(whenUnsatisfiable === "DoNotSchedule" && {
      Spread: { MaxSkew: maxSkew, MinDomains: minDomains },
    }),
  }));
}

function translateTerm(
  { labelSelector, topologyKey }: PodAffinityTerm,
  effect: TaskAffinity["Effect"],
  isRequired: boolean,
): readonly TaskAffinity[] {
  if (labelSelector === undefined) return [];
  const selector = toLabelRequirements(labelSelector);
  return [{ Selector: selector, TopologyKey: topologyKey, Effect: effect, Required: isRequired }];
}
