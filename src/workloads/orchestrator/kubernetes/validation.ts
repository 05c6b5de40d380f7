import { getErrorMessage } from "../../../lib/util/errors.ts";
import {
  ControlError,
  getUnsupportedProcessOptions,
  type ServiceSpec,
} from "../../../model/workload/index.ts";
import { MAX_SPEC_BYTES } from "../control/limits.ts";
import { checkServiceSpec } from "../control/services/checks.ts";
import {
  checkServiceSizeLimits,
  rejectIngressNetworkAttachment,
} from "../control/services/cluster-checks.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { TOPICS } from "./topics.ts";

/** Returns the reason why a translated spec must not be stored, if there is one. */
export function findFatalProblem(pass: ReconcileContext, spec: ServiceSpec): string | undefined {
  // All containers share the pod's options, so encoding the spec could take far more memory than
  // the object does.
  if (subtractTextLength(MAX_SPEC_BYTES, spec) < 0)
    return `Specification of service ${spec.Name} has more than the ${MAX_SPEC_BYTES} bytes that are allowed; put files into configs`;
  const unsupported = getUnsupportedProcessOptions(spec.TaskTemplate);
  if (unsupported.length > 0)
    return `The image "process" does not support ${unsupported.join(", ")}`;
  const problem = describeFailure(() => checkServiceSizeLimits(pass.view, spec));
  // The maximum number of tasks depends on the number of nodes.
  if (problem !== undefined) pass.subscribe(TOPICS.nodeStates);
  return problem;
}

/**
 * Applies the rules that all services follow, and returns the first violation. The caller still
 * stores the spec: Kubernetes accepts it, and its pods report their own errors.
 */
export function findRuleViolation(pass: ReconcileContext, spec: ServiceSpec): string | undefined {
  // Kubernetes allows requests below Docker's minimum, and only the scheduler reads them.
  const { Resources: _requests, ...task } = spec.TaskTemplate;
  return describeFailure(() => {
    checkServiceSpec({ ...spec, TaskTemplate: task });
    rejectIngressNetworkAttachment(pass.view, spec);
  });
}

function describeFailure(check: () => void): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return getErrorMessage(error);
  }
}

/** Subtracts a lower bound of a value's JSON size from `budget`. Stops once that is negative. */
function subtractTextLength(budget: number, value: unknown): number {
  if (value === undefined) return budget;
  if (typeof value === "string") return budget - value.length - 1;
  let remaining = budget - 1;
  if (typeof value !== "object" || value === null) return remaining;
  for (const child of Object.values(value)) {
    if (remaining < 0) break;
    remaining = subtractTextLength(remaining, child);
  }
  return remaining;
}
