import { nodes, services } from "./catalog.ts";
import { keys } from "./keys.ts";
import { deployments, tasks } from "./orchestrator.ts";
import type { List } from "./row.ts";

export type { ListResult, ListRow } from "./row.ts";

const LISTS: Readonly<Record<string, List>> = { services, nodes, keys, deployments, tasks };

export function findUiList(name: string): List | undefined {
  return Object.hasOwn(LISTS, name) ? LISTS[name] : undefined;
}
