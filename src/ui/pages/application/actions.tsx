import type { ApplicationDetails, ApplicationService } from "../../../model/workload/index.ts";
import { sendJson } from "../../api.ts";
import { ActionButton } from "../../dialog.tsx";
import { t } from "../../text.ts";
import { hasRollouts, isServiceReadOnly, restartService } from "../service/actions.tsx";
import { parseApplicationId } from "./identity.ts";
import { RemoveButton } from "./removal.tsx";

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
      run: (targets: Services) => setRunState(targets, "start"),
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
      run: (targets: Services) => setRunState(targets, "stop"),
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

function setRunState(services: Services, action: "start" | "stop"): Promise<void> {
  return sendJson("POST", "v1/workload/run-state", {
    serviceIds: services.map(({ ID }) => ID),
    action,
  });
}

async function restartServices(services: Services): Promise<void> {
  for (const service of services) await restartService(service);
}
