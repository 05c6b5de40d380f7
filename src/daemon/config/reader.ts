import { DurationError, durationToMs, parseDuration } from "../../lib/util/duration.ts";
import {
  getSetting,
  isSettingList,
  isSettingsTree,
  type SettingsTree,
  type SettingValue,
  toStringMap,
} from "./settings.ts";

/** Reads typed values from validated settings by dotted key, and collects errors and warnings. */
export class ConfigReader {
  readonly settings: SettingsTree;
  /** Validation errors in Consul's wording, each starting with the key. */
  readonly errors: string[] = [];
  /** Warnings about values that are accepted but may be unintended. */
  readonly warnings: string[] = [];
  /** Keys whose invalid duration has already been reported. */
  readonly #reportedKeys = new Set<string>();

  constructor(settings: SettingsTree) {
    this.settings = settings;
  }

  /** Adds a warning unless it is a duplicate. */
  warn(text: string): void {
    if (!this.warnings.includes(text)) this.warnings.push(text);
  }

  has(key: string): boolean {
    return getSetting(this.settings, key) !== undefined;
  }

  string(key: string, fallback = ""): string {
    const value = getSetting(this.settings, key);
    return typeof value === "string" ? value : fallback;
  }

  bool(key: string, fallback = false): boolean {
    const value = getSetting(this.settings, key);
    return typeof value === "boolean" ? value : fallback;
  }

  number(key: string, fallback: number): number {
    const value = getSetting(this.settings, key);
    return typeof value === "number" ? value : fallback;
  }

  /** Reads a Go duration in milliseconds. An invalid value returns 0 and is reported once. */
  duration(key: string, fallbackMs: number): number {
    const text = getSetting(this.settings, key);
    if (typeof text !== "string") return fallbackMs;
    if (this.#reportedKeys.has(key)) return 0;
    const errors = this.errors.length;
    const ms = this.durationText(key, text);
    if (this.errors.length > errors) this.#reportedKeys.add(key);
    return ms;
  }

  /**
   * Parses `text` as a Go duration and returns milliseconds. If the text is invalid, records an
   * error that names `key` and returns 0.
   */
  durationText(key: string, text: string): number {
    try {
      return durationToMs(parseDuration(text));
    } catch (error) {
      if (!(error instanceof DurationError)) throw error;
      this.errors.push(`${key}: invalid duration: ${JSON.stringify(text)}: ${error.message}`);
      return 0;
    }
  }

  strings(key: string): readonly string[] {
    const value = getSetting(this.settings, key);
    return isSettingList(value) ? value.filter((item) => typeof item === "string") : [];
  }

  stringMap(key: string): Readonly<Record<string, string>> {
    return toStringMap(getSetting(this.settings, key));
  }

  trees(key: string): readonly SettingsTree[] {
    const value: SettingValue | undefined = getSetting(this.settings, key);
    if (isSettingsTree(value)) return [value];
    return isSettingList(value) ? value.filter(isSettingsTree) : [];
  }
}
