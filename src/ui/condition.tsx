import type { Condition } from "../model/workload/index.ts";
import { StatusBadge } from "./components.tsx";
import { CONDITION_STATUSES } from "./condition-statuses.ts";
import { t } from "./text.ts";

/** Shows the state of a service, task or node. A newer server may send an unknown one. */
export function ConditionBadge({ condition }: { readonly condition: Condition }) {
  if (!Object.hasOwn(CONDITION_STATUSES, condition))
    return <StatusBadge status="none" word={condition} />;
  return <StatusBadge status={CONDITION_STATUSES[condition]} word={t(`condition-${condition}`)} />;
}
