import type { Clock } from "../../lib/platform/index.ts";
import type { Deadline, DeadlineScheduler } from "./deadlines.ts";
import { EMPTY_BODY, FRAME_KIND } from "./frames.ts";
import { IDLE_PING_INTERVAL_MS, PEER_IDLE_TIMEOUT_MS, UNUSED_PING_INTERVAL_MS } from "./limits.ts";
import type { RpcSendQueue } from "./send-queue.ts";

/** The first ping follows one interval of silence. */
const MAX_UNANSWERED_PINGS = PEER_IDLE_TIMEOUT_MS / IDLE_PING_INTERVAL_MS - 1;

interface SilenceMonitorOptions {
  readonly clock: Pick<Clock, "now">;
  readonly deadlines: DeadlineScheduler;
  readonly outbox: Pick<RpcSendQueue, "urgent">;
  /** Reports whether something waits for the peer, so that its death must be noticed soon. */
  readonly isInUse: () => boolean;
  /** Called at each check that does not end the connection. */
  readonly onCheck: () => void;
  readonly onDead: (silentMs: number) => void;
}

/** Detects a dead peer by pinging a silent connection. */
export class SilenceMonitor implements Disposable {
  readonly #options: SilenceMonitorOptions;
  #receivedAt: number;
  #unansweredPings = 0;
  #nextCheck: Deadline;

  constructor(options: SilenceMonitorOptions) {
    this.#options = options;
    this.#receivedAt = options.clock.now();
    this.#nextCheck = options.deadlines.addAtNextPeriod(IDLE_PING_INTERVAL_MS, this.#check);
  }

  recordData(): void {
    this.#receivedAt = this.#options.clock.now();
    this.#unansweredPings = 0;
  }

  [Symbol.dispose](): void {
    this.#options.deadlines.cancel(this.#nextCheck);
  }

  readonly #check = (): void => {
    const { clock, deadlines, outbox, isInUse, onCheck, onDead } = this.#options;
    const silentMs = clock.now() - this.#receivedAt;
    if (this.#unansweredPings >= MAX_UNANSWERED_PINGS) return onDead(silentMs);
    this.#nextCheck = deadlines.addAtNextPeriod(IDLE_PING_INTERVAL_MS, this.#check);
    onCheck();
    if (silentMs < (isInUse() ? IDLE_PING_INTERVAL_MS : UNUSED_PING_INTERVAL_MS)) return;
    this.#unansweredPings += 1;
    outbox.urgent(FRAME_KIND.ping, EMPTY_BODY);
  };
}
