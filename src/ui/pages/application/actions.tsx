import { useState } from "preact/hooks";
import type { ApplicationDetails, ApplicationService } from "../../../model/workload/index.ts";
import { fetchJson, hasStatus } from "../../api.ts";
import { RunButton, useAction } from "../../changes/action.tsx";
import { sendChange } from "../../changes/send.ts";
import { ErrorMessage } from "../../components.tsx";
import { ActionButton, ActionDialog, Dialog } from "../../dialog.tsx";
import { IfWritable } from "../../permissions.tsx";
import { buildHref, navigate } from "../../router.ts";
import { t } from "../../text.ts";
import {
  hasRollouts,
  isServiceReadOnly,
  restartService,
  setRunState,
} from "../service/actions.tsx";
import { buildApplicationPath, parseApplicationId } from "./identity.ts";
import { ObjectNames } from "./objects.tsx";

/** Kubernetes kinds whose deletion can destroy data. */
const DATA_KINDS = [
  "Namespace",
  "PersistentVolumeClaim",
  "StatefulSet",
  "CustomResourceDefinition",
];

type Services = readonly ApplicationService[];

/** The buttons that act on all services of an application. */
export function ApplicationActions({
  application: { ID, Services: services, Removable },
}: {
  readonly application: ApplicationDetails;
}) {
  const stoppable = services.filter(({ Owner }) => !isServiceReadOnly(Owner));
  const actions = [
    {
      label: t("startService"),
      effect: t("startApplicationEffect"),
      targets: stoppable.filter(({ Suspended }) => Suspended),
      run: (targets: Services) => setRunState(listIds(targets), "start"),
    },
    {
      label: t("restartService"),
      effect: t("restartApplicationEffect"),
      targets: services.filter(
        ({ Job, Suspended, Owner }) => !Job && !Suspended && hasRollouts(Owner),
      ),
      run: restartServices,
    },
    {
      label: t("stopApplication"),
      effect: t("stopApplicationEffect"),
      targets: stoppable.filter(({ Suspended }) => !Suspended),
      run: (targets: Services) => setRunState(listIds(targets), "stop"),
    },
  ];
  return (
    <>
      {actions
        .filter(({ targets }) => targets.length > 0)
        .map(({ label, effect, targets, run }) => (
          <ActionButton
            key={label}
            label={label}
            title={t("confirmAction", { action: label, name: parseApplicationId(ID).name })}
            onSubmit={() => run(targets)}
          >
            <p>{effect}</p>
            <ul class="chips">
              {targets.map(({ Name }) => (
                <li key={Name}>{Name}</li>
              ))}
            </ul>
          </ActionButton>
        ))}
      {Removable ? <RemoveButton id={ID} /> : null}
    </>
  );
}

const listIds = (services: Services): readonly string[] => services.map(({ ID }) => ID);

async function restartServices(services: Services): Promise<void> {
  for (const service of services) await restartService(service);
}

/** Names the objects of an application, and deletes them unless others have been added since. */
function RemoveButton({ id }: { readonly id: string }) {
  const [reviewed, setReviewed] = useState<ApplicationDetails>();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const action = useAction();
  const path = buildApplicationPath(id);
  const leave = (): void => navigate(buildHref("applications"));
  const review = async (): Promise<void> => {
    setReviewed((await fetchJson<ApplicationDetails>(`${path}?objects`)).value);
  };
  const remove = async (index: number, removesVolumes: boolean): Promise<void> => {
    try {
      const target = `${encodeURIComponent(id)}?cas=${index}&volumes=${removesVolumes}`;
      const { Warnings } = (await sendChange<{ Warnings: string[] }>("application-remove", target))
        .value;
      if (Warnings.length === 0) leave();
      else setWarnings(Warnings);
    } catch (failure) {
      if (!hasStatus(failure, 409)) throw failure;
      await review();
      throw new Error(t("applicationChanged"));
    }
  };
  return (
    <>
      <IfWritable>
        <RunButton action={action} tone="danger" onRun={review}>
          {t("remove")}
        </RunButton>
      </IfWritable>
      <ErrorMessage text={action.error} />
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
