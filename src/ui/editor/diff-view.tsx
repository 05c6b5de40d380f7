import { diffLines } from "../diff.ts";

export const DIFF_CONTEXT_LINES = 4;
const MARKS = { same: " ", added: "+", removed: "−" } as const;

interface DiffViewProps {
  readonly before: string;
  readonly after: string;
  /** If set, only this many unchanged lines are shown on each side of a change. */
  readonly context?: number;
}

/** Shows the lines that differ between two texts. */
export function DiffView({ before, after, context }: DiffViewProps) {
  const lines = diffLines(before, after);
  const isShown = (at: number): boolean =>
    context === undefined ||
    lines.slice(Math.max(0, at - context), at + context + 1).some(({ kind }) => kind !== "same");
  return (
    <pre class="diff">
      {lines.map(({ kind, text }, at) => {
        if (!isShown(at)) return at > 0 && isShown(at - 1) ? <span key={at}>{"  ⋯\n"}</span> : null;
        return <span key={at} class={kind}>{`${MARKS[kind]} ${text}\n`}</span>;
      })}
    </pre>
  );
}
