import type { Runner, TaskOutput } from "../../agent/tasks/index.ts";
import { type Clock, type Logger, pause } from "../../lib/platform/index.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { asPromise } from "../../lib/util/later.ts";
import { type Backend, LOGS_EVENT, type LogLine, type LogPiece } from "../../model/index.ts";
import { LOG_LOOK_MS, LOG_PIECE_BYTES } from "./limits.ts";
import { decodeQuestion } from "./log-event.ts";

const WRITE = { datacenter: "", token: "" } as const;

export interface LogSenderOptions {
  readonly nodeId: string;
  readonly backend: Backend;
  readonly runner: Pick<Runner, "logs">;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Tells what the tasks of this node have written to whoever in the cluster asks for it. */
export class LogSender {
  readonly #with: LogSenderOptions;
  /** `session task` of what is being told: a question that is asked again is for tasks that have come since. */
  readonly #told = new Set<string>();

  constructor(options: LogSenderOptions) {
    this.#with = options;
  }

  /** Takes an event of the LAN pool. */
  receive({ name, payload }: { readonly name: string; readonly payload: Uint8Array }): void {
    const question = name === LOGS_EVENT ? decodeQuestion(payload) : undefined;
    if (question === undefined) return;
    const { runner, signal, logger } = this.#with;
    const end = new AbortController();
    const stop = (): void => end.abort();
    signal.addEventListener("abort", stop, { once: true });
    const telling = runner.logs(question.of, question.wish, end.signal).map(async (output) => {
      const key = `${question.session} ${output.taskId}`;
      if (this.#told.has(key)) return;
      this.#told.add(key);
      try {
        await this.#tell(question.session, output);
      } catch (error) {
        logger.debug("Nobody takes the output of a task", { task: output.taskId, error: messageOf(error) });
      } finally {
        this.#told.delete(key);
      }
    });
    void this.#watch(question.session, end);
    void Promise.all(telling).finally(() => {
      end.abort();
      signal.removeEventListener("abort", stop);
    });
  }

  /** Ends what is told when nobody reads it any more: a task that writes nothing would never find out. */
  async #watch(session: string, end: AbortController): Promise<void> {
    const { clock, backend, nodeId } = this.#with;
    for (;;) {
      await pause(clock, LOG_LOOK_MS, end.signal);
      if (end.signal.aborted) return;
      const request = { nodeId, session, pieces: [], options: WRITE };
      const { isWanted } = await asPromise(() => backend.call("Swarm.TellLogs", request)).catch(() => ({ isWanted: true })); // nobody knows: next time
      if (!isWanted) end.abort();
    }
  }

  async #tell(session: string, { taskId, lines }: TaskOutput): Promise<void> {
    const { backend, nodeId } = this.#with;
    const send = async (piece: Pick<LogPiece, "lines" | "isLast" | "fault">): Promise<boolean> => {
      const request = { nodeId, session, pieces: [{ taskId, ...piece }], options: WRITE };
      return (await backend.call("Swarm.TellLogs", request)).isWanted;
    };
    // At once, so that nobody takes this node for dead while it looks.
    if (!(await send({ lines: [], isLast: false, fault: "" }))) return;
    let fault = "";
    try {
      for await (const some of lines) {
        for (const part of parts(some)) if (!(await send({ lines: part, isLast: false, fault: "" }))) return;
      }
    } catch (error) {
      fault = messageOf(error);
    }
    await send({ lines: [], isLast: true, fault });
  }
}

/** So many lines at a time as fit into a piece; a longer line goes alone. */
function* parts(lines: readonly LogLine[]): Generator<readonly LogLine[]> {
  let begin = 0;
  let bytes = 0;
  for (const [at, { text }] of lines.entries()) {
    if (at > begin && bytes + text.length > LOG_PIECE_BYTES) {
      yield lines.slice(begin, at);
      begin = at;
      bytes = 0;
    }
    bytes += text.length;
  }
  if (begin < lines.length) yield lines.slice(begin);
}
