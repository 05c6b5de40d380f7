import { listPathChanges, type PathChange } from "../../../lib/util/path-changes.ts";
import { CutList } from "../../cut-list.tsx";
import { DIFF_CONTEXT_LINES, DiffView } from "../../editor/diff-view.tsx";
import { decodeTextValue } from "../../rules.ts";
import { t } from "../../text.ts";
import { parseJson } from "./value-rules.ts";

const FIRST_SHOWN_PATHS = 20;
/** The line diff shows a longer value in full. */
const MAX_VALUE_LENGTH = 200;

interface ValueDiffProps {
  /** The values in base64. A key that is absent or empty has none. */
  readonly before: string | null | undefined;
  readonly after: string | null | undefined;
}

/** Shows how two values of a key differ: by path if both are JSON documents, and then by line. */
export function ValueDiff(values: ValueDiffProps) {
  const before = decodeTextValue(values.before ?? null);
  const after = decodeTextValue(values.after ?? null);
  if (before === undefined || after === undefined) return <p class="empty">{t("noTextDiff")}</p>;
  const changes = compareDocuments(before, after);
  return (
    <>
      {changes.length === 0 ? null : (
        <CutList rows={changes} limit={FIRST_SHOWN_PATHS}>
          {(shown) => (
            <ul class="plain" aria-label={t("changedPaths")}>
              {shown.map((change) => (
                <li key={change.path}>
                  <code>{change.path}</code>: {formatValue(change.before)} →{" "}
                  {formatValue(change.after)}
                </li>
              ))}
            </ul>
          )}
        </CutList>
      )}
      <DiffView before={before} after={after} context={DIFF_CONTEXT_LINES} />
    </>
  );
}

function compareDocuments(before: string, after: string): readonly PathChange[] {
  const [earlier, later] = [parseJson(before), parseJson(after)];
  if ("error" in earlier || "error" in later) return [];
  try {
    return listPathChanges(earlier.value, later.value);
  } catch (error) {
    // The documents are nested too deeply for the stack.
    if (error instanceof RangeError) return [];
    throw error;
  }
}

function formatValue(value: unknown): string {
  if (value === undefined) return t("absentValue");
  const text = JSON.stringify(value);
  return text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH)}…` : text;
}
