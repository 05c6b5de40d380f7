import { useState } from "preact/hooks";
import type { JournalEventJson } from "../../model/index.ts";
import { fetchJson, sendJson, useMutation } from "../api.ts";
import { ErrorMessage, LoadingBoundary, PageTitle, PropertyList } from "../components.tsx";
import { DiffView } from "../editor/diff-view.tsx";
import { CodeEditor, detectLanguage } from "../editor/editor.tsx";
import { useJournalHistory } from "../journal.ts";
import { useLiveQuery } from "../live.ts";
import { IfWritable } from "../permissions.tsx";
import { buildHref, navigate } from "../router.ts";
import { decodeBase64, decodeTextValue } from "../rules.ts";
import { formatBytes, formatTime, t } from "../text.ts";
import { buildKeyApiPath, buildKeyHref, KeyBreadcrumbs } from "./keys.tsx";
import { LockHolder } from "./lock-holder.tsx";

interface Entry {
  readonly Key: string;
  readonly Value: string | null;
  readonly Flags: number;
  readonly Session?: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}
/** The overwritten value, saved for undo. */
interface UndoState {
  readonly text: string;
  /** The value that replaced it. Undo applies only while the key still has this value. */
  readonly written: string;
}

/**
 * Page for viewing and editing a key. Writes use check-and-set, so concurrent changes are not
 * overwritten.
 */
export function KvEditorPage({ name }: { readonly name: string }) {
  const live = useLiveQuery(
    [buildKeyApiPath(name)],
    ([entries]) => (entries as readonly Entry[])[0],
  );
  return (
    <>
      <KeyBreadcrumbs of={name} />
      <PageTitle>{name}</PageTitle>
      <LoadingBoundary live={live} missing={t("noSuchKey")}>
        {(entry) => (entry === undefined ? null : <Value entry={entry} />)}
      </LoadingBoundary>
      <Versions name={name} index={live.value?.ModifyIndex ?? 0} flags={live.value?.Flags ?? 0} />
    </>
  );
}

async function write(
  { Key, Flags }: Pick<Entry, "Key" | "Flags">,
  body: string | Uint8Array<ArrayBuffer>,
  index: number,
): Promise<boolean> {
  return (
    await fetchJson<boolean>(buildKeyApiPath(Key, `cas=${index}&flags=${Flags}`), {
      method: "PUT",
      body,
    })
  ).value;
}

function Value({ entry }: { readonly entry: Entry }) {
  const text = decodeTextValue(entry.Value);
  const [draft, setDraft] = useState<{ readonly text: string; readonly index: number }>();
  const [before, setBefore] = useState<UndoState>();
  const [run, error] = useMutation();
  const save = (): void =>
    run(async () => {
      if (draft === undefined || text === undefined) return undefined;
      if (!(await write(entry, draft.text, draft.index))) {
        setDraft({ ...draft, index: entry.ModifyIndex });
        return t("changedMeanwhile");
      }
      setBefore({ text, written: draft.text });
      setDraft(undefined);
      return undefined;
    });
  /**
   * Restores the key's previous value. It reads the key again first, because the displayed entry
   * may be older than the write that is being undone.
   */
  const undo = ({ text: old, written }: UndoState): void =>
    run(async () => {
      const now = (await fetchJson<readonly Entry[]>(buildKeyApiPath(entry.Key))).value[0];
      if (
        now === undefined ||
        decodeTextValue(now.Value) !== written ||
        !(await write(entry, old, now.ModifyIndex))
      )
        return t("notUndone");
      setBefore(undefined);
      return undefined;
    });
  return (
    <>
      {text === undefined ? (
        <p class="notice">
          {t("noText", { size: formatBytes(decodeBase64(entry.Value ?? "").length) })}
        </p>
      ) : null}
      {text === undefined || draft !== undefined ? null : (
        <StoredValue name={entry.Key} text={text} />
      )}
      {draft === undefined || text === undefined ? null : (
        <Editor
          name={entry.Key}
          draft={draft.text}
          now={text}
          onText={(changed) => setDraft({ ...draft, text: changed })}
        />
      )}
      <ErrorMessage text={error} />
      <IfWritable rule={["key", entry.Key]}>
        <p class="line">
          {draft === undefined ? null : (
            <button type="button" class="main" disabled={draft.text === text} onClick={save}>
              {t("save")}
            </button>
          )}
          {draft === undefined ? null : (
            <button type="button" onClick={() => setDraft(undefined)}>
              {t("cancel")}
            </button>
          )}
          {text === undefined || draft !== undefined ? null : (
            <button
              type="button"
              class="main"
              onClick={() => setDraft({ text, index: entry.ModifyIndex })}
            >
              {t("edit")}
            </button>
          )}
          {before === undefined || draft !== undefined ? null : (
            <button type="button" onClick={() => undo(before)}>
              {t("undo")}
            </button>
          )}
          {draft === undefined ? (
            <button type="button" onClick={() => run(() => remove(entry))}>
              {t("delete")}
            </button>
          ) : null}
        </p>
      </IfWritable>
      <PropertyList
        of={[
          [t("size"), formatBytes(decodeBase64(entry.Value ?? "").length)],
          [t("changedAtIndex"), String(entry.ModifyIndex)],
          [t("createdAtIndex"), String(entry.CreateIndex)],
          [
            t("lockedBy"),
            entry.Session ? (
              <LockHolder key={entry.Session} sessionId={entry.Session} />
            ) : (
              t("nobody")
            ),
          ],
        ]}
      />
    </>
  );
}

/** Shows a value, with highlighting if it is JSON or YAML. */
function StoredValue({ name, text }: { readonly name: string; readonly text: string }) {
  const language = detectLanguage(name, text);
  if (language === "text") return <pre class="value">{text === "" ? t("emptyValue") : text}</pre>;
  return <CodeEditor label={t("keyValue")} language={language} value={text} />;
}

/** Editor for the new value, with a diff against the current one. */
function Editor({
  name,
  draft,
  now,
  onText,
}: {
  readonly name: string;
  readonly draft: string;
  readonly now: string;
  readonly onText: (text: string) => void;
}) {
  return (
    <>
      <CodeEditor
        label={t("newValue")}
        language={detectLanguage(name, now)}
        value={draft}
        onChange={onText}
      />
      {draft === now ? null : (
        <>
          <h2>{t("whatChanges")}</h2>
          <DiffView before={now} after={draft} />
        </>
      )}
    </>
  );
}

/** Lists the key's recent writes from the journal. Each earlier value can be restored. */
function Versions({
  name,
  index,
  flags,
}: {
  readonly name: string;
  readonly index: number;
  readonly flags: number;
}) {
  const events = useJournalHistory(
    `key=${encodeURIComponent(name)}&values&limit=30`,
    String(index),
  );
  const [run, error] = useMutation();
  const restore = (value: string): void =>
    run(async () =>
      (await write({ Key: name, Flags: flags }, decodeBase64(value), index))
        ? undefined
        : t("changedMeanwhile"),
    );
  if (events.length === 0) return null;
  return (
    <section>
      <h2>{t("history")}</h2>
      <ErrorMessage text={error} />
      {events.map((event) => (
        <details key={event.ID} class="version">
          <summary>
            {formatTime(Date.parse(event.Time))} ·{" "}
            {t("atIndex", { index: String(event.Index ?? 0) })} · {t(getChangeTextName(event))}
          </summary>
          <Change event={event} />
          {event.ValueBefore === undefined ? null : (
            <IfWritable rule={["key", name]}>
              <button type="button" onClick={() => restore(event.ValueBefore ?? "")}>
                {t("bringBack")}
              </button>
            </IfWritable>
          )}
        </details>
      ))}
    </section>
  );
}

function getChangeTextName({ Change, ValueBefore }: JournalEventJson) {
  if (Change === "delete" || Change === "delete-tree") return "deleted";
  if (Change === "lock") return "locked";
  if (Change === "unlock") return "unlocked";
  return ValueBefore === undefined ? "created" : "written";
}

function Change({ event: { Value, ValueBefore } }: { readonly event: JournalEventJson }) {
  const [before, after] = [decodeTextValue(ValueBefore ?? null), decodeTextValue(Value ?? null)];
  return before === undefined || after === undefined ? (
    <p class="empty">{t("noTextDiff")}</p>
  ) : (
    <DiffView before={before} after={after} />
  );
}

async function remove({ Key, ModifyIndex }: Entry): Promise<string | undefined> {
  if (!confirm(t("deleteReally", { name: Key }))) return undefined;
  if (!(await sendJson<boolean>("DELETE", buildKeyApiPath(Key, `cas=${ModifyIndex}`))))
    return t("changedMeanwhile");
  const directory = Key.slice(0, Key.lastIndexOf("/") + 1);
  navigate(directory === "" ? buildHref("kv") : buildKeyHref(directory));
  return undefined;
}
