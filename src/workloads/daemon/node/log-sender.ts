import { LOG_CHUNK_BYTES, LOG_READER_CHECK_INTERVAL_MS } from "../../../daemon/lifecycle/limits.ts";
import { type Clock, type Logger, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { asPromise } from "../../../lib/util/async/maybe-async.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { LOCAL_WRITE, type RpcBackend, TASK_LOG_REQUEST_EVENT } from "../../../model/index.ts";
import {
  decodeLogRequest,
  type LogLine,
  type TaskLogChunk,
} from "../../../model/workload/index.ts";
import type { TaskOutput, TaskRunner } from "../../agent/tasks/index.ts";

export interface LogSenderOptions {
  readonly nodeId: string;
  readonly backend: RpcBackend;
  readonly runner: Pick<TaskRunner, "logs">;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Sends the logs of this node's tasks to the readers that request them. */
export class LogSender {
  readonly #options: LogSenderOptions;
  /**
   * The active streams, keyed by session and task ID. A repeated request starts streams only for
   * new tasks.
   */
  readonly #activeStreams = new Set<string>();

  constructor(options: LogSenderOptions) {
    this.#options = options;
  }

  /** Handles a LAN pool event. */
  receive({ name, payload }: { readonly name: string; readonly payload: Uint8Array }): void {
    const logRequest = name === TASK_LOG_REQUEST_EVENT ? decodeLogRequest(payload) : undefined;
    if (logRequest === undefined) return;
    const { runner, signal, logger } = this.#options;
    const end = new AbortController();
    const stop = (): void => end.abort();
    signal.addEventListener("abort", stop, { once: true });
    const streams = runner
      .logs(logRequest.of, logRequest.logOptions, end.signal)
      .map(async (output) => {
        const key = `${logRequest.session} ${output.taskId}`;
        if (this.#activeStreams.has(key)) return this.#confirmStream(logRequest.session, output);
        this.#activeStreams.add(key);
        try {
          await this.#sendOutput(logRequest.session, output);
        } catch (error) {
          logger.debug("Failed to send task logs", { task: output.taskId, error });
        } finally {
          this.#activeStreams.delete(key);
        }
      });
    void this.#watchReader(logRequest.session, end);
    void Promise.all(streams).finally(() => {
      end.abort();
      signal.removeEventListener("abort", stop);
    });
  }

  /**
   * Polls the leader and aborts the streams once the log reader has disconnected. Otherwise the
   * stream of an idle task would never end.
   */
  async #watchReader(session: string, end: AbortController): Promise<void> {
    const { clock, backend, nodeId } = this.#options;
    for (;;) {
      await sleepUnlessAborted(clock, LOG_READER_CHECK_INTERVAL_MS, end.signal);
      if (end.signal.aborted) return;
      const request = { nodeId, session, pieces: [], options: LOCAL_WRITE };
      // If the leader is unreachable, assume that the reader is still connected.
      const { isWanted } = await asPromise(() => backend.call("Swarm.TellLogs", request)).catch(
        () => ({ isWanted: true }),
      );
      if (!isWanted) end.abort();
    }
  }

  /** Tells a reader that repeated its request that the stream of an idle task is still open. */
  async #confirmStream(session: string, { taskId }: TaskOutput): Promise<void> {
    const { backend, nodeId } = this.#options;
    const pieces = [{ taskId, lines: [], isLast: false, fault: "" }];
    const request = { nodeId, session, pieces, options: LOCAL_WRITE };
    // The reader retries if this fails.
    await asPromise(() => backend.call("Swarm.TellLogs", request)).catch(() => undefined);
  }

  async #sendOutput(session: string, { taskId, lines }: TaskOutput): Promise<void> {
    const { backend, nodeId } = this.#options;
    const send = async (
      chunk: Pick<TaskLogChunk, "lines" | "isLast" | "fault">,
    ): Promise<boolean> => {
      const request = { nodeId, session, pieces: [{ taskId, ...chunk }], options: LOCAL_WRITE };
      return (await backend.call("Swarm.TellLogs", request)).isWanted;
    };
    // Send an empty chunk immediately, so that this node is not reported as missing while it is
    // still reading the logs.
    if (!(await send({ lines: [], isLast: false, fault: "" }))) return;
    let failure = "";
    try {
      for await (const batch of lines) {
        for (const part of splitIntoChunks(batch))
          if (!(await send({ lines: part, isLast: false, fault: "" }))) return;
      }
    } catch (error) {
      failure = getErrorMessage(error);
    }
    // The task outlives a stopping agent, so its log has not ended.
    if (this.#options.signal.aborted) return;
    await send({ lines: [], isLast: true, fault: failure });
  }
}

/** Splits lines into chunks of at most `LOG_CHUNK_BYTES`. A longer line gets its own chunk. */
function* splitIntoChunks(lines: readonly LogLine[]): Generator<readonly LogLine[]> {
  let begin = 0;
  let bytes = 0;
  for (const [at, { text }] of lines.entries()) {
    if (at > begin && bytes + text.length > LOG_CHUNK_BYTES) {
      yield lines.slice(begin, at);
      begin = at;
      bytes = 0;
    }
    bytes += text.length;
  }
  if (begin < lines.length) yield lines.slice(begin);
}
