// Shows the health that the agent has derived. No page derives the state of an instance, a service
// or a node from its checks.
import { useContext } from "preact/hooks";
import type { NodeCondition } from "../model/workload/index.ts";
import { StatusBadge } from "./components.tsx";
import { ConditionBadge } from "./condition.tsx";
import { LeaderlessContext } from "./live.ts";
import type { HealthStatus } from "./rules.ts";
import { t } from "./text.ts";

/** The fields that the rows of instances, services and nodes share. */
export interface Health {
  readonly Status: HealthStatus;
  /** Set if the cause is planned maintenance. */
  readonly Maintenance?: boolean;
  /** The failing check, or the reason for the maintenance. */
  readonly Reason: string;
}

type State = Omit<Health, "Reason">;

export function HealthBadge({ health: { Status, Maintenance } }: { readonly health: State }) {
  if (Maintenance) return <StatusBadge status="none" word={t("inMaintenance")} />;
  return <StatusBadge status={Status} />;
}

interface NodeBadgeProps {
  readonly condition: NodeCondition | undefined;
  readonly health: State;
}

/** Shows a node's condition, unless it is ready or unchecked but has a failing check of its own. */
export function NodeBadge({ condition, health }: NodeBadgeProps) {
  const isLeaderless = useContext(LeaderlessContext);
  const isFailing = health.Status === "critical" || health.Status === "warning";
  const isNeutral = condition === undefined || condition === "ready" || condition === "unchecked";
  if (!isNeutral) return <ConditionBadge condition={condition} />;
  if (isFailing) return <HealthBadge health={health} />;
  // Only a leader marks nodes as down.
  if (isLeaderless) return <StatusBadge status="none" word={t("stateUnknown")} />;
  return condition ? <ConditionBadge condition={condition} /> : <HealthBadge health={health} />;
}
