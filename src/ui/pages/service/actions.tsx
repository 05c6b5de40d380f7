import { useState } from "preact/hooks";
import type {
  EngineService,
  ServiceDetails,
  ServiceOwner,
  ServiceSpec,
  WorkloadExplainResponse,
} from "../../../model/workload/index.ts";
import { fetchJson, sendJson, useMutation } from "../../api.ts";
import { ErrorMessage } from "../../components.tsx";
import { buildHref, navigate } from "../../router.ts";
import { t } from "../../text.ts";

/** The parts of Docker's service spec that the page edits. The other fields are sent unchanged. */

/** The form fields that the user has edited. Unedited fields show the service's current values. */
interface Draft {
  readonly replicas?: string;
  readonly image?: string;
}

/**
 * Reports whether a service is managed through the Kubernetes API, and therefore cannot be changed
 * through Docker's API.
 */
export const isServiceReadOnly = ({ FrontEnd }: ServiceOwner): boolean => FrontEnd === "kubernetes";

export function describeOwner({ FrontEnd, Kind, Name, Namespace }: ServiceOwner): string {
  if (FrontEnd === "kubernetes") return `Kubernetes ${Kind} ${Namespace}/${Name}`;
  if (FrontEnd === "compose") return t("composeOwner", { name: Name });
  return Name === "" ? "Docker API" : t("stackOwner", { name: Name });
}

/** Applies `edit` to the latest spec. The version check rejects a concurrent change. */
async function updateService(
  id: string,
  edit: (spec: ServiceSpec) => ServiceSpec,
  query = "",
): Promise<void> {
  const path = `v1/engine/services/${id}`;
  const { Version, Spec } = (await fetchJson<EngineService>(path)).value;
  await sendJson("POST", `${path}/update?version=${Version.Index}${query}`, edit(Spec));
}

export async function rollBackService(
  { ID }: ServiceDetails,
  version: number | "previous",
): Promise<undefined> {
  await updateService(ID, (spec) => spec, `&rollback=${version}`);
}

function applyDraft(spec: ServiceSpec, { replicas, image }: Draft): ServiceSpec {
  const { Mode, TaskTemplate: task } = spec;
  return {
    ...spec,
    Mode: replicas === undefined ? Mode : { Replicated: { Replicas: Number(replicas) } },
    TaskTemplate:
      image === undefined
        ? task
        : { ...task, ContainerSpec: { ...task.ContainerSpec, Image: image.trim() } },
  };
}

/**
 * Shows the controls to scale, update, promote, roll back or remove a service. For a Kubernetes
 * workload, shows a hint to use kubectl.
 */
export function ServiceActions({
  why,
  details,
}: {
  readonly why: WorkloadExplainResponse;
  readonly details: ServiceDetails;
}) {
  const [run, error] = useMutation();
  const [draft, setDraft] = useState<Draft>({});
  const { ID, Name, Owner: owner } = details;
  if (isServiceReadOnly(owner))
    return <p class="actions">{t("useKubectl", { owner: describeOwner(owner) })}</p>;

  const save = async (): Promise<undefined> => {
    await updateService(ID, (spec) => applyDraft(spec, draft));
    setDraft({});
  };
  const promote = async (): Promise<undefined> => {
    await sendJson("POST", `v1/engine/services/${ID}/promote`);
  };
  const remove = async (): Promise<undefined> => {
    if (!confirm(t("removeReally", { name: Name }))) return;
    await sendJson("DELETE", `v1/engine/services/${ID}`);
    navigate(buildHref("services"));
  };
  return (
    <form
      class="actions line bottom"
      onSubmit={(event) => {
        event.preventDefault();
        run(save);
      }}
    >
      {details.Mode !== "replicated" || why.autoscaling !== undefined ? null : (
        <label>
          {t("replicas")}
          <input
            type="number"
            min="0"
            required
            value={draft.replicas ?? details.DesiredTasks}
            onInput={({ currentTarget }) => setDraft({ ...draft, replicas: currentTarget.value })}
          />
        </label>
      )}
      <label class="wider">
        {t("image")}
        <input
          required
          value={draft.image ?? details.Image}
          onInput={({ currentTarget }) => setDraft({ ...draft, image: currentTarget.value })}
        />
      </label>
      <button type="submit" class="main">
        {t("apply")}
      </button>
      {why.awaitsPromotion === true ? (
        <button type="button" onClick={() => run(promote)}>
          {t("promote")}
        </button>
      ) : null}
      {details.Versions.length > 1 ? (
        <button type="button" onClick={() => run(() => rollBackService(details, "previous"))}>
          {t("rollBack")}
        </button>
      ) : null}
      <button type="button" onClick={() => run(remove)}>
        {t("remove")}
      </button>
      {owner.Name === "" ? null : <small>{t("redeployOverwrites", { name: owner.Name })}</small>}
      <ErrorMessage text={error} />
    </form>
  );
}
