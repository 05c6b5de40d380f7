import { getOwnEntry } from "../../lib/util/objects.ts";
import { SETTINGS, type Setting, type SettingPath } from "./table.ts";
import {
  DEFAULT_MAX_WAIT_FACTOR,
  decodeValue,
  type ValueType,
  type ValueTypes,
  type Wait,
} from "./values.ts";

type ValueOf<P extends SettingPath> = (typeof SETTINGS)[P]["type"] extends infer T extends ValueType
  ? ValueTypes[T]
  : never;

export function findSetting(path: string): Setting | undefined {
  return getOwnEntry<Setting>(SETTINGS, path);
}

/** The merged settings of a command, or those of one block such as `template`. */
export class Settings {
  readonly #values = new Map<string, unknown>();
  readonly #blocks = new Map<string, Settings[]>();

  get<P extends SettingPath>(path: P): ValueOf<P> | undefined {
    return this.#values.get(path) as ValueOf<P> | undefined;
  }

  /** Returns the wait of a block with `min` and `max`, or `undefined` if it has no minimum. */
  getWait(path: "wait" | "template.wait"): Wait | undefined {
    const minMs = this.get(`${path}.min`);
    if (minMs === undefined) return undefined;
    return { minMs, maxMs: this.get(`${path}.max`) ?? minMs * DEFAULT_MAX_WAIT_FACTOR };
  }

  listBlocks(path: "template" | "prefix" | "service"): readonly Settings[] {
    return this.#blocks.get(path) ?? [];
  }

  /**
   * Appends to a list, and replaces any other value. Throws `BadRequestError`, which calls the
   * setting `name`.
   */
  set(path: string, type: ValueType, value: unknown, name: string): void {
    if (type === "wait") {
      const { minMs, maxMs } = decodeValue(type, value, name);
      this.#values.set(`${path}.min`, minMs).set(`${path}.max`, maxMs);
      return;
    }
    const decoded = decodeValue(type, value, name);
    const earlier = type === "list" ? this.#values.get(path) : undefined;
    this.#values.set(path, Array.isArray(earlier) ? earlier.concat(decoded) : decoded);
  }

  addBlock(path: string): Settings {
    const block = new Settings();
    this.#blocks.set(path, [...(this.#blocks.get(path) ?? []), block]);
    return block;
  }
}
