import { ConfigError } from "./decode.ts";
import type { NetworkInterfaceLister } from "./interfaces.ts";
import { isSettingList, type SettingsTree, type SettingValue } from "./settings.ts";
import { expandAddressTemplate } from "./sockaddr/template.ts";

/** Settings that hold address lists whose items may be templates. */
const KEYS = ["recursors", "start_join", "start_join_wan", "retry_join", "retry_join_wan"];

/**
 * Expands the templates in address lists. A template may yield any number of addresses; `warn` is
 * called if it yields none. Throws a `ConfigError` that names the key.
 */
export function expandAddressLists(
  settings: SettingsTree,
  interfaces: NetworkInterfaceLister,
  warn: (text: string) => void,
): SettingsTree {
  const expanded: Record<string, SettingValue> = {};
  for (const key of KEYS) {
    const list = settings[key];
    if (isSettingList(list))
      expanded[key] = list.flatMap((item) =>
        typeof item === "string" ? expandItem(key, item, interfaces, warn) : [],
      );
  }
  return { ...settings, ...expanded };
}

function expandItem(
  key: string,
  item: string,
  interfaces: NetworkInterfaceLister,
  warn: (text: string) => void,
): readonly string[] {
  if (!item.includes("{{")) return [item];
  try {
    const found = expandAddressTemplate(item, interfaces)
      .split(/\s+/)
      .filter((address) => address !== "");
    if (found.length === 0) warn(`${key}: ${item} gives no address`);
    return found;
  } catch (error) {
    if (error instanceof ConfigError)
      throw new ConfigError(`${key}: ${error.message}`, { cause: error });
    throw error;
  }
}
