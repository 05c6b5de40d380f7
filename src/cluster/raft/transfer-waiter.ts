import type { Clock } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RaftRole } from "./core/index.ts";

interface Waiting {
  readonly resolve: () => void;
  readonly reject: (error: KvorumError) => void;
  readonly timer: Disposable;
}

/** Waits for a leadership transfer to complete, which is when another leader is observed. */
export class LeadershipTransferWaiter {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  #waiting: Waiting | undefined;

  constructor({ clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number }) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  wait(): Promise<void> {
    this.fail(new KvorumError("conflict", "Another leadership transfer has started"));
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(this.#timeoutMs, () =>
        this.fail(new KvorumError("timeout", "No new leader appeared in time")),
      );
      this.#waiting = { resolve, reject, timer };
    });
  }

  role(self: NodeId, role: RaftRole, leader: NodeId | undefined): void {
    if (role === "leader") this.fail(new KvorumError("timeout", "This server was elected again"));
    else if (leader !== undefined && leader !== self) this.#end((waiting) => waiting.resolve());
  }

  fail(error: KvorumError): void {
    this.#end((waiting) => waiting.reject(error));
  }

  #end(settle: (waiting: Waiting) => void): void {
    const waiting = this.#waiting;
    if (waiting === undefined) return;
    this.#waiting = undefined;
    waiting.timer[Symbol.dispose]();
    settle(waiting);
  }
}
