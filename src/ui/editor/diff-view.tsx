import { ErrorMessage } from "../components.tsx";
import { useModule } from "../on-demand.ts";

export const DIFF_CONTEXT_LINES = 4;
const MARKS = { same: " ", added: "+", removed: "−" } as const;

interface DiffViewProps {
  readonly before: string;
  readonly after: string;
  /** If set, only this many unchanged lines are shown on each side of a change. */
  readonly context?: number;
}

/** Shows the lines that differ between two texts, after loading the code that compares them. */
export function DiffView({ before, after, context }: DiffViewProps) {
  const [module, error] = useModule(() => import("../diff.ts"));
  if (module === undefined) return <ErrorMessage text={error} />;
  const lines = module.diffLines(before, after);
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
