import { useState } from "preact/hooks";
import { fetchJson, ResponseError, sendJson, useFetchedList, useMutation } from "../api.ts";
import { ErrorMessage, LoadingBoundary, PageTitle, PropertyList } from "../components.tsx";
import { DiffView } from "../editor/diff-view.tsx";
import { CodeEditor, detectLanguage } from "../editor/editor.tsx";
import { useLiveQuery } from "../live.ts";
import { IfWritable } from "../permissions.tsx";
import { buildHref, buildServiceHref, navigate } from "../router.ts";
import { decodeBase64, decodeTextValue } from "../rules.ts";
import { formatBytes, formatTime, t } from "../text.ts";
import { buildKeyApiPath, buildKeyHref, KeyBreadcrumbs } from "./keys.tsx";
import { LockHolder } from "./lock-holder.tsx";

interface Entry {
  readonly Key: string;
  readonly Value: string | null;
  readonly Flags: string;
  readonly ExpiresAfter?: string | undefined;
  readonly Session?: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}
interface Draft {
  readonly text: string;
  /** The version of the key that saving the draft replaces. */
  readonly base: Entry;
}
type SetDraft = (draft: Draft | undefined) => void;
/** The overwritten value, saved for undo. */
interface UndoState {
  readonly text: string;
  /** The value that replaced it. Undo applies only while the key still has this value. */
  readonly written: string;
}
interface Version {
  readonly Index: number;
  readonly Time: string | null;
  readonly Writer: string;
  readonly Service?: string;
  readonly Action: keyof typeof ACTION_TEXTS;
  readonly Value?: string;
  readonly Flags?: string;
}

const MAX_VERSIONS = 30;
const ACTION_TEXTS = {
  set: "written",
  lock: "locked",
  unlock: "unlocked",
  delete: "deleted",
  "delete-tree": "deleted",
  expire: "keyExpired",
  "session-delete": "deletedWithSession",
  "session-unlock": "unlockedWithSession",
} as const;

/**
 * Page for viewing and editing a key. Writes use check-and-set, so concurrent changes are not
 * overwritten.
 */
export function KvEditorPage({ name }: { readonly name: string }) {
  const live = useLiveQuery(
    [buildKeyApiPath(name, "expiry")],
    ([entries]) => (entries as readonly Entry[])[0],
  );
  // The page holds the draft, so that it outlasts a failed read and the deletion of the key.
  const [lastDraft, setDraft] = useState<Draft>();
  const draft = lastDraft?.base.Key === name ? lastDraft : undefined;
  return (
    <>
      <KeyBreadcrumbs of={name} />
      <PageTitle>{name}</PageTitle>
      {live.status === 404 && draft !== undefined ? (
        <DeletedKeyDraft draft={draft} setDraft={setDraft} />
      ) : (
        <LoadingBoundary live={live} missing={t("noSuchKey")}>
          {(entry) => entry && <Value entry={entry} draft={draft} setDraft={setDraft} />}
        </LoadingBoundary>
      )}
      <Versions name={name} current={live.value} />
    </>
  );
}

/** Reads a key. Returns `undefined` if it does not exist. */
async function fetchEntry(name: string): Promise<Entry | undefined> {
  try {
    return (await fetchJson<readonly Entry[]>(buildKeyApiPath(name, "expiry"))).value[0];
  } catch (error) {
    if (error instanceof ResponseError && error.status === 404) return undefined;
    throw error;
  }
}

async function write(
  { Key, Flags, ExpiresAfter }: Pick<Entry, "Key" | "Flags" | "ExpiresAfter">,
  body: string | Uint8Array<ArrayBuffer>,
  index: number,
): Promise<boolean> {
  const lifetime = ExpiresAfter ? `&expires-after=${encodeURIComponent(ExpiresAfter)}` : "";
  return (
    await fetchJson<boolean>(buildKeyApiPath(Key, `cas=${index}&flags=${Flags}${lifetime}`), {
      method: "PUT",
      body,
    })
  ).value;
}

/** Keeps the editor open after another client has deleted the key. */
function DeletedKeyDraft({
  draft,
  setDraft,
}: {
  readonly draft: Draft;
  readonly setDraft: SetDraft;
}) {
  const [run, error] = useMutation();
  const create = (): void =>
    run(async () => {
      if (!(await write(draft.base, draft.text, 0))) return t("keyIsThere");
      setDraft(undefined);
      return undefined;
    });
  return (
    <>
      <p class="notice">{t("deletedMeanwhile")}</p>
      <Editor
        name={draft.base.Key}
        draft={draft.text}
        now=""
        onText={(text) => setDraft({ ...draft, text })}
      />
      <ErrorMessage text={error} />
      <p class="line">
        <button type="button" class="main" onClick={create}>
          {t("save")}
        </button>
        <button type="button" onClick={() => setDraft(undefined)}>
          {t("cancel")}
        </button>
      </p>
    </>
  );
}

function Value({
  entry,
  draft,
  setDraft,
}: {
  readonly entry: Entry;
  readonly draft: Draft | undefined;
  readonly setDraft: SetDraft;
}) {
  const text = decodeTextValue(entry.Value);
  const [before, setBefore] = useState<UndoState>();
  const [run, error] = useMutation();
  const save = (): void =>
    run(async () => {
      if (draft === undefined || text === undefined) return undefined;
      if (!(await write(entry, draft.text, draft.base.ModifyIndex))) {
        setDraft({ ...draft, base: entry });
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
      const now = await fetchEntry(entry.Key);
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
            <button type="button" class="main" onClick={() => setDraft({ text, base: entry })}>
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
          [
            t("keyLifetime"),
            entry.ExpiresAfter
              ? t("afterLastWrite", { time: entry.ExpiresAfter })
              : t("permanentKey"),
          ],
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

/** Lists the key's history. Each earlier value can be restored. */
function Versions({
  name,
  current,
}: {
  readonly name: string;
  readonly current: Entry | undefined;
}) {
  const index = current?.ModifyIndex ?? 0;
  const path = buildKeyApiPath(name, `limit=${MAX_VERSIONS + 1}`);
  const versionsPath = path.replace("v1/kv/", "v1/kv-history/versions/");
  const versions = useFetchedList<Version>(versionsPath, String(index));
  const [run, error] = useMutation();
  const restore = ({ Value = "", Flags = "0" }: Version): void =>
    run(async () => {
      // The history is fetched separately, so it may show changes that `current` lacks.
      const shownIndex = Math.max(index, versions[0]?.Index ?? 0);
      const entry = shownIndex > index ? await fetchEntry(name) : current;
      const expectedIndex = entry?.ModifyIndex ?? 0;
      const isRestored =
        expectedIndex <= shownIndex &&
        (await write({ ...entry, Key: name, Flags }, decodeBase64(Value), expectedIndex));
      return isRestored ? undefined : t("changedMeanwhile");
    });
  // The oldest row only supplies the earlier value of the next one.
  const changes = versions
    .slice(1)
    .map((before, at) => ({ before, after: versions[at] ?? before }));
  if (changes.length === 0) return null;
  return (
    <section>
      <h2>{t("history")}</h2>
      <ErrorMessage text={error} />
      {changes.map(({ before, after }) => (
        <details key={`${before.Index}-${after.Index}`} class="version">
          <summary>{describeChange(before, after)}</summary>
          {after.Service === undefined ? null : (
            <p>
              <a href={buildServiceHref(after.Service)}>
                {t("namedService", { name: after.Service })}
              </a>
            </p>
          )}
          <Change before={before} after={after} />
          {before.Value === undefined ? null : (
            <IfWritable rule={["key", name]}>
              <button type="button" onClick={() => restore(before)}>
                {t("bringBack")}
              </button>
            </IfWritable>
          )}
        </details>
      ))}
      <p class="empty">{t("changesAfter", { index: String(versions.at(-1)?.Index) })}</p>
    </section>
  );
}

function describeChange(
  before: Version,
  { Time, Index, Action, Value, Writer, Service }: Version,
): string {
  const isNew = Action === "set" && before.Value === undefined && Value !== undefined;
  const parts = [
    Time && formatTime(Date.parse(Time)),
    t("atIndex", { index: String(Index) }),
    t(isNew ? "created" : ACTION_TEXTS[Action]),
    Service && t("namedService", { name: Service }),
    Writer && t("writtenByToken", { id: Writer }),
  ];
  return parts.filter(Boolean).join(" · ");
}

function Change(change: { readonly before: Version; readonly after: Version }) {
  const before = decodeTextValue(change.before.Value ?? null);
  const after = decodeTextValue(change.after.Value ?? null);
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
