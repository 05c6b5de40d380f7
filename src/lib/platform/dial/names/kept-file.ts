import { readFileSync, statSync } from "node:fs";
import { NAME_FILES_CHECK_MS } from "../limits.ts";

/** What a small file of the system says, read anew when it has changed; looked at every few seconds at most. A file that is not there is an empty one. */
export class KeptFile<T> {
  readonly #path: string;
  readonly #parse: (text: string) => T;
  #value: { readonly parsed: T; readonly version: string } | undefined;
  #lookedAt = Number.NEGATIVE_INFINITY;

  constructor(path: string, parse: (text: string) => T) {
    this.#path = path;
    this.#parse = parse;
  }

  read(): T {
    const now = performance.now();
    if (this.#value !== undefined && now - this.#lookedAt < NAME_FILES_CHECK_MS) return this.#value.parsed;
    this.#lookedAt = now;
    const version = this.#version();
    if (this.#value?.version !== version) this.#value = { parsed: this.#parse(this.#text()), version };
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
      return ""; // not there, or not for us: the system's own resolver goes on without it too
    }
  }
}
