import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

interface VersionDetailsProps {
  readonly summary: ComponentChildren;
  readonly children: ComponentChildren;
}

/** Shows a collapsed change. Renders its content when it is first opened, because diffs are slow. */
export function VersionDetails({ summary, children }: VersionDetailsProps) {
  const [wasOpened, setOpened] = useState(false);
  return (
    <details class="version" onToggle={() => setOpened(true)}>
      <summary>{summary}</summary>
      {wasOpened ? children : null}
    </details>
  );
}
