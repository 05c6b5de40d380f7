import { useState } from "preact/hooks";
import { fetchJson, ResponseError, sendJson } from "../api.ts";
import { ActionDialog, Dialog } from "../dialog.tsx";
import { DIFF_CONTEXT_LINES, DiffView } from "../editor/diff-view.tsx";
import { IfWritable } from "../permissions.tsx";
import { decodeTextValue } from "../rules.ts";
import { formatNumber, formatTime, t } from "../text.ts";
import { ChangePicker, type RecentChange } from "./key-changes.tsx";

interface Summary {
  readonly Change: string;
  readonly Index: number;
  readonly Time: string | null;
  readonly Writer: string;
  readonly Count: number;
}
interface Entry {
  readonly Key: string;
  readonly Value: string | null;
}
interface RevertedKey {
  readonly Before: Entry | null;
  readonly Current: Entry | null;
  readonly Superseded: boolean;
}
type Plan = readonly [Summary, ...(RevertedKey | { readonly PurgedBase64: string })[]];
interface Result {
  readonly Restored: number;
  readonly Conflicts: readonly string[];
  readonly Purged: readonly string[];
}
interface Outcome {
  readonly message: string;
  readonly skipped?: readonly string[];
}

const MAX_SHOWN_KEYS = 50;

/** Lists a folder's recent changes, shows what undoing one would write, and asks to confirm it. */
export function UndoButton({ folder, path }: { readonly folder: string; readonly path: string }) {
  const [changes, setChanges] = useState<readonly RecentChange[]>();
  const [plan, setPlan] = useState<Plan>();
  const [outcome, setOutcome] = useState<Outcome>();
  const loadChanges = async (): Promise<void> => {
    try {
      const listPath = `${path.replace("/undo/", "/changes/")}?recurse`;
      const { value } = await fetchJson<readonly RecentChange[]>(listPath);
      if (value.length > 0) setChanges(value);
      else setOutcome({ message: t("noKeyChanges") });
    } catch (error) {
      setOutcome({
        message: error instanceof ResponseError ? error.message : t("notReachedNothingDone"),
      });
    }
  };
  const loadPlan = async (id: string): Promise<void> => {
    setPlan((await fetchJson<Plan>(`${path}?change=${id}&limit=${MAX_SHOWN_KEYS}`)).value);
  };
  const undo = async ([{ Change }]: Plan, allowsPartial: boolean): Promise<void> => {
    const { Restored, Conflicts, Purged } = await sendJson<Result>(
      "PUT",
      `${path}?change=${Change}${allowsPartial ? "&partial" : ""}`,
    );
    const message = t("keysReverted", { count: formatNumber(Restored) });
    setPlan(undefined);
    setOutcome({ message, skipped: [...Conflicts, ...Purged] });
  };
  return (
    <IfWritable rule={["key", folder]}>
      <button type="button" onClick={loadChanges}>
        {t("undoChange")}
      </button>
      {changes && (
        <ChangePicker changes={changes} onPick={loadPlan} onClose={() => setChanges(undefined)} />
      )}
      {plan && (
        <ActionDialog
          label={t("undo")}
          title={t("undoChange")}
          onSubmit={(getField) => undo(plan, getField("partial") !== "")}
          onClose={() => setPlan(undefined)}
        >
          <PlanView plan={plan} />
          <label class="checkbox">
            <input type="checkbox" name="partial" />
            {t("undoPartly")}
          </label>
          <p class="hint">{t("undoIsAtomic")}</p>
        </ActionDialog>
      )}
      {outcome && <OutcomeDialog {...outcome} onClose={() => setOutcome(undefined)} />}
    </IfWritable>
  );
}

function PlanView({ plan: [{ Index, Time, Writer, Count }, ...rows] }: { readonly plan: Plan }) {
  const keys = rows.filter((row) => "Superseded" in row);
  const details = [
    Time && formatTime(Date.parse(Time)),
    t("atIndex", { index: String(Index) }),
    Writer && t("writtenByToken", { id: Writer }),
    t("keysThatDiffer", { count: formatNumber(Count) }),
  ];
  return (
    <div>
      <p>{details.filter(Boolean).join(" · ")}</p>
      {keys.map((row, at) => (
        <KeyDifference key={at} {...row} />
      ))}
      <Remainder total={Count} />
    </div>
  );
}

function KeyDifference({ Before, Current, Superseded }: RevertedKey) {
  const [now, earlier] = [Current, Before].map((entry) => decodeTextValue(entry?.Value ?? null));
  const write = Current === null ? "willBeCreated" : "willBeReverted";
  const action = Before === null ? "willBeDeleted" : write;
  return (
    <details class="version">
      <summary>{`${(Before ?? Current)?.Key} · ${t(Superseded ? "writtenAgain" : action)}`}</summary>
      {now === undefined || earlier === undefined ? (
        <p class="empty">{t("noTextDiff")}</p>
      ) : (
        <DiffView before={now} after={earlier} context={DIFF_CONTEXT_LINES} />
      )}
    </details>
  );
}

function OutcomeDialog({
  message,
  skipped = [],
  onClose,
}: Outcome & { readonly onClose: () => void }) {
  return (
    <Dialog label={t("undoChange")} onClose={onClose}>
      <h2>{t("undoChange")}</h2>
      <p>{message}</p>
      {skipped.length > 0 && (
        <>
          <p class="notice">{t("keysNotReverted")}</p>
          <ul>
            {skipped.slice(0, MAX_SHOWN_KEYS).map((key) => (
              <li key={key}>{key}</li>
            ))}
          </ul>
          <Remainder total={skipped.length} />
        </>
      )}
      <div class="line buttons">
        <button type="button" onClick={onClose}>
          {t("close")}
        </button>
      </div>
    </Dialog>
  );
}

function Remainder({ total }: { readonly total: number }) {
  if (total <= MAX_SHOWN_KEYS) return null;
  return <p>{t("keysNotShown", { count: formatNumber(total - MAX_SHOWN_KEYS) })}</p>;
}
