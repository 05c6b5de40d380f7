import type { Clock } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import {
  fetchWriteMark,
  IDEMPOTENCY_WINDOW_MS,
  type IssuedMark,
  type RpcBackend,
} from "../../model/index.ts";

/** How long a mark serves for new writes. It is renewed in the background after half of that. */
const MARK_LIFETIME_MS = IDEMPOTENCY_WINDOW_MS / 2;

interface CachedMark {
  readonly mark: IssuedMark;
  readonly expiresAt: number;
  renewsAt: number;
}

/** Keeps a recent mark of each datacenter that has answered. */
export class MarkCache {
  readonly #backend: RpcBackend;
  readonly #clock: Pick<Clock, "now">;
  readonly #marks = new Map<string, CachedMark>();

  constructor(backend: RpcBackend, clock: Pick<Clock, "now">) {
    this.#backend = backend;
    this.#clock = clock;
  }

  find(datacenter: string, now: number): IssuedMark | undefined {
    const cached = this.#marks.get(datacenter);
    if (cached === undefined || now >= cached.expiresAt) return undefined;
    if (now >= cached.renewsAt) {
      cached.renewsAt = cached.expiresAt;
      runInBackground(this.fetch(datacenter), crashOnBug);
    }
    return cached.mark;
  }

  async fetch(datacenter: string, onCancel?: (cancel: () => void) => void): Promise<IssuedMark> {
    const mark = await fetchWriteMark(this.#backend, datacenter, onCancel);
    const now = this.#clock.now();
    this.#marks.set(datacenter, {
      mark,
      expiresAt: now + MARK_LIFETIME_MS,
      renewsAt: now + MARK_LIFETIME_MS / 2,
    });
    return mark;
  }
}
