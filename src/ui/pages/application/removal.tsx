import { useState } from "preact/hooks";
import type { ApplicationDetails } from "../../../model/workload/index.ts";
import { fetchJson, ResponseError, sendJson, useMutation } from "../../api.ts";
import { ErrorMessage } from "../../components.tsx";
import { ActionDialog, Dialog } from "../../dialog.tsx";
import { IfWritable } from "../../permissions.tsx";
import { buildHref, navigate } from "../../router.ts";
import { t } from "../../text.ts";
import { buildApplicationPath, parseApplicationId } from "./identity.ts";
import { ObjectNames } from "./objects.tsx";

/** Kubernetes kinds whose deletion can destroy data. */
const DATA_KINDS = [
  "Namespace",
  "PersistentVolumeClaim",
  "StatefulSet",
  "CustomResourceDefinition",
];

/** Names the objects of an application, and deletes them unless others have been added since. */
export function RemoveButton({ id }: { readonly id: string }) {
  const [reviewed, setReviewed] = useState<ApplicationDetails>();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const [run, error] = useMutation();
  const path = buildApplicationPath(id);
  const leave = (): void => navigate(buildHref("applications"));
  const review = async (): Promise<undefined> => {
    setReviewed((await fetchJson<ApplicationDetails>(`${path}?objects`)).value);
  };
  const remove = async (index: number, removesVolumes: boolean): Promise<void> => {
    try {
      const { Warnings } = await sendJson<{ Warnings: string[] }>(
        "DELETE",
        `${path}?cas=${index}&volumes=${removesVolumes}`,
      );
      if (Warnings.length === 0) leave();
      else setWarnings(Warnings);
    } catch (failure) {
      if (!(failure instanceof ResponseError) || failure.status !== 409) throw failure;
      await review();
      throw new ResponseError(failure.status, t("applicationChanged"));
    }
  };
  return (
    <>
      <IfWritable>
        <button type="button" class="danger" onClick={() => run(review)}>
          {t("remove")}
        </button>
      </IfWritable>
      <ErrorMessage text={error} />
      {reviewed === undefined ? null : (
        <ActionDialog
          label={t("remove")}
          title={t("confirmAction", { action: t("remove"), name: parseApplicationId(id).name })}
          tone="danger"
          onSubmit={(getField) => remove(reviewed.Index, getField("volumes") !== "")}
          onClose={() => setReviewed(undefined)}
        >
          <Consequences application={reviewed} />
        </ActionDialog>
      )}
      {warnings.length === 0 ? null : (
        <Dialog label={t("someObjectsRemain")} onClose={leave}>
          <div class="fields">
            <h2>{t("someObjectsRemain")}</h2>
            {warnings.map((warning) => (
              <p key={warning}>{warning}</p>
            ))}
            <button type="button" onClick={leave}>
              {t("applications")}
            </button>
          </div>
        </Dialog>
      )}
    </>
  );
}

function Consequences({
  application: { ID, Objects: objects },
}: {
  readonly application: ApplicationDetails;
}) {
  const [removesVolumes, setRemovesVolumes] = useState(false);
  const { kind, name, namespace } = parseApplicationId(ID);
  const volumes = objects.filter(({ Kind }) => Kind === "volume");
  const losesData = removesVolumes || objects.some(({ Kind }) => DATA_KINDS.includes(Kind));
  return (
    <>
      <p>{t("removalDeletes")}</p>
      <ObjectNames objects={objects.filter(({ Kind }) => Kind !== "volume")} />
      {volumes.length === 0 ? null : (
        <label class="checkbox">
          <input
            type="checkbox"
            name="volumes"
            onChange={(event) => setRemovesVolumes(event.currentTarget.checked)}
          />
          {t("alsoDeleteVolumes", { names: volumes.map(({ Title }) => Title).join(", ") })}
        </label>
      )}
      {kind === "helm" ? <p class="notice">{t("helmHooksSkipped", { name, namespace })}</p> : null}
      {losesData ? (
        <label>
          {t("confirmDataLoss", { name })}
          <input
            required
            autocomplete="off"
            pattern={name.replace(/[$()*+./?[\\\]^{|}]/g, "\\$&")}
          />
        </label>
      ) : null}
    </>
  );
}
