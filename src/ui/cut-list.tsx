// Lists that show only their first rows. Callers rank and filter the rows before they are cut.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { t } from "./text.ts";

const GROWTH_FACTOR = 4;

/** Returns the number of rows to show, and a function that raises it unless it has reached `max`. */
export function useLimit(
  initial: number,
  max = Number.POSITIVE_INFINITY,
): readonly [limit: number, raise: (() => void) | undefined] {
  const [limit, setLimit] = useState(initial);
  return [limit, limit < max ? () => setLimit(Math.min(max, limit * GROWTH_FACTOR)) : undefined];
}

interface CutNoticeProps {
  /** The number of rows that are not shown, or `some` if it is not known. */
  readonly remaining: number | "some";
  readonly onMore: (() => void) | undefined;
}

/** Says that a list is cut, and offers the rest. Renders nothing if the list is complete. */
export function CutNotice({ remaining, onMore }: CutNoticeProps) {
  if (remaining !== "some" && remaining <= 0) return null;
  return (
    <p class="empty">
      {remaining === "some" ? t("olderNotShown") : t("moreNotShown", { n: remaining })}{" "}
      {onMore && (
        <button type="button" class="link" onClick={onMore}>
          {t("showMoreRows")}
        </button>
      )}
    </p>
  );
}

interface CutListProps<Row> {
  readonly rows: readonly Row[];
  /** The number of rows that are shown at first. */
  readonly limit: number;
  readonly children: (shown: readonly Row[]) => ComponentChildren;
}

/** Cuts a list that the browser has in full. */
export function CutList<Row>({ rows, limit: initial, children }: CutListProps<Row>) {
  const [limit, raise] = useLimit(initial);
  return (
    <>
      {children(rows.slice(0, limit))}
      <CutNotice remaining={rows.length - limit} onMore={raise} />
    </>
  );
}
