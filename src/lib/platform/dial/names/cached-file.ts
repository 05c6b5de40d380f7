import { readFileSync, statSync } from "node:fs";
import { RESOLVER_CONFIG_CHECK_INTERVAL_MS } from "../limits.ts";

/**
 * Caches the parsed content of a small system file and checks it for changes at most every few
 * seconds. A missing file is treated as empty.
 */
export class CachedFile<T> {
  readonly #path: string;
  readonly #parse: (text: string) => T;
  #value: { readonly parsed: T; readonly version: string } | undefined;
  #checkedAt = Number.NEGATIVE_INFINITY;

  constructor(path: string, parse: (text: string) => T) {
    this.#path = path;
    this.#parse = parse;
  }

  read(): T {
    const now = performance.now();
    if (this.#value !== undefined && now - this.#checkedAt < RESOLVER_CONFIG_CHECK_INTERVAL_MS)
      return this.#value.parsed;
    this.#checkedAt = now;
    const version = this.#version();
    if (this.#value?.version !== version)
      this.#value = { parsed: this.#parse(this.#text()), version };
    return this.#value.parsed;
  }

  #version(): string {
    const found = statSync(this.#path, { throwIfNoEntry: false });
    return found === undefined ? "" : `${found.ino} ${found.mtimeMs} ${found.size}`;
  }

  #text(): string {
    try {
      return readFileSync(this.#path, "utf8");
    } catch {
      return ""; // Like the system resolver, ignore a missing or unreadable file.
    }
  }
}
