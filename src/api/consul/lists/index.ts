import { listApplicationRows } from "./applications.ts";
import { listInstanceRows, listNodeRows } from "./catalog.ts";
import { listKeyRows } from "./keys.ts";
import { listKindRows, listResourceRows } from "./kubernetes.ts";
import { createSummaryList, listVolumeRows } from "./objects.ts";
import { listDeploymentRows, listTaskRows } from "./orchestrator.ts";
import type { UiListHandler } from "./row.ts";
import { listServiceRows } from "./services.ts";

export { UiPageBuilder, type UiPageOptions } from "./page.ts";

export const UI_LISTS: Readonly<Record<string, UiListHandler>> = {
  applications: listApplicationRows,
  services: listServiceRows,
  instances: listInstanceRows,
  nodes: listNodeRows,
  keys: listKeyRows,
  deployments: listDeploymentRows,
  tasks: listTaskRows,
  volumes: listVolumeRows,
  routes: createSummaryList("routes"),
  secrets: createSummaryList("secrets"),
  configs: createSummaryList("configs"),
  networks: createSummaryList("networks"),
  kinds: listKindRows,
  kubernetes: listResourceRows,
};

export function findUiListHandler(name: string): UiListHandler | undefined {
  return Object.hasOwn(UI_LISTS, name) ? UI_LISTS[name] : undefined;
}
