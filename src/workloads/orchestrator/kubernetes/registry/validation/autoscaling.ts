import {
  type HorizontalPodAutoscaler,
  type HpaMetric,
  type HpaResourceSource,
  type HpaScalingRules,
  parseQuantity,
} from "../../../../../model/kubernetes/index.ts";
import type { FieldErrorCollector } from "./checker.ts";

/** Maximum stabilization window and policy period of an autoscaler, as in Kubernetes. */
const MAX_HPA_WINDOW_SECONDS = 3600;
const MAX_HPA_PERIOD_SECONDS = 1800;
/** Maps each type of metric to the field that holds its source. */
const SOURCE_FIELDS: ReadonlyMap<string, string> = new Map([
  ["ContainerResource", "containerResource"],
  ["External", "external"],
  ["Object", "object"],
  ["Pods", "pods"],
  ["Resource", "resource"],
]);

export function validateAutoscaler(
  { spec }: HorizontalPodAutoscaler,
  _before: HorizontalPodAutoscaler | undefined,
  root: FieldErrorCollector,
): void {
  const check = root.at("spec");
  if (spec === undefined) return check.required();
  const { minReplicas = 1, maxReplicas, metrics, behavior } = spec;
  check.at("minReplicas").atLeast(minReplicas, 1);
  if (maxReplicas < Math.max(1, minReplicas))
    check.at("maxReplicas").invalid(maxReplicas, "must be greater than or equal to `minReplicas`");
  check.each("metrics", metrics, validateMetric);
  validateRules(behavior?.scaleUp, check.at("behavior.scaleUp"));
  validateRules(behavior?.scaleDown, check.at("behavior.scaleDown"));
}

function validateMetric(metric: HpaMetric, check: FieldErrorCollector): void {
  check.at("type").oneOf(metric.type, [...SOURCE_FIELDS.keys()]);
  for (const [type, field] of SOURCE_FIELDS) {
    const isSet = Object.hasOwn(metric, field);
    if (type === metric.type && !isSet) check.at(field).required(`when \`type\` is '${type}'`);
    if (type !== metric.type && isSet) check.at(field).forbidden(`unless \`type\` is '${type}'`);
  }
  validateTarget(metric.resource, check.at("resource.target"));
  validateTarget(metric.containerResource, check.at("containerResource.target"));
}

function validateTarget(source: HpaResourceSource | undefined, check: FieldErrorCollector): void {
  if (source?.target === undefined) return;
  const { type, averageUtilization, averageValue } = source.target;
  check.at("type").oneOf(type, ["Utilization", "Value", "AverageValue"]);
  check.exactlyOne(source.target, ["averageUtilization", "averageValue"], "target value");
  check.at("averageUtilization").atLeast(averageUtilization, 1);
  if (averageValue !== undefined && (parseQuantity(averageValue) ?? 0) <= 0)
    check.at("averageValue").invalid(averageValue, "must be positive");
}

function validateRules(rules: HpaScalingRules | undefined, check: FieldErrorCollector): void {
  const { stabilizationWindowSeconds, selectPolicy, policies, tolerance = "0" } = rules ?? {};
  check
    .at("stabilizationWindowSeconds")
    .between(stabilizationWindowSeconds, 0, MAX_HPA_WINDOW_SECONDS);
  check.at("selectPolicy").oneOf(selectPolicy, ["Disabled", "Max", "Min"]);
  if ((parseQuantity(tolerance) ?? 0) < 0)
    check.at("tolerance").invalid(tolerance, "must be greater than or equal to 0");
  check.each("policies", policies, ({ type, value, periodSeconds }, policy) => {
    policy.at("type").oneOf(type, ["Percent", "Pods"]);
    policy.at("value").atLeast(value, 1);
    policy.at("periodSeconds").between(periodSeconds, 1, MAX_HPA_PERIOD_SECONDS);
  });
}
