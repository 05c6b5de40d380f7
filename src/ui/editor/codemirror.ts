// The only module that imports CodeMirror. It loads on demand.
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { json } from "@codemirror/lang-json";
import { yaml } from "@codemirror/lang-yaml";
import { bracketMatching, HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { Annotation, EditorState, Text, Transaction } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";

const LANGUAGES = { yaml, json, text: () => [] } as const;
export type EditorLanguage = keyof typeof LANGUAGES;

const HIGHLIGHT_STYLE = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--link)" },
  { tag: [tags.string, tags.attributeValue], color: "var(--passing)" },
  { tag: [tags.number, tags.bool, tags.null, tags.labelName], color: "var(--warning)" },
  { tag: [tags.comment, tags.meta], color: "var(--soft)", fontStyle: "italic" },
  { tag: tags.invalid, color: "var(--critical)" },
]);

/** Uses the page's custom properties, so that it follows the light and dark themes. */
const THEME = EditorView.theme({
  "&": { maxHeight: "70vh" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { font: "inherit", overflow: "auto" },
  ".cm-content": { minHeight: "var(--editor-height, 0)", caretColor: "var(--ink)" },
  ".cm-gutters": { background: "var(--ground)", color: "var(--soft)", borderColor: "var(--line)" },
  ".cm-lineNumbers .cm-gutterElement": { minWidth: "2.4em" },
  ".cm-specialChar": { color: "var(--critical)" },
});

/** Marks a change that the page made, which must not be reported back to it. */
const EXTERNAL_CHANGE = Annotation.define<true>();

/**
 * Replaces selected text in place of the browser. Chromium would keep the color of that text in a
 * `style` attribute, which the content security policy forbids. Also inserts text of several lines,
 * because leaving that to the browser can join two other lines of a long document.
 */
const TYPE_OVER_SELECTION = EditorView.domEventHandlers({
  beforeinput(event, view) {
    if (event.inputType !== "insertText" || event.data === null || view.state.readOnly)
      return false;
    // Only Chromium has this method on a shadow root.
    const selection = (view.root as Partial<Document>).getSelection?.();
    const range = selection?.rangeCount ? selection.getRangeAt(0) : undefined;
    const hasSelection = range !== undefined && !range.collapsed;
    if (!hasSelection && !event.data.includes("\n")) return false;
    // The editor's selection covers lines that are not rendered, but can lag behind the browser's.
    if (hasSelection && view.state.selection.main.empty) {
      const anchor = view.posAtDOM(range.startContainer, range.startOffset);
      view.dispatch({
        selection: { anchor, head: view.posAtDOM(range.endContainer, range.endOffset) },
      });
    }
    view.dispatch(view.state.replaceSelection(event.data), {
      userEvent: "input.type",
      scrollIntoView: true,
    });
    return true;
  },
});

export interface EditorOptions {
  readonly label: string;
  readonly language: EditorLanguage;
  /** If absent, the text is read-only. */
  readonly onChange: ((text: string) => void) | undefined;
}

export interface Editor {
  setText(text: string): void;
  /** Selects a one-based line and scrolls it into view. */
  selectLine(line: number): void;
  focus(): void;
  destroy(): void;
}

/**
 * Creates an empty editor in a shadow root of `host`. There, CodeMirror adopts a constructed style
 * sheet. In the document it would add a `<style>` element, which the content security policy forbids.
 */
export function createEditor(host: Element, { label, language, onChange }: EditorOptions): Editor {
  const root = host.shadowRoot ?? host.attachShadow({ mode: "open" });
  let newline = "\n";
  const readText = (): string => view.state.doc.sliceString(0, undefined, newline);
  const view: EditorView = new EditorView({
    root,
    parent: root,
    extensions: [
      THEME,
      TYPE_OVER_SELECTION,
      LANGUAGES[language](),
      syntaxHighlighting(HIGHLIGHT_STYLE),
      lineNumbers(),
      highlightSpecialChars(),
      bracketMatching(),
      history(),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      EditorView.lineWrapping,
      EditorState.readOnly.of(onChange === undefined),
      EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
      EditorView.updateListener.of(({ docChanged, transactions }) => {
        const isExternal = transactions.some((change) => change.annotation(EXTERNAL_CHANGE));
        if (docChanged && !isExternal) onChange?.(readText());
      }),
    ],
  });
  return {
    setText(text) {
      if (text === readText()) return;
      // With mixed line endings, each carriage return stays a character of its line.
      newline = text.includes("\r\n") && !/(?<!\r)\n/.test(text) ? "\r\n" : "\n";
      view.dispatch({
        changes: { from: 0, to: view.state.doc.length, insert: Text.of(text.split(newline)) },
        annotations: [EXTERNAL_CHANGE.of(true), Transaction.addToHistory.of(false)],
      });
    },
    selectLine(line) {
      const { doc } = view.state;
      const { from, to } = doc.line(Math.min(line, doc.lines));
      view.focus();
      view.dispatch({ selection: { anchor: from, head: to }, scrollIntoView: true });
    },
    focus: () => view.focus(),
    destroy: () => view.destroy(),
  };
}
