import { ConfigError } from "./decode.ts";
import type { ListInterfaces } from "./interfaces.ts";
import { type Definition, isList, type Setting } from "./settings.ts";
import { fillAddress } from "./sockaddr/template.ts";

/** Lists of addresses whose items may be templates. */
const KEYS = ["recursors", "start_join", "start_join_wan", "retry_join", "retry_join_wan"];

/** Fills in the templates in lists of addresses: one may give several addresses, or none. `warn` hears of the latter. Throws `ConfigError` that names the key. */
export function fillAddressLists(settings: Definition, interfaces: ListInterfaces, warn: (text: string) => void): Definition {
  const filled: Record<string, Setting> = {};
  for (const key of KEYS) {
    const list = settings[key];
    if (isList(list)) filled[key] = list.flatMap((item) => (typeof item === "string" ? addressesOf(key, item, interfaces, warn) : []));
  }
  return { ...settings, ...filled };
}

function addressesOf(key: string, item: string, interfaces: ListInterfaces, warn: (text: string) => void): readonly string[] {
  if (!item.includes("{{")) return [item];
  try {
    const found = fillAddress(item, interfaces)
      .split(/\s+/)
      .filter((address) => address !== "");
    if (found.length === 0) warn(`${key}: ${item} gives no address`);
    return found;
  } catch (error) {
    if (error instanceof ConfigError) throw new ConfigError(`${key}: ${error.message}`, { cause: error });
    throw error;
  }
}
