import assert from "node:assert/strict";
import { type Api, mayBeRestoredSince } from "../api.ts";
import { defineCases } from "../cases.ts";

interface Rule {
  readonly Prefix: string;
  readonly Bytes: number;
  readonly StartIndex: number;
}

const PREFIX = "tight-history/";
const TRIMMED_WITHIN_MS = 2_000;
const countTrimmed = defineCases(
  "key-history/latest changes",
  ["key-history"],
  ["quota", "restores", "old-version"],
);

/** Writes under a size limit that every change exceeds. No leader may drop the latest change. */
export class LatestChangeCheck {
  readonly #api: Api;
  #isRetained = false;
  #firstIndex: number | undefined;

  constructor(api: Api) {
    this.#api = api;
  }

  async setUp(): Promise<void> {
    if (this.#api.world.has("quota")) return;
    const { status } = await this.#api.send("PUT", `kv-history/rule/${PREFIX}?max-bytes=1`);
    this.#isRetained = status === 200;
  }

  async step(): Promise<void> {
    if (!this.#isRetained) return;
    const api = this.#api;
    await this.#verify();
    if (api.random.chance(0.2)) return void (await api.send("DELETE", `kv/${PREFIX}?recurse`));
    const { headers } = await api.send("PUT", `kv/${PREFIX}a`, String(api.world.scheduler.now));
    this.#firstIndex ??= Number(headers["x-kvorum-index"]) || undefined;
  }

  async check(): Promise<void> {
    if (!(await this.#verify())) return;
    if (this.#api.world.has("old-version")) {
      // Only a change that is dropped after the upgrade is reported.
      for (let at = 0; at < 5; at++) await this.#api.put(`kv/${PREFIX}a`, String(at));
      await this.#api.world.scheduler.sleep(TRIMMED_WITHIN_MS);
    }
    const codes = await this.#api.get("internal/ui/overview?consistent", "Problems.*.Code");
    assert.match(String(codes), /history-dropped/);
  }

  /** Returns whether an earlier change is known to be dropped. */
  async #verify(): Promise<boolean> {
    if (this.#firstIndex === undefined) return false;
    const result = await this.#api.send("GET", "kv-history/rules");
    if (result.status !== 200 || mayBeRestoredSince(this.#api.world, 0)) return false;
    const rule = result.json<readonly Rule[]>().find(({ Prefix }) => Prefix === PREFIX);
    assert.ok(rule?.Bytes, `the latest change is lost: ${result.text}`);
    const isTrimmed = rule.StartIndex >= this.#firstIndex;
    if (isTrimmed) countTrimmed();
    return isTrimmed;
  }
}
