import { formatBinaryBytes } from "../docker/pretty/values.ts";

const BAR_WIDTH = 24;

/** Shows one line of progress on standard error, if that is a terminal. */
export class ProgressBar implements Disposable {
  #line = "";

  show(label: string, bytes?: number, totalBytes?: number): void {
    this.#draw(
      formatProgress(label, bytes, totalBytes).slice(0, (process.stderr.columns || 80) - 1),
    );
  }

  /** Erases the line, so that other output can follow. */
  clear(): void {
    this.#draw("");
  }

  [Symbol.dispose](): void {
    this.clear();
  }

  #draw(line: string): void {
    if (line === this.#line || !process.stderr.isTTY) return;
    this.#line = line;
    process.stderr.write(`\r${line}\x1b[K`);
  }
}

function formatProgress(label: string, bytes?: number, totalBytes?: number): string {
  if (bytes === undefined) return label;
  if (!totalBytes) return `${formatBinaryBytes(bytes)}  ${label}`;
  // The total is an estimate, which archive headers exceed.
  const done = Math.min(bytes, totalBytes);
  const bar = "=".repeat(Math.floor((BAR_WIDTH * done) / totalBytes)).padEnd(BAR_WIDTH);
  return `[${bar}] ${formatBinaryBytes(done)} / ${formatBinaryBytes(totalBytes)}  ${label}`;
}
