import type { UiListHandler } from "../../../../api/consul/lists/row.ts";
import { listApplicationRows } from "./applications.ts";
import { listKindRows, listResourceRows } from "./kubernetes.ts";
import { createSummaryList, listVolumeRows } from "./objects.ts";
import { listDeploymentRows, listTaskRows } from "./orchestrator.ts";

export const WORKLOAD_UI_LISTS: Readonly<Record<string, UiListHandler>> = {
  applications: listApplicationRows,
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
