import { useState } from "preact/hooks";
import type { GetField } from "../../changes/action.tsx";
import { sendChange } from "../../changes/send.ts";
import { CutList, CutNotice, useLimit } from "../../cut-list.tsx";
import { ActionDialog, NoticeDialog } from "../../dialog.tsx";
import { useFetched } from "../../live.ts";
import { formatNumber, t } from "../../text.ts";
import { encodeKey } from "./paths.tsx";
import { ValueDiff } from "./value-diff.tsx";
import { VersionDetails } from "./version-details.tsx";
import { describeWrite, MessageField, type WriteStamp } from "./writer.tsx";

interface Summary extends WriteStamp {
  readonly Change: string;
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

const FIRST_SHOWN = 50;

interface UndoProps {
  readonly folder: string;
  /** The ID or the index of the change. */
  readonly change: string;
  readonly onUndone: () => void;
  readonly onClose: () => void;
}

/** Shows what undoing a change would write, asks to confirm it, and then reports the result. */
export function UndoDialog({ folder, change, onUndone, onClose }: UndoProps) {
  const [limit, raiseLimit] = useLimit(FIRST_SHOWN);
  const [isPartial, setPartial] = useState(false);
  const [result, setResult] = useState<Result>();
  const target = `${encodeKey(folder)}?change=${encodeURIComponent(change)}`;
  const { value: plan, error } = useFetched<Plan>(`v1/kv-history/undo/${target}&limit=${limit}`);
  if (result !== undefined || plan === undefined)
    return (
      <NoticeDialog title={t("undoChange")} onClose={onClose}>
        {result ? <Outcome result={result} /> : <p>{error || t("loading")}</p>}
      </NoticeDialog>
    );
  const undo = async (getField: GetField): Promise<void> => {
    const { value } = await sendChange<Result>(
      "folder-undo",
      target + (isPartial ? "&partial" : ""),
      undefined,
      getField("message"),
    );
    if (value.Restored > 0) onUndone();
    setResult(value);
  };
  const [summary, ...rows] = plan;
  const keys = rows.filter((row) => "Superseded" in row);
  const index = t("atIndex", { index: String(summary.Index) });
  return (
    <ActionDialog
      label={t("undo")}
      title={t("undoChange")}
      staysOpen
      onSubmit={undo}
      onClose={onClose}
    >
      <div>
        <p>
          {describeWrite(
            summary,
            index,
            t("keysThatDiffer", { count: formatNumber(summary.Count) }),
          )}
        </p>
        {keys
          .toSorted((a, b) => Number(b.Superseded) - Number(a.Superseded))
          .map((row) => (
            <KeyDifference key={getKey(row)} row={row} isPartial={isPartial} />
          ))}
        <CutNotice remaining={summary.Count - limit} onMore={raiseLimit} />
      </div>
      <label class="checkbox">
        <input type="checkbox" onChange={(event) => setPartial(event.currentTarget.checked)} />
        {t("undoPartly")}
      </label>
      <small>{t("undoIsAtomic")}</small>
      <MessageField />
    </ActionDialog>
  );
}

const getKey = ({ Before, Current }: RevertedKey): string => (Before ?? Current)?.Key ?? "";

function KeyDifference({
  row,
  isPartial,
}: {
  readonly row: RevertedKey;
  readonly isPartial: boolean;
}) {
  const { Before, Current, Superseded } = row;
  const write = Current === null ? "willBeCreated" : "willBeReverted";
  const action = Before === null ? "willBeDeleted" : write;
  const conflict = isPartial ? "writtenAgain" : "writtenAgainBlocks";
  return (
    <VersionDetails summary={`${getKey(row)} · ${t(Superseded ? conflict : action)}`}>
      <ValueDiff before={Current?.Value} after={Before?.Value} />
    </VersionDetails>
  );
}

function Outcome({ result: { Restored, Conflicts, Purged } }: { readonly result: Result }) {
  const skipped = [...Conflicts, ...Purged];
  const isRefused = Restored === 0 && Conflicts.length > 0;
  return (
    <>
      <p>{t("keysReverted", { count: formatNumber(Restored) })}</p>
      {skipped.length > 0 && (
        <>
          <p class="notice">{t(isRefused ? "undoIsRefused" : "keysNotReverted")}</p>
          <CutList rows={skipped} limit={FIRST_SHOWN}>
            {(shown) => (
              <ul class="plain">
                {shown.map((key) => (
                  <li key={key}>{key}</li>
                ))}
              </ul>
            )}
          </CutList>
        </>
      )}
    </>
  );
}
