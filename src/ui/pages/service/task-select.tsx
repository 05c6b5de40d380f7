import type { ServiceDetails, TaskPlacementExplanation } from "../../../model/workload/index.ts";
import { useQueryParam } from "../../router.ts";
import { formatTime, t } from "../../text.ts";

interface TaskSelectProps {
  readonly tasks: readonly TaskPlacementExplanation[];
  /** The ID of the selected task, or empty for all tasks. */
  readonly value: string;
  readonly onChange: (id: string) => void;
  /** Whether to offer all tasks at once. */
  readonly hasAll?: boolean;
}

export function TaskSelect({ tasks, value, onChange, hasAll }: TaskSelectProps) {
  const isListed = value === "" || tasks.some(({ id }) => id === value);
  return (
    <select
      aria-label={t("selectedTask")}
      value={value}
      onChange={(event) => onChange(event.currentTarget.value)}
    >
      {hasAll ? <option value="">{t("everyTask")}</option> : null}
      {isListed ? null : <option value={value}>{value.slice(0, 12)}</option>}
      {tasks.map((task) => (
        <option key={task.id} value={task.id}>
          {describeTask(task)}
        </option>
      ))}
    </select>
  );
}

/** Tells apart the tasks of one slot, which have the same name. */
function describeTask({ name, node, state, desiredState, at }: TaskPlacementExplanation): string {
  const hasEnded = state === "failed" || desiredState === "shutdown";
  const end = hasEnded ? [t(state === "failed" ? "taskHasFailed" : "taskHasEnded")] : [];
  return [name, node, ...end, ...(hasEnded && at ? [formatTime(at)] : [])].join(" · ");
}

/** Selects a container in the URL. It is shown only if the tasks have several. */
export function ContainerSelect({ details }: { readonly details: ServiceDetails | undefined }) {
  const [container, setContainer] = useQueryParam("container");
  const [main, ...others] = details?.Containers ?? [];
  if (others.length === 0) return null;
  return (
    <select
      aria-label={t("selectedContainer")}
      value={container === main ? "" : container}
      onChange={(event) => setContainer(event.currentTarget.value)}
    >
      <option value="">{main || t("mainContainer")}</option>
      {others.map((name) => (
        <option key={name} value={name}>
          {name}
        </option>
      ))}
    </select>
  );
}
