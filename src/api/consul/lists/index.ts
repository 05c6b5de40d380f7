import { listNodeRows, listServiceRows } from "./catalog.ts";
import { listKeyRows } from "./keys.ts";
import { listDeploymentRows, listTaskRows } from "./orchestrator.ts";
import type { UiListHandler } from "./row.ts";

export type { ListResult, ListRow } from "./row.ts";

const LISTS: Readonly<Record<string, UiListHandler>> = {
  services: listServiceRows,
  nodes: listNodeRows,
  keys: listKeyRows,
  deployments: listDeploymentRows,
  tasks: listTaskRows,
};

export function findUiList(name: string): UiListHandler | undefined {
  return Object.hasOwn(LISTS, name) ? LISTS[name] : undefined;
}
