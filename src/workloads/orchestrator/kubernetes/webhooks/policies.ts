import {
  findDefinition,
  getResource,
  listResources,
  type ResourceTarget,
} from "../../../../model/index.ts";
import {
  getResourceInfo,
  isCustomKind,
  matchesSelector,
} from "../../../../model/kubernetes/index.ts";
import {
  createForbiddenError,
  StatusError,
  type UnstructuredObject,
} from "../../../../model/kubernetes/schema/index.ts";
import { toMessage } from "../registry/schemas/cel.ts";
import type { WebhookContext } from "./client.ts";
import { convertObjects } from "./conversion.ts";
import { RequestEvaluator } from "./expressions.ts";
import { findParameterKind, type MatchedPolicy } from "./matching.ts";

interface PolicyReview extends MatchedPolicy {
  readonly context: WebhookContext;
  readonly target: ResourceTarget;
  /** The request in the form in which a webhook would get it. */
  readonly request: UnstructuredObject;
  readonly namespaceObject: object | null;
}

interface Violation {
  readonly message: string;
  readonly reason?: keyof typeof STATUS_CODES | undefined;
}

const STATUS_CODES = {
  Unauthorized: 401,
  Forbidden: 403,
  RequestEntityTooLarge: 413,
  Invalid: 422,
};

/** Applies a ValidatingAdmissionPolicy and returns its warnings. Rejects with `StatusError`. */
export async function enforcePolicy(review: PolicyReview): Promise<readonly string[]> {
  const [policy, binding] = [review.policy.metadata.name, review.binding.metadata.name];
  const source = `ValidatingAdmissionPolicy '${policy}' with binding '${binding}'`;
  const createDenial = ({ message, reason = "Invalid" }: Violation): StatusError => {
    const cause = { message: `${source} denied request: ${message}` };
    const { failure } = createForbiddenError(review.target, cause.message);
    const details = { ...failure.details, causes: [cause] };
    return new StatusError(STATUS_CODES[reason], reason, failure.message, details);
  };
  const parameters = await listParameters(review);
  if (typeof parameters === "string") {
    if (review.policy.spec.failurePolicy === "Ignore") return [];
    throw createDenial({ message: `failed to configure binding: ${parameters}` });
  }
  const violations: Violation[] = [];
  for (const params of parameters) violations.push(...(await listViolations(review, params)));
  if (violations[0] === undefined) return [];
  const actions = new Set(review.binding.spec.validationActions);
  // The log omits the message, which may quote a Secret.
  if (actions.has("Audit"))
    review.context.logger.warn("A request violates a policy", {
      policy,
      binding,
      ...review.target,
    });
  if (actions.has("Deny")) throw createDenial(violations[0]);
  if (!actions.has("Warn")) return [];
  return violations.map(({ message }) => `Validation failed for ${source}: ${message}`);
}

async function listViolations(review: PolicyReview, params: unknown): Promise<Violation[]> {
  const { matchConditions, variables = [], validations = [], failurePolicy } = review.policy.spec;
  const { request, namespaceObject } = review;
  const evaluator = new RequestEvaluator(request, { namespaceObject, params });
  const reportError = (message: string) => (failurePolicy === "Fail" ? [{ message }] : []);
  for (const variable of variables) await evaluator.defineVariable(variable);
  const match = await evaluator.matches(matchConditions);
  if (match !== true) return match === false ? [] : reportError(match);
  const violations: Violation[] = [];
  for (const { expression, message, messageExpression, reason } of validations) {
    const result = await evaluator.evaluate(expression);
    if (result.kind !== "value")
      violations.push(
        ...reportError(`expression '${expression}' resulted in error: ${result.message}`),
      );
    else if (result.value !== true) {
      const computed = messageExpression && toMessage(await evaluator.evaluate(messageExpression));
      const text = computed || message || `failed expression: ${expression}`;
      violations.push({ message: text.trim(), reason });
    }
  }
  return violations;
}

/** Returns the value of `params` for each evaluation, or the reason why the binding is unusable. */
async function listParameters(review: PolicyReview): Promise<readonly unknown[] | string> {
  const { context, policy, binding } = review;
  const [{ paramKind }, { paramRef }] = [policy.spec, binding.spec];
  if (paramKind === undefined || paramRef === undefined) return [null];
  const { resources } = context.view();
  const kind = findParameterKind(resources, policy);
  if (kind === undefined) return `${paramKind.apiVersion} has no kind ${paramKind.kind}`;
  const { namespaced } = getResourceInfo(kind);
  const { name, selector, namespace = namespaced ? review.target.namespace : "" } = paramRef;
  if (namespaced === (namespace === ""))
    return `paramRef.namespace does not match the scope of ${paramKind.kind}`;
  const rows =
    name === undefined
      ? listResources(resources, kind, namespace)
      : [getResource(resources, kind, namespace, name) ?? []].flat();
  const stored = rows
    .map(({ object }) => object)
    .filter(({ metadata }) => matchesSelector(selector ?? {}, metadata.labels));
  const definition = isCustomKind(kind) && findDefinition(resources, kind);
  const { apiVersion } = paramKind;
  const shown = definition ? await convertObjects(context, definition, stored, apiVersion) : stored;
  const parameters = shown.map((object) => ({ ...object, kind: paramKind.kind }));
  if (parameters.length > 0 || paramRef.parameterNotFoundAction === "Allow") return parameters;
  return "no params found for policy binding with `Deny` parameterNotFoundAction";
}
