import {
  booleanSchema,
  bytesSchema,
  discriminatedUnion,
  expectObject,
  finiteNumberSchema,
  integerSchema,
  list,
  nonNegativeIntSchema,
  oneOf,
  optional,
  record,
  type Schema,
  stringSchema,
  throwSchemaError,
} from "../../lib/util/schema.ts";
import { defineMethod, returns } from "../method.ts";
import { NODE_CALL, RELAY } from "../method-classes.ts";
import type { TaskLogOptions } from "./logs.ts";
import type { ArrivingTask } from "./volume-transfers.ts";

/** Maximum size of the frames in one `Stream.Send` call, as measured by `getFrameSize`. */
export const MAX_STREAM_SEND_BYTES = 256 * 1024;
/**
 * Approximate memory overhead of a frame, excluding its data. It makes empty frames count toward
 * size limits.
 */
const FRAME_OVERHEAD_BYTES = 128;

export interface ExecAction {
  readonly kind: "exec";
  readonly command: readonly string[];
  readonly stdin: boolean;
  readonly tty: boolean;
  /** Additional variables, as `NAME=value`. */
  readonly env?: readonly string[] | undefined;
  readonly user?: string | undefined;
  readonly directory?: string | undefined;
}

/** Copies files as a tar archive. The container need not be running. */
export type ArchiveAction =
  /** Sends a `PathStat` as JSON, or `null` if the path does not exist. */
  | { readonly kind: "stat"; readonly path: string }
  | { readonly kind: "download"; readonly path: string }
  /** Extracts the input into a directory. With `asContainerUser`, that user owns the files. */
  | { readonly kind: "upload"; readonly path: string; readonly asContainerUser: boolean };

export interface PathStat {
  readonly isDirectory: boolean;
  /** For a symbolic link, the absolute path that it resolves to. Otherwise empty. */
  readonly linkTarget: string;
}

export interface ProcessList {
  readonly titles: readonly string[];
  readonly processes: readonly (readonly string[])[];
}

export interface ImageSummary {
  readonly id: string;
  readonly platform: string;
  readonly size: number;
  /** In RFC 3339 format. */
  readonly created: string;
}

/** The actions that a node serves through its Docker Engine. */
export type EngineAction =
  | ArchiveAction
  /** Starts a command and does not wait for it. */
  | (Omit<ExecAction, "kind"> & { readonly kind: "spawn" })
  /**
   * Attaches to a container that awaits its client, lets it start, and ends with its exit code.
   * With `endsWithClient`, the container is killed if the client disconnects.
   */
  | { readonly kind: "run"; readonly stdin: boolean; readonly endsWithClient: boolean }
  | { readonly kind: "signal"; readonly signal: string }
  /** Sends a `ProcessList` as JSON. */
  | { readonly kind: "top" }
  /** Sends an `ImageSummary` as JSON. */
  | { readonly kind: "image" };

/** Reports whether an action needs only read access. */
export function isReadOnlyAction({ kind }: StreamAction): boolean {
  return kind === "logs" || kind === "image";
}

export type StreamAction =
  | ExecAction
  | EngineAction
  /** Gets the images and files of the task's successor. Only the leader can ask for this. */
  | { readonly kind: "prefetch"; readonly arriving: ArrivingTask }
  | { readonly kind: "attach"; readonly stdin: boolean }
  /** Connects to a TCP port of the task. */
  | { readonly kind: "connect"; readonly port: number }
  /** Connects like `connect`, but to the container's own address instead of its loopback one. */
  | { readonly kind: "dial"; readonly port: number }
  | { readonly kind: "logs"; readonly options: TaskLogOptions; readonly timestamps: boolean };

export interface StreamRequest {
  readonly taskId: string;
  /** Defaults to the task's main container. */
  readonly container?: string | undefined;
  /** If set, the task's namespace and instance name must match these values. */
  readonly instance?: { readonly namespace: string; readonly name: string } | undefined;
  readonly action: StreamAction;
}

/**
 * A frame of a stream. The node first sends a `ready` or `error` frame, and ends the stream with an
 * `exit` or `error` frame. A `data` frame carries standard input, standard output or TCP data. An
 * `end` frame half-closes the stream.
 */
export type StreamFrame =
  | { readonly kind: "data" | "stderr"; readonly data: Uint8Array }
  | { readonly kind: "ready" | "end" }
  | { readonly kind: "resize"; readonly columns: number; readonly rows: number }
  | { readonly kind: "exit"; readonly code: number }
  | { readonly kind: "error"; readonly message: string };

/**
 * An authorized stream request that is offered to a node. The node uses `key` to access its end of
 * the stream.
 */
export interface PendingTaskStream {
  readonly key: string;
  readonly request: StreamRequest;
}

export interface ReceivedFrames {
  readonly frames: readonly StreamFrame[];
  /** True if no more frames will follow. */
  readonly isClosed: boolean;
}

/**
 * The result of sending frames. `full` means that the buffer was full and nothing was sent, so the
 * caller should retry.
 */
export type StreamSendResult = "sent" | "full" | "closed";

export function getFrameSize(frame: StreamFrame): number {
  const payload = "data" in frame ? frame.data : "message" in frame ? frame.message : "";
  return FRAME_OVERHEAD_BYTES + payload.length;
}

type Frame<Kind> = StreamFrame & { readonly kind: Kind };
type Action<Kind> = Extract<StreamAction, { readonly kind: Kind }>;

const dataFrame = record<Extract<StreamFrame, { readonly data: Uint8Array }>>({
  kind: oneOf("data", "stderr"),
  data: bytesSchema,
});
const emptyFrame = record<{ readonly kind: "ready" | "end" }>({ kind: oneOf("ready", "end") });

const streamFrameSchema = discriminatedUnion<StreamFrame>("kind", {
  data: dataFrame,
  stderr: dataFrame,
  ready: emptyFrame,
  end: emptyFrame,
  resize: record<Frame<"resize">>({
    kind: oneOf("resize"),
    columns: nonNegativeIntSchema,
    rows: nonNegativeIntSchema,
  }),
  exit: record<Frame<"exit">>({ kind: oneOf("exit"), code: integerSchema }),
  error: record<Frame<"error">>({ kind: oneOf("error"), message: stringSchema }),
});

/** Converts a frame for the HTTP API, where data is base64. */
export function encodeJsonFrame(frame: StreamFrame): object {
  return "data" in frame ? { ...frame, data: Buffer.from(frame.data).toString("base64") } : frame;
}

export const jsonFrameSchema: Schema<StreamFrame> = (value, path) => {
  const frame = expectObject(value, path);
  const data = optional(stringSchema)(frame["data"], `${path}.data`);
  if (data !== undefined && !/^[\w+/-]*={0,2}$/.test(data))
    throwSchemaError("base64", `${path}.data`);
  return streamFrameSchema(
    { ...frame, data: data === undefined ? data : Buffer.from(data, "base64") },
    path,
  );
};

const commandFields = {
  command: list(stringSchema),
  stdin: booleanSchema,
  tty: booleanSchema,
  env: optional(list(stringSchema)),
  user: optional(stringSchema),
  directory: optional(stringSchema),
};

export const streamRequestSchema = record<StreamRequest>({
  taskId: stringSchema,
  container: optional(stringSchema),
  instance: optional(
    record<{ namespace: string; name: string }>({ namespace: stringSchema, name: stringSchema }),
  ),
  action: discriminatedUnion<Exclude<StreamAction, Action<"prefetch">>>("kind", {
    exec: record<ExecAction>({ kind: oneOf("exec"), ...commandFields }),
    spawn: record<Action<"spawn">>({ kind: oneOf("spawn"), ...commandFields }),
    run: record<Action<"run">>({
      kind: oneOf("run"),
      stdin: booleanSchema,
      endsWithClient: booleanSchema,
    }),
    signal: record<Action<"signal">>({ kind: oneOf("signal"), signal: stringSchema }),
    top: record<Action<"top">>({ kind: oneOf("top") }),
    image: record<Action<"image">>({ kind: oneOf("image") }),
    stat: record<Action<"stat">>({ kind: oneOf("stat"), path: stringSchema }),
    download: record<Action<"download">>({ kind: oneOf("download"), path: stringSchema }),
    upload: record<Action<"upload">>({
      kind: oneOf("upload"),
      path: stringSchema,
      asContainerUser: booleanSchema,
    }),
    attach: record<Action<"attach">>({ kind: oneOf("attach"), stdin: booleanSchema }),
    connect: record<Action<"connect">>({ kind: oneOf("connect"), port: nonNegativeIntSchema }),
    dial: record<Action<"dial">>({ kind: oneOf("dial"), port: nonNegativeIntSchema }),
    logs: record<Action<"logs">>({
      kind: oneOf("logs"),
      timestamps: booleanSchema,
      options: record<TaskLogOptions>({
        stdout: booleanSchema,
        stderr: booleanSchema,
        tail: integerSchema,
        sinceMs: finiteNumberSchema,
        untilMs: finiteNumberSchema,
        follow: booleanSchema,
        container: optional(stringSchema),
        previous: optional(booleanSchema),
      }),
    }),
  }),
});

/**
 * RPC methods for streams, which the leader relays between a client and a node. The client and the
 * node each receive a secret key that authorizes all further calls for their end of the stream.
 * Blocking calls time out after a few seconds.
 */
export const STREAM_METHODS = {
  /** Returns the client's key once the task's node has accepted the stream. */
  "Stream.Open": defineMethod(NODE_CALL, { request: streamRequestSchema }, returns<string>()),
  /**
   * Waits for pending streams to the tasks on a node. The leader returns a stream in every response
   * until the node makes a call with that stream's key.
   */
  "Stream.Accept": defineMethod(
    NODE_CALL,
    { nodeId: stringSchema },
    returns<readonly PendingTaskStream[]>(),
  ),
  /** Waits for buffer space and queues frames for the other end. */
  "Stream.Send": defineMethod(
    RELAY,
    { key: stringSchema, frames: list(streamFrameSchema) },
    returns<StreamSendResult>(),
  ),
  /** Waits for frames from the other end. */
  "Stream.Receive": defineMethod(RELAY, { key: stringSchema }, returns<ReceivedFrames>()),
  /**
   * Keeps the caller's end of the stream open while waiting for the other end to close. Returns
   * false once the other end has closed.
   */
  "Stream.KeepAlive": defineMethod(RELAY, { key: stringSchema }, returns<boolean>()),
  /**
   * Closes the caller's end of the stream. If the node closes its end, the client still receives
   * the frames that the node has already sent.
   */
  "Stream.Close": defineMethod(RELAY, { key: stringSchema }, returns<void>()),
};
