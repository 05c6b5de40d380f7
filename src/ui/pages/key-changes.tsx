import { ActionDialog } from "../dialog.tsx";
import { formatNumber, formatTime, t } from "../text.ts";

export interface RecentChange {
  readonly Change: string;
  readonly Time: string | null;
  readonly Writer: string;
  readonly Kind: keyof typeof KIND_TEXTS;
  readonly Key: string;
  readonly Count: number;
  readonly Unfinished: boolean;
  readonly Reverts?: string;
}

const KIND_TEXTS = {
  bulk: "changeBulk",
  set: "changeSet",
  delete: "changeDelete",
  "delete-tree": "changeDeleteTree",
  transaction: "changeTransaction",
} as const;

/** Lets the user pick one of a folder's recent changes, which are listed newest first. */
export function ChangePicker({
  changes,
  onPick,
  onClose,
}: {
  readonly changes: readonly RecentChange[];
  readonly onPick: (id: string) => Promise<void>;
  readonly onClose: () => void;
}) {
  return (
    <ActionDialog
      label={t("showDifference")}
      title={t("undoChange")}
      onSubmit={(getField) => onPick(getField("change"))}
      onClose={onClose}
    >
      <fieldset class="choice key-changes">
        <legend>{t("recentKeyChanges")}</legend>
        {changes.map((change, at) => (
          <label key={change.Change} class="checkbox">
            <input type="radio" name="change" value={change.Change} defaultChecked={at === 0} />
            <ChangeDescription {...change} />
          </label>
        ))}
      </fieldset>
    </ActionDialog>
  );
}

function ChangeDescription(change: RecentChange) {
  const { Change, Time, Writer, Kind, Key, Count, Unfinished, Reverts } = change;
  const title = Reverts ? t("changeUndo", { id: Reverts }) : t(KIND_TEXTS[Kind]);
  const hasOtherKeys = Count > 1 && Kind !== "delete-tree";
  const details = [
    Time && formatTime(Date.parse(Time)),
    t("changeId", { id: Change }),
    t("keysThatDiffer", { count: formatNumber(Count) }),
    Unfinished && t("changeUnfinished"),
    Writer && t("writtenByToken", { id: Writer }),
  ];
  return (
    <span>
      <strong>{title}</strong> {hasOtherKeys ? `${Key}, …` : Key || "/"}
      <small>{details.filter(Boolean).join(" · ")}</small>
    </span>
  );
}
