import { BadRequestError } from "../../../lib/util/errors.ts";

/** Loading stops after this many errors, because users are unlikely to read more. */
const MAX_COMPOSE_ERRORS = 100;

/** Source location of a value. */
export interface SourceLocation {
  readonly file: string;
  /** One-based line number, or 0 if the problem concerns the whole file. */
  readonly line: number;
  /** Key path of the value, such as `services.web.ports`. */
  readonly path: string;
}

export interface Diagnostic extends SourceLocation {
  readonly severity: "error" | "warning";
  readonly message: string;
  /** The name of the variable, if the warning is about a variable that is not set. */
  readonly unsetVariable?: string;
}

/** Thrown for an invalid project. `diagnostics` lists all errors and warnings that were found. */
export class ComposeError extends BadRequestError {
  override readonly name = "ComposeError";
  readonly diagnostics: readonly Diagnostic[];

  constructor(diagnostics: readonly Diagnostic[]) {
    super(diagnostics.map(formatDiagnostic).join("\n"));
    this.diagnostics = diagnostics;
  }
}

export function createComposeError(at: SourceLocation, message: string): ComposeError {
  return new ComposeError([{ ...at, severity: "error", message }]);
}

/** Formats a diagnostic as `FILE:LINE: PATH: MESSAGE`. */
export function formatDiagnostic({ severity, file, line, path, message }: Diagnostic): string {
  const source = line === 0 ? file : `${file}:${line}`;
  const parts = [severity === "warning" ? "Warning" : "", source, path, message];
  return parts.filter((part) => part !== "").join(": ");
}

/** Collects errors and warnings, so that one run reports every problem of a project. */
export class DiagnosticCollector {
  readonly #entries = new Map<string, Diagnostic>();
  #errorCount = 0;

  get hasErrors(): boolean {
    return this.#errorCount > 0;
  }

  warn(at: SourceLocation, message: string): void {
    this.add({ ...at, severity: "warning", message });
  }

  error(at: SourceLocation, message: string): void {
    this.add({ ...at, severity: "error", message });
  }

  /**
   * Records a diagnostic. Duplicates are dropped, which occur when several services share a line
   * through a YAML anchor. Throws `ComposeError` when the error limit is reached.
   */
  add(diagnostic: Diagnostic): void {
    const key = `${diagnostic.file}:${diagnostic.line}:${diagnostic.message}`;
    if (!this.#entries.has(key)) {
      this.#entries.set(key, diagnostic);
      if (diagnostic.severity === "error") this.#errorCount += 1;
    }
    if (this.#errorCount >= MAX_COMPOSE_ERRORS) this.throwIfErrors();
  }

  /**
   * Returns the result of `run`. If `run` throws `ComposeError`, records the error and returns
   * `undefined`.
   */
  attempt<T>(run: () => T): T | undefined {
    try {
      return run();
    } catch (error) {
      return this.record(error);
    }
  }

  /** Records a `ComposeError`, and rethrows any other error. */
  record(error: unknown): undefined {
    if (!(error instanceof ComposeError)) throw error;
    for (const diagnostic of error.diagnostics) this.add(diagnostic);
    return undefined;
  }

  /** Returns the diagnostics, ordered by file and line. */
  list(): readonly Diagnostic[] {
    return [...this.#entries.values()].sort(
      (a, b) => a.file.localeCompare(b.file, "en") || a.line - b.line,
    );
  }

  throwIfErrors(): void {
    if (this.hasErrors) throw new ComposeError(this.list());
  }
}
