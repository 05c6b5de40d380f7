import type { Api } from "../api.ts";

/** Names below a prefix, as in a URL. The last two are not UTF-8, and look alike in JSON. */
export const KEY_NAMES = [
  "1",
  "2",
  "b/1",
  "b/2",
  "b/hidden",
  "hidden/1",
  "%C3%A9%20%22",
  "z%FE",
  "z%FF",
];
export const FLAGS = ["0", "1", "4294967296", "9007199254740993", "18446744073709551615"];
const LIFETIMES = ["300ms", "2s", "100h"];

/** Returns the ACL rules of a reader that sees every key under `prefix` but the hidden ones. */
export function buildReaderRules(prefix: string, access: "read" | "write" = "read"): string {
  return `key_prefix "${prefix}" { policy = "${access}" }
    key_prefix "${prefix}hidden/" { policy = "deny" }
    key "${prefix}b/hidden" { policy = "deny" }`;
}

/** Changes the keys under a prefix, using every field of an entry. Accepts any result. */
export class KeyWriter {
  readonly #api: Api;
  readonly #prefix: string;
  #session: string | undefined;

  constructor(api: Api, prefix: string) {
    this.#api = api;
    this.#prefix = prefix;
  }

  writeAtRandom(): Promise<unknown> {
    const api = this.#api;
    const { random } = api;
    const path = `kv/${this.#prefix}${random.pick(KEY_NAMES)}`;
    const value = random.bytes(random.pick([0, 1, 8, 200]));
    const put = (query = "") =>
      api.send("PUT", `${path}?flags=${random.pick(FLAGS)}${query}`, value);
    const choice = random.int(16);
    if (choice < 4) return put();
    if (choice < 7) return put(`&expires-after=${random.pick(LIFETIMES)}`);
    if (choice < 9) return api.send("DELETE", path);
    if (choice < 10)
      return api.send("DELETE", `kv/${this.#prefix}${random.pick(["", "b/", "hidden/"])}?recurse`);
    if (this.#session === undefined) return this.#createSession();
    if (choice < 15) return put(`&${choice < 14 ? "acquire" : "release"}=${this.#session}`);
    const session = this.#session;
    this.#session = undefined;
    return api.send("PUT", `session/destroy/${session}`);
  }

  async #createSession(): Promise<void> {
    const Behavior = this.#api.random.pick(["release", "delete"]);
    const result = await this.#api.send("PUT", "session/create", { Behavior, LockDelay: "10ms" });
    if (result.status === 200) this.#session = result.json<{ ID: string }>().ID;
  }
}
