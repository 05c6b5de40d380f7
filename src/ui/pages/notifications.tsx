import { useState } from "preact/hooks";
import type {
  DeliveryResult,
  NotificationStatus,
  ReceiverStatus,
  SilenceStatus,
} from "../../model/index.ts";
import { type GetField, RunButton, useAction } from "../changes/action.tsx";
import { sendChange } from "../changes/send.ts";
import {
  ErrorMessage,
  LoadingBoundary,
  PageTitle,
  Section,
  StatusBadge,
  Table,
} from "../components.tsx";
import { ActionButton } from "../dialog.tsx";
import { useLiveQuery } from "../live.ts";
import { IfWritable } from "../permissions.tsx";
import { buildHref } from "../router.ts";
import { formatTime, t } from "../text.ts";

const URL_EXAMPLES: Readonly<Record<ReceiverStatus["Type"], string>> = {
  webhook: "https://example.com/hook",
  slack: "https://hooks.slack.com/services/…",
  ntfy: "https://ntfy.sh/TOPIC",
  email: "smtp://USER@HOST:587",
  heartbeat: "https://monitor.example.com/ping/ID",
};

/** Lists and changes the receivers of notifications, and the silences. */
export function NotificationsPage() {
  const live = useLiveQuery(["v1/notify"], ([status]) => status as NotificationStatus);
  return (
    <>
      <PageTitle actions={<AddReceiverButton />}>{t("notifications")}</PageTitle>
      <LoadingBoundary live={live}>
        {({ Receivers, Silences }) => (
          <>
            <ReceiverTable receivers={Receivers} />
            <Section title={t("silences")} controls={<AddSilenceButton silences={Silences} />}>
              <SilenceTable silences={Silences} />
            </Section>
          </>
        )}
      </LoadingBoundary>
    </>
  );
}

function ReceiverTable({ receivers }: { readonly receivers: readonly ReceiverStatus[] }) {
  const action = useAction();
  const [success, setSuccess] = useState("");
  const test = async (name: string): Promise<void> => {
    setSuccess("");
    const { value } = await sendChange<DeliveryResult>("receiver-test", encodeURIComponent(name));
    const values = { name, response: value.Response };
    if (!value.Delivered) throw new Error(t("testNotDelivered", values));
    setSuccess(t("testDelivered", values));
  };
  if (receivers.length === 0) return <p class="empty panel">{t("noReceivers")}</p>;
  return (
    <>
      <Table
        label={t("notifications")}
        heads={[t("name"), t("kind"), t("address"), t("receiverDelay"), t("state"), ""]}
      >
        {receivers.map(({ Name: name, Type, Origin, To, Delay, Pending, Error: failure }) => (
          <tr key={name}>
            <th scope="row">{name}</th>
            <td>{Type}</td>
            <td>{To.join(", ") || Origin}</td>
            <td>{Delay}</td>
            <td class="reason">
              {failure === "" ? (
                t("pendingNotices", { n: Pending })
              ) : (
                <>
                  <StatusBadge status="critical" word={t("condition-failing")} /> {failure}
                </>
              )}
            </td>
            <td>
              <IfWritable>
                <RunButton action={action} onRun={() => test(name)}>
                  {t("sendTest")}
                </RunButton>
              </IfWritable>
              <ActionButton
                label={t("remove")}
                title={t("confirmAction", { action: t("remove"), name })}
                tone="danger"
                onSubmit={() => sendChange("receiver-remove", encodeURIComponent(name))}
              >
                <p>{t("removeReceiverEffect")}</p>
              </ActionButton>
            </td>
          </tr>
        ))}
      </Table>
      <p role="status">{success}</p>
      <ErrorMessage text={action.error} />
    </>
  );
}

function AddReceiverButton() {
  const [type, setType] = useState<ReceiverStatus["Type"]>("webhook");
  const save = (getField: GetField): Promise<unknown> =>
    sendChange("receiver-add", encodeURIComponent(getField("Name")), {
      ...Object.fromEntries(
        ["URL", "Secret", "From", "Delay", "UIURL"].map((name) => [name, getField(name)]),
      ),
      Type: type,
      To: getField("To")
        .split(/[\s,]+/)
        .filter(Boolean),
      Severity: getField("Severity") || "warning",
      IncludeLogs: getField("IncludeLogs") !== "",
    });
  return (
    <ActionButton label={t("addReceiver")} title={t("addReceiver")} tone="main" onSubmit={save}>
      <label>
        {t("name")}
        <input name="Name" required placeholder={t("receiverNameHint")} />
      </label>
      <label>
        {t("kind")}
        <select
          value={type}
          onChange={(event) => setType(event.currentTarget.value as typeof type)}
        >
          {Object.keys(URL_EXAMPLES).map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
      </label>
      <label>
        URL
        <input name="URL" required autocomplete="off" placeholder={URL_EXAMPLES[type]} />
      </label>
      {type === "slack" ? null : (
        <label>
          {t("receiverSecret")}
          <input name="Secret" type="password" autocomplete="new-password" />
        </label>
      )}
      {type === "email" ? (
        <>
          <label>
            {t("emailFrom")}
            <input name="From" required />
          </label>
          <label>
            {t("emailTo")}
            <input name="To" required />
          </label>
        </>
      ) : null}
      <label>
        {t("receiverDelay")}
        <input name="Delay" placeholder="1m" />
      </label>
      <label>
        {t("receiverLinks")}
        <input name="UIURL" defaultValue={new URL(".", location.origin + buildHref()).href} />
      </label>
      <label class="checkbox">
        <input type="checkbox" name="Severity" value="critical" />
        {t("criticalOnly")}
      </label>
      <label class="checkbox">
        <input type="checkbox" name="IncludeLogs" />
        {t("includeLogs")}
      </label>
    </ActionButton>
  );
}

function SilenceTable({ silences }: { readonly silences: readonly SilenceStatus[] }) {
  const action = useAction();
  const end = (match: string) => sendChange("silence-end", encodeURIComponent(match));
  if (silences.length === 0) return <p class="empty panel">{t("noSilences")}</p>;
  return (
    <>
      <Table label={t("silences")} heads={[t("name"), t("silencedUntil"), t("description"), ""]}>
        {silences.map(({ Match, Until, Comment }) => (
          <tr key={Match}>
            <th scope="row">{Match}</th>
            <td>{formatTime(Until)}</td>
            <td class="reason">{Comment}</td>
            <td>
              <IfWritable>
                <RunButton action={action} onRun={() => end(Match)}>
                  {t("endSilence")}
                </RunButton>
              </IfWritable>
            </td>
          </tr>
        ))}
      </Table>
      <ErrorMessage text={action.error} />
    </>
  );
}

function AddSilenceButton({ silences }: { readonly silences: readonly SilenceStatus[] }) {
  const [added, setAdded] = useState<SilenceStatus>();
  const save = async (getField: GetField): Promise<void> => {
    const match = encodeURIComponent(getField("Match"));
    const { value: silence } = await sendChange<SilenceStatus>("silence-add", match, {
      Duration: getField("Duration"),
      Comment: getField("Comment"),
    });
    setAdded(silence);
  };
  return (
    <>
      {added?.Unmatched && silences.some(({ Match }) => Match === added.Match) ? (
        <small role="alert">{t("silenceUnmatched", { name: added.Match })}</small>
      ) : null}
      <ActionButton label={t("addSilence")} title={t("addSilence")} onSubmit={save}>
        <label>
          {t("silenceMatch")}
          <input name="Match" required />
        </label>
        <label>
          {t("silenceDuration")}
          <input name="Duration" required defaultValue="2h" />
        </label>
        <label>
          {t("description")}
          <input name="Comment" />
        </label>
      </ActionButton>
    </>
  );
}
