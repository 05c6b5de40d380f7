import { useState } from "preact/hooks";
import type {
  EngineService,
  ServiceDetails,
  ServiceOwner,
  ServiceSpec,
  WorkloadExplainResponse,
} from "../../../model/workload/index.ts";
import { fetchJson } from "../../api.ts";
import { ActionForm, RunButton, useAction } from "../../changes/action.tsx";
import { sendChange } from "../../changes/send.ts";
import { ErrorMessage } from "../../components.tsx";
import { ActionButton, ActionDialog } from "../../dialog.tsx";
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
  kind: "service-scale" | "service-restart" | "service-rollback",
  id: string,
  edit: (spec: ServiceSpec) => ServiceSpec,
  query = "",
): Promise<void> {
  const { Version, Spec } = (await fetchJson<EngineService>(`v1/engine/services/${id}`)).value;
  await sendChange(kind, `${id}/update?version=${Version.Index}${query}`, edit(Spec));
}

/** Changes the Kubernetes object from which a service was created. */
async function changeRollout(
  { Kind, Namespace, Name }: ServiceOwner,
  action: string,
): Promise<void> {
  await sendChange("kubernetes-rollout", `${Kind}/${Namespace}/${Name}/${action}`);
}

export async function rollBackService(
  { ID }: ServiceDetails,
  version: number | "previous",
): Promise<void> {
  await updateService("service-rollback", ID, (spec) => spec, `&rollback=${version}`);
}

/** Replaces the tasks of a service in a rolling update. */
export function restartService({
  ID,
  Owner: owner,
}: Pick<ServiceDetails, "ID" | "Owner">): Promise<void> {
  if (isServiceReadOnly(owner)) return changeRollout(owner, "restart");
  return updateService("service-restart", ID, ({ TaskTemplate: task, ...spec }) => ({
    ...spec,
    TaskTemplate: { ...task, ForceUpdate: task.ForceUpdate + 1 },
  }));
}

export async function setRunState(
  serviceIds: readonly string[],
  action: "start" | "stop",
): Promise<void> {
  await sendChange("service-run-state", "", { serviceIds, action });
}

/** Sets the number of replicas, unless it is no longer the one that the user saw. */
function scaleService(
  { ID, Owner: owner, DesiredTasks }: ServiceDetails,
  { replicas, seen }: ScaleDraft,
): Promise<void> {
  if (DesiredTasks !== seen) throw new Error(t("scaledMeanwhile", { n: DesiredTasks }));
  if (isServiceReadOnly(owner)) return changeRollout(owner, `scale?replicas=${replicas}`);
  return updateService("service-scale", ID, (spec) => ({
    ...spec,
    Mode: { Replicated: { Replicas: Number(replicas) } },
  }));
}

/** Shows the controls to scale, restart, promote, roll back or remove a service. */
export function ServiceActions({
  why,
  details,
}: {
  readonly why: WorkloadExplainResponse;
  readonly details: ServiceDetails;
}) {
  const action = useAction();
  const { ID, Name: name, Owner: owner } = details;
  const isKubernetes = isServiceReadOnly(owner);
  if (!hasRollouts(owner))
    return <p class="actions">{t("useKubectl", { owner: describeOwner(owner) })}</p>;

  const remove = async (): Promise<void> => {
    await sendChange("service-remove", ID);
    navigate(buildHref("services"));
  };
  const isStopped = details.Suspended === true && !isKubernetes;
  return (
    <NamespaceContext.Provider value={isKubernetes ? owner.Namespace : ""}>
      <IfWritable>
        <div class="actions line bottom">
          {details.Mode === "replicated" && why.autoscaling === undefined ? (
            <ScaleForm details={details} />
          ) : null}
          {isStopped ? (
            <RunButton action={action} onRun={() => setRunState([ID], "start")}>
              {t("startService")}
            </RunButton>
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
            <RunButton action={action} onRun={() => sendChange("service-promote", `${ID}/promote`)}>
              {t("promote")}
            </RunButton>
          ) : null}
          {details.Versions.length > 1 ? (
            <ActionButton
              label={t("rollBack")}
              title={t("rollBackTitle", { name })}
              version={details.Versions[0]?.Number}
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
          <ErrorMessage text={action.error} />
        </div>
      </IfWritable>
    </NamespaceContext.Provider>
  );
}

interface ScaleDraft {
  readonly replicas: string;
  /** The number that the field showed before the user edited it. */
  readonly seen: number;
}

function ScaleForm({ details }: { readonly details: ServiceDetails }) {
  const action = useAction();
  // The field shows the service's current value until the user edits it.
  const [draft, setDraft] = useState<ScaleDraft>();
  const [isAsking, setAsking] = useState(false);
  const save = async (): Promise<void> => {
    if (draft === undefined) return;
    // After a conflict, the field shows the current number, so a repeat overwrites nothing.
    if (draft.seen !== details.DesiredTasks) setDraft(undefined);
    await scaleService(details, draft);
    setDraft((now) =>
      now === draft ? undefined : now && { ...now, seen: Number(draft.replicas) },
    );
  };
  const stopsAll = draft !== undefined && Number(draft.replicas) === 0 && details.DesiredTasks > 0;
  return (
    <>
      <ActionForm
        class="scale"
        action={action}
        onSubmit={() => (stopsAll ? setAsking(true) : save())}
      >
        <label>
          {t("replicas")}
          <input
            type="number"
            min="0"
            required
            value={draft?.replicas ?? details.DesiredTasks}
            onInput={({ currentTarget }) =>
              setDraft({ replicas: currentTarget.value, seen: draft?.seen ?? details.DesiredTasks })
            }
          />
        </label>
        <RunButton action={action} tone="main">
          {t("scaleService")}
        </RunButton>
      </ActionForm>
      <ErrorMessage text={action.error} />
      {isAsking ? (
        <ActionDialog
          label={t("scaleService")}
          title={t("scaleToZeroTitle", { name: details.Name })}
          tone="danger"
          onSubmit={save}
          onClose={() => setAsking(false)}
        >
          <p>{t("scaleToZeroEffect")}</p>
        </ActionDialog>
      ) : null}
    </>
  );
}
