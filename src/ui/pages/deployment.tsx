import { sendJson, useMutation } from "../api.ts";
import {
  Breadcrumbs,
  ErrorMessage,
  LoadingBoundary,
  PageTitle,
  StatusBadge,
} from "../components.tsx";
import { useLiveQuery } from "../live.ts";
import { buildHref } from "../router.ts";
import type { HealthStatus } from "../rules.ts";
import { type MessageKey, t } from "../text.ts";
import { LogsPanel } from "./logs.tsx";

interface Spec {
  readonly Name: string;
  readonly Mode: { readonly Replicated?: { readonly Replicas?: number } };
  readonly TaskTemplate: {
    readonly ContainerSpec?: { readonly Image?: string; readonly Args?: readonly string[] };
  };
}
interface EngineService {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: Spec;
  readonly PreviousSpec?: Spec;
  readonly UpdateStatus?: { readonly State?: string; readonly Message?: string };
}
interface ExplainedTask {
  readonly id: string;
  readonly name: string;
  readonly node: string;
  readonly state: string;
  readonly desiredState: string;
  readonly text: string;
  readonly error: string;
  readonly remedies?: readonly string[];
}
interface ServiceExplanation {
  readonly summary: string;
  readonly tasks: readonly ExplainedTask[];
  /** Number of tasks omitted from the response. */
  readonly omitted: number;
}
/** Maximum number of tasks shown. The rest can be found on the page that lists all tasks. */
const MAX_SHOWN = 40;
const ENDED = new Set(["complete", "failed", "rejected", "orphaned", "shutdown", "remove"]);
const isWanted = ({ state, desiredState }: ExplainedTask): boolean =>
  !ENDED.has(state) && desiredState !== "shutdown" && desiredState !== "remove";

/**
 * Page for an orchestrated service: its tasks, their placement reasons, and the available actions.
 */
export function DeploymentPage({ name }: { readonly name: string }) {
  const path = encodeURIComponent(name);
  const live = useLiveQuery(
    [`v1/engine/swarm/why?name=${path}`, `v1/engine/services/${path}`],
    ([why, service]) => ({
      why: why as ServiceExplanation,
      service: service as EngineService | undefined,
    }),
  );
  return (
    <>
      <Breadcrumbs of={[[t("deployments"), buildHref("tasks")]]} />
      <PageTitle>{name}</PageTitle>
      <LoadingBoundary live={live} missing={t("notOrchestrated")}>
        {({ why, service }) => (
          <>
            <p>
              {why.summary}.{" "}
              <a href={buildHref("services", name, "instances")}>{t("healthOfInstances")}</a>
            </p>
            {service === undefined ? null : <Progress status={service.UpdateStatus} />}
            {service === undefined ? null : <Actions key={service.ID} service={service} />}
            <Tasks name={name} why={why} />
            {service === undefined ? null : <LogsPanel of={`services/${service.ID}`} />}
          </>
        )}
      </LoadingBoundary>
    </>
  );
}

function Tasks({
  name,
  why: { tasks, omitted = 0 },
}: {
  readonly name: string;
  readonly why: ServiceExplanation;
}) {
  const [wanted, ended] = [tasks.filter(isWanted), tasks.filter((task) => !isWanted(task))];
  const more = omitted + Math.max(0, wanted.length - MAX_SHOWN);
  return (
    <section>
      <h2>{t("tasks")}</h2>
      {wanted.slice(0, MAX_SHOWN).map((task) => (
        <Task key={task.id} task={task} />
      ))}
      {more === 0 ? null : (
        <p>
          <a href={`${buildHref("all-tasks")}?filter=${encodeURIComponent(name)}`}>
            {t("moreTasks", { n: more })}
          </a>
        </p>
      )}
      {ended.length === 0 ? null : (
        <details>
          <summary>{t("endedTasks")}</summary>
          {ended.slice(0, MAX_SHOWN).map((task) => (
            <Task key={task.id} task={task} />
          ))}
        </details>
      )}
    </section>
  );
}

const UPDATES: Readonly<Record<string, readonly [HealthStatus, MessageKey]>> = {
  updating: ["warning", "deployUpdating"],
  paused: ["critical", "deployPaused"],
  completed: ["passing", "deployCompleted"],
  rollback_started: ["warning", "deployRollback"],
  rollback_paused: ["critical", "deployRollbackPaused"],
  rollback_completed: ["passing", "deployRolledBack"],
};

function Progress({ status }: { readonly status: EngineService["UpdateStatus"] }) {
  const [tone, textName] = UPDATES[status?.State ?? ""] ?? [];
  if (tone === undefined || textName === undefined) return null;
  return (
    <p role="status">
      <StatusBadge status={tone} word={t(textName)} /> <small>{status?.Message}</small>
    </p>
  );
}

/**
 * Shows a task's node and explanation, and its error unless the explanation already includes it.
 */
function Task({
  task: { name, node, state, text, error, remedies = [] },
}: {
  readonly task: ExplainedTask;
}) {
  return (
    <article class="card">
      <h3>
        <StatusBadge status={getTaskStatus(state)} word={state} /> {name}{" "}
        <small>{node === "" ? "" : t("onNode", { node })}</small>
      </h3>
      <p>{text}</p>
      {remedies.map((remedy) => (
        <p key={remedy}>{remedy}</p>
      ))}
      {error === "" || text.includes(error) ? null : <pre>{error}</pre>}
    </article>
  );
}

function getTaskStatus(state: string): HealthStatus {
  if (state === "running" || state === "complete") return "passing";
  return state === "failed" || state === "rejected" || state === "orphaned"
    ? "critical"
    : state === "shutdown"
      ? "none"
      : "warning";
}

/** Controls to scale the service, change its image, roll it back or remove it. */
function Actions({
  service: { ID, Version, Spec, PreviousSpec },
}: {
  readonly service: EngineService;
}) {
  const [run, error] = useMutation();
  const { Replicated } = Spec.Mode;
  const container = Spec.TaskTemplate.ContainerSpec;
  const update = (spec: Spec, how = ""): void =>
    run(async () => {
      await sendJson(
        "POST",
        `v1/engine/services/${ID}/update?version=${Version.Index}${how}`,
        spec,
      );
      return undefined;
    });
  const submit = (form: FormData): void => {
    const Mode =
      Replicated === undefined
        ? Spec.Mode
        : { Replicated: { ...Replicated, Replicas: Number(form.get("replicas")) } };
    const image = { ...container, Image: String(form.get("image")) };
    update({ ...Spec, Mode, TaskTemplate: { ...Spec.TaskTemplate, ContainerSpec: image } });
  };
  const remove = (): void =>
    run(async () => {
      if (confirm(t("removeReally", { name: Spec.Name })))
        await sendJson("DELETE", `v1/engine/services/${ID}`);
      return undefined;
    });
  return (
    <form
      class="line bottom"
      onSubmit={(event) => {
        event.preventDefault();
        submit(new FormData(event.currentTarget));
      }}
    >
      {Replicated === undefined ? null : (
        <label>
          {t("replicas")}
          <input
            name="replicas"
            type="number"
            min="0"
            required
            defaultValue={String(Replicated.Replicas ?? 1)}
          />
        </label>
      )}
      <label class="wider">
        {t("image")}
        <input
          name="image"
          required
          defaultValue={container?.Image?.replace(/@sha256:\w+$/, "") ?? ""}
        />
      </label>
      <button type="submit" class="main">
        {t("apply")}
      </button>
      {PreviousSpec === undefined ? null : (
        <button type="button" onClick={() => update(Spec, "&rollback=previous")}>
          {t("rollBack")}
        </button>
      )}
      <button type="button" onClick={remove}>
        {t("remove")}
      </button>
      <ErrorMessage text={error} />
    </form>
  );
}
