/** Which of its output a task is to tell. */
export interface TaskLogOptions {
  readonly stdout: boolean;
  readonly stderr: boolean;
  /** So many lines at most of what there is; -1: all. */
  readonly tail: number;
  /** Milliseconds since 1970. */
  readonly sinceMs: number;
  /** 0: no end. */
  readonly untilMs: number;
  /** Also what is still to come. */
  readonly follow: boolean;
}

export interface LogLine {
  readonly stream: "stdout" | "stderr";
  /** When it came, milliseconds since 1970. */
  readonly at: number;
  /** Without its line end. */
  readonly text: Uint8Array;
}

/** Some lines of a task, the oldest first, on their way to whoever asked for them. */
export interface LogPiece {
  readonly taskId: string;
  readonly lines: readonly LogLine[];
  /** Nothing more comes of this task. */
  readonly isLast: boolean;
  /** Why its output cannot be read; empty: it can. */
  readonly fault: string;
}

/** Whose output is asked for. */
export type LogSource = { readonly serviceId: string } | { readonly taskId: string };

/** What comes while the output of tasks is gathered from all nodes. */
export type TaskLogs =
  | { readonly kind: "lines"; readonly taskId: string; readonly lines: readonly LogLine[] }
  /** The output of this task cannot be read, or not on. */
  | { readonly kind: "fault"; readonly taskId: string; readonly fault: string }
  /** These nodes do not answer: what their tasks have written is missing. */
  | { readonly kind: "missing"; readonly nodes: readonly { readonly id: string; readonly name: string }[] };
