import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { FilterInput, LoadingBoundary, PageTitle, STATUS_MESSAGE_KEYS } from "./components.tsx";
import { useLiveQuery } from "./live.ts";
import { useQueryParam } from "./router.ts";
import type { HealthStatus } from "./rules.ts";
import { formatNumber, type MessageKey, t } from "./text.ts";

/** Row height in pixels. Must match `main.css`. */
const ROW_HEIGHT = 60;
/**
 * Rows are fetched in multiples of this number, including some before and after the visible ones.
 */
const STEP = 50;

interface Page<Row> {
  readonly Total: number;
  readonly Found: number;
  readonly Counts: Readonly<Record<HealthStatus, number>>;
  readonly Rows: readonly Row[];
}

interface ListProps<Row> {
  /** Path of an agent endpoint that searches, sorts and paginates the list. */
  readonly path: string;
  readonly title: string;
  readonly label?: string;
  readonly filterPlaceholder: string;
  readonly keyOf: (row: Row) => string;
  readonly row: (row: Row) => ComponentChildren;
  /** Content shown when the list is empty. */
  readonly empty: ComponentChildren;
  /** Labels for the status filter. If omitted, the list has no status filter. */
  readonly states?: { readonly [S in HealthStatus]?: MessageKey };
}

/** A page with a virtualized list, which renders only the rows near the viewport. */
export function VirtualListPage<Row>({
  path,
  title,
  label = title,
  filterPlaceholder: about,
  keyOf,
  row,
  empty,
  states,
}: ListProps<Row>) {
  const [filter] = useQueryParam("filter");
  const [status] = useQueryParam("status");
  const [offset, setOffset] = useState(0);
  const query = new URLSearchParams({
    search: filter,
    status,
    offset: String(offset),
    limit: String(STEP * 3),
  });
  const live = useLiveQuery([`${path}${path.includes("?") ? "&" : "?"}${query}`], ([page]) => ({
    ...(page as Page<Row>),
    offset,
  }));
  return (
    <>
      <PageTitle count={live.value?.Found}>{title}</PageTitle>
      <div class="line">
        <FilterInput placeholder={about} />
        {states === undefined || live.value === undefined ? null : (
          <States counts={live.value.Counts} states={states} />
        )}
      </div>
      <LoadingBoundary live={live} missing={t("noSuchThing")}>
        {(page) =>
          page.Found === 0 ? (
            <div class="empty">{page.Total === 0 ? empty : t("nothingFound")}</div>
          ) : (
            <Rows
              page={page}
              from={page.offset}
              label={label}
              keyOf={keyOf}
              row={row}
              onScrollTo={setOffset}
            />
          )
        }
      </LoadingBoundary>
    </>
  );
}

/** Buttons that filter by status, each with its count. */
function States({
  counts,
  states,
}: {
  readonly counts: Page<unknown>["Counts"];
  readonly states: { readonly [S in HealthStatus]?: MessageKey };
}) {
  const [status, setStatus] = useQueryParam("status");
  const all = (Object.keys(STATUS_MESSAGE_KEYS) as HealthStatus[]).filter(
    (each) => counts[each] > 0 || each === status,
  );
  return (
    <fieldset class="states">
      <legend class="unseen">{t("onlyInState")}</legend>
      {all.map((each) => (
        <button
          key={each}
          type="button"
          class={each}
          aria-pressed={each === status}
          onClick={() => setStatus(each === status ? "" : each)}
        >
          {t(states[each] ?? STATUS_MESSAGE_KEYS[each])} {formatNumber(counts[each])}
        </button>
      ))}
    </fieldset>
  );
}

interface RowsProps<Row> extends Pick<ListProps<Row>, "keyOf" | "row"> {
  readonly page: Page<Row>;
  /** Index of the first loaded row. */
  readonly from: number;
  readonly label: string;
  readonly onScrollTo: (offset: number) => void;
}

function Rows<Row>({ page, from, label, keyOf, row, onScrollTo: onLook }: RowsProps<Row>) {
  const list = useRef<HTMLUListElement>(null);
  useEffect(() => {
    const updateOffset = (): void => {
      const above = -(list.current?.getBoundingClientRect().top ?? 0) / ROW_HEIGHT;
      onLook(Math.max(0, Math.floor(above / STEP - 0.5) * STEP));
    };
    updateOffset();
    addEventListener("scroll", updateOffset, { passive: true });
    return () => removeEventListener("scroll", updateOffset);
  }, []);
  const remaining = Math.max(0, page.Found - from - page.Rows.length);
  return (
    <ul
      ref={list}
      class="rows"
      aria-label={label}
      style={{ paddingTop: `${from * ROW_HEIGHT}px`, paddingBottom: `${remaining * ROW_HEIGHT}px` }}
    >
      {page.Rows.map((each, at) => (
        <li key={keyOf(each)} aria-setsize={page.Found} aria-posinset={from + at + 1}>
          {row(each)}
        </li>
      ))}
    </ul>
  );
}
