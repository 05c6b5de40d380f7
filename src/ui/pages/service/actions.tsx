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
import { ActionButton } from "../../dialog.tsx";
import { IfWritable, NamespaceContext } from "../../permissions.tsx";
import { buildHref, navigate } from "../../router.ts";
import { t } from "../../text.ts";

/** The Kubernetes kinds that can be restarted and rolled back. */
const ROLLOUT_KINDS = new Set(["Deployment", "StatefulSet", "DaemonSet"]);

/**
 * Reports whether a service is managed through the Kubernetes API, and therefore cannot be changed
 * through Docker's API.
 */
export const isServiceReadOnly = ({ FrontEnd }: ServiceOwner): boolean => FrontEnd === "kubernetes";

/** Reports whether a service can be restarted and rolled back. */
export const hasRollouts = (owner: ServiceOwner): boolean =>
  !isServiceReadOnly(owner) || ROLLOUT_KINDS.has(owner.Kind);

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

/** Changes the Kubernetes object from which a service was created. */
async function changeRollout(
  { Kind, Namespace, Name }: ServiceOwner,
  action: string,
): Promise<void> {
  await sendJson("POST", `v1/kubernetes/rollout/${Kind}/${Namespace}/${Name}/${action}`);
}

export async function rollBackService(
  { ID }: ServiceDetails,
  version: number | "previous",
): Promise<undefined> {
  await updateService(ID, (spec) => spec, `&rollback=${version}`);
}

/** Replaces the tasks of a service in a rolling update. */
export function restartService({
  ID,
  Owner: owner,
}: Pick<ServiceDetails, "ID" | "Owner">): Promise<void> {
  if (isServiceReadOnly(owner)) return changeRollout(owner, "restart");
  return updateService(ID, ({ TaskTemplate: task, ...spec }) => ({
    ...spec,
    TaskTemplate: { ...task, ForceUpdate: task.ForceUpdate + 1 },
  }));
}

function scaleService({ ID, Owner: owner }: ServiceDetails, replicas: number): Promise<void> {
  if (isServiceReadOnly(owner)) return changeRollout(owner, `scale?replicas=${replicas}`);
  return updateService(ID, (spec) => ({ ...spec, Mode: { Replicated: { Replicas: replicas } } }));
}

/** Shows the controls to scale, restart, promote, roll back or remove a service. */
export function ServiceActions({
  why,
  details,
}: {
  readonly why: WorkloadExplainResponse;
  readonly details: ServiceDetails;
}) {
  const [run, error] = useMutation();
  const { ID, Name: name, Owner: owner } = details;
  const isKubernetes = isServiceReadOnly(owner);
  if (!hasRollouts(owner))
    return <p class="actions">{t("useKubectl", { owner: describeOwner(owner) })}</p>;

  const post = (path: string, body?: object): void =>
    run(async () => void (await sendJson("POST", path, body)));
  const remove = async (): Promise<void> => {
    await sendJson("DELETE", `v1/engine/services/${ID}`);
    navigate(buildHref("services"));
  };
  const isStopped = details.Suspended === true && !isKubernetes;
  return (
    <NamespaceContext.Provider value={isKubernetes ? owner.Namespace : ""}>
      <IfWritable>
        <div class="actions line bottom">
          {details.Mode === "replicated" && why.autoscaling === undefined ? (
            <ScaleForm details={details} run={run} />
          ) : null}
          {isStopped ? (
            <button
              type="button"
              onClick={() => post("v1/workload/run-state", { serviceIds: [ID], action: "start" })}
            >
              {t("startService")}
            </button>
          ) : (
            <ActionButton
              label={t("restartService")}
              title={t("restartTitle", { name })}
              onSubmit={() => restartService(details)}
            >
              <p>{t("restartEffect")}</p>
            </ActionButton>
          )}
          {why.awaitsPromotion === true && !isKubernetes ? (
            <button type="button" onClick={() => post(`v1/engine/services/${ID}/promote`)}>
              {t("promote")}
            </button>
          ) : null}
          {details.Versions.length > 1 ? (
            <ActionButton
              label={t("rollBack")}
              title={t("rollBackTitle", { name })}
              onSubmit={() =>
                isKubernetes ? changeRollout(owner, "undo") : rollBackService(details, "previous")
              }
            >
              <p>{t("rollBackEffect")}</p>
            </ActionButton>
          ) : null}
          {isKubernetes ? null : (
            <ActionButton
              label={t("remove")}
              title={t("removeServiceTitle", { name })}
              tone="danger"
              onSubmit={remove}
            >
              <p>{t("removeServiceEffect")}</p>
            </ActionButton>
          )}
          {owner.Name === "" ? null : (
            <small>
              {isKubernetes
                ? t("kubectlApplyUndoes")
                : t("redeployOverwrites", { name: owner.Name })}
            </small>
          )}
          <ErrorMessage text={error} />
        </div>
      </IfWritable>
    </NamespaceContext.Provider>
  );
}

interface ScaleFormProps {
  readonly details: ServiceDetails;
  readonly run: (task: () => Promise<undefined>) => void;
}

function ScaleForm({ details, run }: ScaleFormProps) {
  // The field shows the service's current value until the user edits it.
  const [draft, setDraft] = useState<string>();
  const save = async (): Promise<undefined> => {
    await scaleService(details, Number(draft));
    setDraft(undefined);
  };
  return (
    <form
      class="scale"
      onSubmit={(event) => {
        event.preventDefault();
        if (draft !== undefined) run(save);
      }}
    >
      <label>
        {t("replicas")}
        <input
          type="number"
          min="0"
          required
          value={draft ?? details.DesiredTasks}
          onInput={({ currentTarget }) => setDraft(currentTarget.value)}
        />
      </label>
      <button type="submit" class="main">
        {t("scaleService")}
      </button>
    </form>
  );
}
