import { useLayoutEffect, useRef } from "preact/hooks";
import { ErrorMessage } from "../components.tsx";
import { useModule } from "../on-demand.ts";
import type { Editor, EditorLanguage } from "./codemirror.ts";

interface CodeEditorProps {
  /** The accessible name of the text box. */
  readonly label: string;
  readonly value: string;
  readonly language: EditorLanguage;
  /** If absent, the text is read-only. */
  readonly onChange?: ((text: string) => void) | undefined;
  /** Moves the focus into the editor when it appears. */
  readonly takesFocus?: boolean;
  /** A one-based line, which is selected whenever this object is replaced. */
  readonly selection?: { readonly line: number } | undefined;
}

/** A text editor or viewer with syntax highlighting and line numbers. */
export function CodeEditor(props: CodeEditorProps) {
  const { label, value, language, onChange, takesFocus, selection } = props;
  const [library, error] = useModule(() => import("./codemirror.ts"));
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<Editor | undefined>(undefined);
  const latestOnChange = useRef(onChange);
  latestOnChange.current = onChange;
  const isReadOnly = onChange === undefined;
  // The host holds the focus until the editor has loaded, so that typing fires no shortcuts.
  useLayoutEffect(() => {
    if (takesFocus) host.current?.focus();
  }, []);
  useLayoutEffect(() => {
    if (library === undefined || host.current === null) return undefined;
    const report = (text: string): void => latestOnChange.current?.(text);
    const options = { label, language, onChange: isReadOnly ? undefined : report };
    const created = library.createEditor(host.current, options);
    created.setText(value);
    if (document.activeElement === host.current) created.focus();
    editor.current = created;
    return () => created.destroy();
  }, [library, label, language, isReadOnly]);
  useLayoutEffect(() => editor.current?.setText(value), [value]);
  useLayoutEffect(() => selection && editor.current?.selectLine(selection.line), [selection]);
  return (
    <>
      {/* biome-ignore lint/a11y/noStaticElementInteractions: keeps typing from the page's shortcuts */}
      <div
        ref={host}
        tabIndex={-1}
        class={isReadOnly ? "editor" : "editor writable"}
        onKeyDown={(event) => event.stopPropagation()}
      />
      <ErrorMessage text={error} />
    </>
  );
}

/** Chooses the highlighting for a file or key from its name, or else from its text. */
export function detectLanguage(name: string, text: string): EditorLanguage {
  if (/\.ya?ml$/i.test(name)) return "yaml";
  if (/\.json$/i.test(name) || /^\s*[[{]\s*["[\]{}\d]/.test(text)) return "json";
  return /^(---\s|[\w.-]+:\s)/m.test(text) ? "yaml" : "text";
}
