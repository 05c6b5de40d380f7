import { useState } from "preact/hooks";
import { RunButton, useAction } from "../../changes/action.tsx";
import type { DraftSlot } from "../../changes/drafts.ts";
import { ErrorMessage } from "../../components.tsx";
import { ActionDialog } from "../../dialog.tsx";
import { DiffView } from "../../editor/diff-view.tsx";
import { CodeEditor, detectLanguage } from "../../editor/editor.tsx";
import { decodeTextValue, encodeBase64 } from "../../rules.ts";
import { t } from "../../text.ts";
import { type Entry, writeKey } from "./entry.ts";
import { findJsonError } from "./value-rules.ts";
import { MessageField } from "./writer.tsx";

export interface KeyDraft {
  readonly text: string;
  readonly message: string;
  /** The version of the key that saving the draft replaces. */
  readonly base: Entry;
}

/** A save that can be undone. */
export interface Save {
  readonly replaced: Entry;
  /** The index of the save. The undo applies only while the key still has it. */
  readonly index: number;
}

interface KeyEditorProps {
  readonly draft: KeyDraft;
  readonly slot: DraftSlot<KeyDraft>;
  /** The key as it is now, or `undefined` if it has been deleted. */
  readonly current: Entry | undefined;
  readonly onSaved: (save: Save | undefined) => void;
}

/** Edits a key's value, with a diff against the current one. */
export function KeyEditor({ draft, slot, current, onSaved }: KeyEditorProps) {
  const { base, text, message } = draft;
  const action = useAction();
  const [hasConflict, setConflict] = useState(false);
  const [doubt, setDoubt] = useState<{ readonly error: string; readonly replaced?: Entry }>();
  const now = decodeTextValue(current?.Value ?? null) ?? "";
  const original = decodeTextValue(base.Value) ?? "";

  const save = async (replaced: Entry | undefined): Promise<void> => {
    const expectedIndex = replaced?.ModifyIndex ?? 0;
    const index = await writeKey("key-save", {
      ...(replaced ?? base),
      value: text,
      expectedIndex,
      message,
    });
    setConflict(index === undefined);
    if (index === undefined) throw new Error(t("keyConflict"));
    onSaved(replaced && { replaced, index });
    const typedSince = slot.read()?.text ?? text;
    if (typedSince === text) return slot.discard();
    const saved = {
      ...(replaced ?? base),
      Value: encodeBase64(new TextEncoder().encode(text)),
      ModifyIndex: index,
    };
    slot.set({ text: typedSince, message: "", base: saved });
  };
  const checkAndSave = async (replaced: Entry | undefined): Promise<void> => {
    const error = findJsonError(base.Key, original, text);
    if (error === undefined) await save(replaced);
    else setDoubt({ error, ...(replaced && { replaced }) });
  };
  return (
    <>
      {current === undefined ? <p class="notice">{t("deletedMeanwhile")}</p> : null}
      <CodeEditor
        label={t("newValue")}
        language={detectLanguage(base.Key, original)}
        value={text}
        takesFocus
        onChange={(changed) => slot.set({ ...draft, text: changed }, changed !== original)}
      />
      {text === now ? null : (
        <>
          <h2>{t("whatChanges")}</h2>
          <DiffView before={now} after={text} />
        </>
      )}
      <MessageField
        value={message}
        onChange={(changed) => slot.set({ ...draft, message: changed })}
      />
      <ErrorMessage text={action.error} />
      <p class="line">
        <RunButton
          action={action}
          tone="main"
          disabled={current !== undefined && text === now}
          onRun={() => checkAndSave(current && base)}
        >
          {t("save")}
        </RunButton>
        <button type="button" onClick={slot.discard}>
          {t("cancel")}
        </button>
        {hasConflict && current !== undefined && current.ModifyIndex !== base.ModifyIndex ? (
          <RunButton action={action} tone="danger" onRun={() => checkAndSave(current)}>
            {t("overwrite")}
          </RunButton>
        ) : null}
      </p>
      {doubt && (
        <ActionDialog
          label={t("saveAnyway")}
          title={t("notJsonTitle")}
          tone="danger"
          onSubmit={() => save(doubt.replaced)}
          onClose={() => setDoubt(undefined)}
        >
          <p>{t("notJsonEffect", { reason: doubt.error })}</p>
        </ActionDialog>
      )}
    </>
  );
}
