import type { ServerResponse } from "node:http";
import type { MaybeAsync } from "../../util/async/maybe-async.ts";
import type { Clock } from "../interfaces.ts";
import { FairQueue, type QueuedRequest } from "./fair-queue.ts";
import { SMALL_REQUEST_BYTES } from "./levels.ts";

/** The writes of one API. One large write can fill a queue, so small ones have their own. */
export class ApiWriteQueue {
  readonly #small: FairQueue;
  readonly #large: FairQueue;

  constructor(clock: Clock) {
    this.#small = new FairQueue("api-writes", clock);
    this.#large = new FairQueue("api-writes", clock);
  }

  run<T>(request: QueuedRequest, send: () => MaybeAsync<T>): Promise<T> {
    const isLarge = (request.bytes ?? 0) > SMALL_REQUEST_BYTES;
    return (isLarge ? this.#large : this.#small).run(request, send);
  }
}

/** Calls `cancel` if the client disconnects, or already has, before the response is sent. */
export function onClientGone(response: ServerResponse, cancel: () => void): void {
  const check = (): void => {
    if (!response.writableFinished) cancel();
  };
  if (response.destroyed) queueMicrotask(check);
  else response.once("close", check);
}
