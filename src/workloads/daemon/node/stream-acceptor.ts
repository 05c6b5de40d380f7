import type { Logger } from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { type RpcBackend, TASK_STREAM_REQUEST_EVENT } from "../../../model/index.ts";
import {
  createStreamTransport,
  type PendingTaskStream,
  TaskStream,
} from "../../../model/workload/index.ts";
import type { TaskRunner } from "../../agent/tasks/index.ts";

export interface TaskStreamAcceptorOptions {
  readonly nodeId: string;
  readonly backend: RpcBackend;
  readonly runner: Pick<TaskRunner, "serveStream">;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/**
 * Accepts and serves the task streams, such as exec sessions, that the leader has for this node. A
 * gossip event announces each stream. The event is untrusted, so the node fetches the stream's
 * details from the leader.
 */
export class TaskStreamAcceptor {
  readonly #options: TaskStreamAcceptorOptions;
  readonly #streams = new Map<string, TaskStream | undefined>();
  #isPolling = false;

  constructor(options: TaskStreamAcceptorOptions) {
    this.#options = options;
    options.signal.addEventListener("abort", () => {
      for (const stream of this.#streams.values()) void stream?.close();
    });
  }

  /** Handles a LAN pool event. */
  receive({ name, payload }: { readonly name: string; readonly payload: Uint8Array }): void {
    if (name !== TASK_STREAM_REQUEST_EVENT || this.#isPolling) return;
    if (Buffer.from(payload).toString() !== this.#options.nodeId) return;
    this.#isPolling = true;
    this.#run(this.#poll().finally(() => (this.#isPolling = false)));
  }

  /**
   * Polls the leader for new streams until a poll returns none. If several streams are opened in
   * quick succession, the node accepts them without waiting for another gossip event.
   */
  async #poll(): Promise<void> {
    const { backend, nodeId, signal } = this.#options;
    const request = { nodeId, options: { datacenter: "", token: "" } };
    while (!signal.aborted) {
      const offers = await backend.call("Stream.Accept", request);
      if (offers.length === 0) return;
      for (const offer of offers) if (!this.#streams.has(offer.key)) this.#run(this.#serve(offer));
    }
  }

  async #serve({ key, request }: PendingTaskStream): Promise<void> {
    const { backend, runner, signal } = this.#options;
    const transport = createStreamTransport(backend, key);
    this.#streams.set(key, undefined);
    try {
      // Accept the stream with an empty message before running its command. This prevents the
      // command from running for a duplicate or cancelled request.
      if ((await transport.send([])) === "closed" || signal.aborted) return await transport.close();
      const stream = new TaskStream(transport);
      this.#streams.set(key, stream);
      await runner.serveStream(request, stream);
    } finally {
      await this.#streams.get(key)?.close();
      this.#streams.delete(key);
    }
  }

  #run(task: Promise<void>): void {
    runInBackground(task, (error) =>
      this.#options.logger.debug("Failed to serve a stream", { error }),
    );
  }
}
