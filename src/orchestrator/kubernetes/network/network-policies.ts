import { explain } from "../../../model/index.ts";
import { describeInactivePolicy, isPolicyEnforced } from "../../../model/kubernetes/index.ts";
import { recordWarning } from "../events.ts";
import type { ReconcileContext } from "../reconcile-context.ts";

/** Warns about a policy that an earlier version stored. The nodes enforce all others directly. */
export function reconcileNetworkPolicy(pass: ReconcileContext): void {
  const policy = pass.get("NetworkPolicy", pass.name);
  if (policy !== undefined && !isPolicyEnforced(policy))
    recordWarning(
      pass,
      policy,
      "NotEnforced",
      explain("policy-inactive", describeInactivePolicy(policy)).Text,
    );
}
