import { useMemo } from "preact/hooks";
import type { TaskPlacementExplanation } from "../../../model/workload/index.ts";
import { LogView } from "../../logs/viewer.tsx";
import { buildHref, useQueryParam } from "../../router.ts";
import { explain, t } from "../../text.ts";
import type { Workload } from "./data.ts";
import { ContainerSelect, TaskSelect } from "./task-select.tsx";

/** Task states in which there is no output. */
const NOT_STARTED = new Set(["new", "pending", "assigned", "accepted", "preparing", "ready"]);

/**
 * Builds the URL of the page with a task's last log lines. `isPreviousRun` selects the lines from
 * before the container restarted within its task.
 */
export function buildLogsHref(
  service: string,
  task: string,
  container = "",
  isPreviousRun = false,
): string {
  const query = new URLSearchParams({
    task,
    ...(container !== "" && { container }),
    ...(isPreviousRun && { previous: "1" }),
  });
  return `${buildHref("services", service, "logs")}?${query}`;
}

/** Shows the logs of a service, or of the task that the URL names. */
export function ServiceLogs({ workload: { why, details } }: { readonly workload: Workload }) {
  const [requestedId, setRequestedId] = useQueryParam("task");
  const [container] = useQueryParam("container");
  const [previous, setPrevious] = useQueryParam("previous");
  // The choice is made once, so that a log stays on the page after its task is removed.
  const { id, notice } = useMemo(() => chooseTask(why, requestedId), [requestedId]);
  const task = why.tasks.find((each) => each.id === id);
  const selection = {
    ...(id !== "" && { task: id }),
    ...(container !== "" && { container }),
    ...(previous !== "" && { previous }),
  };
  return (
    <>
      {notice === "" ? null : <p class="hint-above">{notice}</p>}
      {task === undefined ? null : (
        <p class="hint-above">
          <b>{task.name}</b>: {explain(task.explanation, task.text)}
        </p>
      )}
      <LogView
        key={JSON.stringify(selection)}
        name={task?.name ?? why.name}
        serviceIds={[why.id]}
        tasks={why.tasks}
        selection={selection}
      >
        <TaskSelect
          tasks={why.tasks.filter(({ node }) => node !== "")}
          value={id}
          onChange={setRequestedId}
          hasAll
        />
        <ContainerSelect details={details} />
        {details?.Owner.FrontEnd === "kubernetes" ? (
          <label class="checkbox">
            <input
              type="checkbox"
              checked={previous !== ""}
              onChange={(event) => setPrevious(event.currentTarget.checked ? "1" : "")}
            />
            {t("previousRun")}
          </label>
        ) : null}
      </LogView>
    </>
  );
}

/**
 * Returns the ID of the task to show, or an empty ID for all tasks. In a crash loop, the requested
 * task may be waiting to start or already removed. The notice then explains the substitute.
 */
function chooseTask(
  { tasks, omitted }: Workload["why"],
  requestedId: string,
): { readonly id: string; readonly notice: string } {
  const requested = tasks.find(({ id }) => id === requestedId);
  if (requested === undefined) {
    const isRemoved = requestedId !== "" && omitted === 0;
    return isRemoved ? { id: "", notice: t("logsRemoved") } : { id: requestedId, notice: "" };
  }
  const failed = NOT_STARTED.has(requested.state) ? findLastFailure(tasks, requested) : undefined;
  return failed
    ? { id: failed.id, notice: t("showingFailedTask") }
    : { id: requestedId, notice: "" };
}

function findLastFailure(
  tasks: readonly TaskPlacementExplanation[],
  { name }: TaskPlacementExplanation,
): TaskPlacementExplanation | undefined {
  // The tasks of a slot are ordered from newest to oldest.
  return tasks.find((task) => task.name === name && task.state === "failed");
}
