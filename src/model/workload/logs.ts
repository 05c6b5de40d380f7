/** Selects which of a task's log lines to return. */
export interface TaskLogOptions {
  readonly stdout: boolean;
  readonly stderr: boolean;
  /** Maximum number of existing lines to return, or -1 for all. */
  readonly tail: number;
  /** Start of the time range, in Unix milliseconds. */
  readonly sinceMs: number;
  /** End of the time range, or 0 for no end. */
  readonly untilMs: number;
  /** Continues to stream new lines. */
  readonly follow: boolean;
  /** The name of one of the task's containers. Defaults to the main container. */
  readonly container?: string | undefined;
  /** If true, returns the logs of the container's previous run, before its last restart. */
  readonly previous?: boolean | undefined;
}

export interface LogLine {
  readonly stream: "stdout" | "stderr";
  /** When the line was received, in Unix milliseconds. */
  readonly at: number;
  /** The line without its trailing newline. */
  readonly text: Uint8Array;
  /** Set if no newline follows the text, because the output ends there or the line is very long. */
  readonly isPartial?: boolean;
}

/** A batch of one task's log lines, oldest first, sent to a log reader. */
export interface TaskLogChunk {
  readonly taskId: string;
  readonly lines: readonly LogLine[];
  /** True for the task's final chunk. */
  readonly isLast: boolean;
  /** Why the logs cannot be read, or empty on success. */
  readonly fault: string;
}

/** The service or task whose logs are requested. */
export type LogSource = { readonly serviceId: string } | { readonly taskId: string };

/** An event in the stream of task logs collected from all nodes. */
export type TaskLogEvent =
  | { readonly kind: "lines"; readonly taskId: string; readonly lines: readonly LogLine[] }
  /** Reading this task's logs failed, either at the start or partway through. */
  | { readonly kind: "fault"; readonly taskId: string; readonly fault: string }
  /** These nodes did not respond, so their tasks' logs are missing. */
  | {
      readonly kind: "missing";
      readonly nodes: readonly { readonly id: string; readonly name: string }[];
      /** A missing node that responds again, and the task whose fault reported its absence. */
      readonly recovered?: { readonly id: string; readonly name: string; readonly taskId: string };
    };

/** One line in the response of `GET /v1/workload/logs`. */
export type ServiceLogRecord =
  | (Omit<LogLine, "text"> & {
      readonly kind: "line";
      readonly taskId: string;
      readonly text: string;
    })
  | Exclude<TaskLogEvent, { readonly kind: "lines" }>;
