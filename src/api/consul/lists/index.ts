import { listNodeRows, services } from "./catalog.ts";
import { listKeyRows } from "./keys.ts";
import { listDeploymentRows, tasks } from "./orchestrator.ts";
import type { UiListHandler } from "./row.ts";

export type { ListResult, ListRow } from "./row.ts";

const LISTS: Readonly<Record<string, UiListHandler>> = {
  services,
  nodes: listNodeRows,
  keys: listKeyRows,
  deployments: listDeploymentRows,
  tasks,
};

export function findUiList(name: string): UiListHandler | undefined {
  return Object.hasOwn(LISTS, name) ? LISTS[name] : undefined;
}
