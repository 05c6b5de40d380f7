import { useState } from "preact/hooks";
import { CutNotice, useLimit } from "../../cut-list.tsx";
import { ActionDialog, NoticeDialog } from "../../dialog.tsx";
import { useFetched } from "../../live.ts";
import { IfWritable } from "../../permissions.tsx";
import { formatNumber, t } from "../../text.ts";
import { encodeKey } from "./paths.tsx";
import { describeWrite, type WriteStamp } from "./writer.tsx";

interface RecentChange extends WriteStamp {
  readonly Change: string;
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

const FIRST_SHOWN = 20;

interface PickerProps {
  readonly folder: string;
  readonly onPick: (change: string) => void;
}

/** Lets the user pick one of a folder's recent changes, which are listed newest first. */
export function ChangePickerButton(props: PickerProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <IfWritable rule={["folder", props.folder]}>
      <button type="button" onClick={() => setOpen(true)}>
        {t("undoChange")}
      </button>
      {isOpen ? <ChangePicker {...props} onClose={() => setOpen(false)} /> : null}
    </IfWritable>
  );
}

function ChangePicker({ folder, onPick, onClose }: PickerProps & { readonly onClose: () => void }) {
  const [limit, raiseLimit] = useLimit(FIRST_SHOWN);
  const path = `v1/kv-history/changes/${encodeKey(folder)}?recurse&limit=${limit + 1}`;
  const { value: changes, error } = useFetched<readonly RecentChange[]>(path);
  if (changes === undefined || changes.length === 0)
    return (
      <NoticeDialog title={t("undoChange")} onClose={onClose}>
        <p>{changes ? t("noKeyChanges") : error || t("loading")}</p>
      </NoticeDialog>
    );
  return (
    <ActionDialog
      label={t("showDifference")}
      title={t("undoChange")}
      onSubmit={async (getField) => onPick(getField("change"))}
      onClose={onClose}
    >
      <fieldset class="choice key-changes">
        <legend>{t("recentKeyChanges")}</legend>
        {changes.slice(0, limit).map((change, at) => (
          <label key={change.Change} class="checkbox">
            <input type="radio" name="change" value={change.Change} defaultChecked={at === 0} />
            <ChangeDescription {...change} />
          </label>
        ))}
      </fieldset>
      {changes.length > limit ? <CutNotice remaining="some" onMore={raiseLimit} /> : null}
    </ActionDialog>
  );
}

function ChangeDescription(change: RecentChange) {
  const { Change, Kind, Key, Count, Unfinished, Reverts } = change;
  const title = Reverts ? t("changeUndo", { id: Reverts }) : t(KIND_TEXTS[Kind]);
  const hasOtherKeys = Count > 1 && Kind !== "delete-tree";
  const details = describeWrite(
    change,
    t("changeId", { id: Change }),
    t("keysThatDiffer", { count: formatNumber(Count) }),
    Unfinished && t("changeUnfinished"),
  );
  return (
    <span>
      <strong>{title}</strong> {hasOtherKeys ? `${Key}, …` : Key || "/"}
      <small>{details}</small>
    </span>
  );
}
