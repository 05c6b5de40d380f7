import type { Route } from "../../../api/consul/route.ts";
import { applicationRoutes } from "./applications.ts";
import { composeRoutes } from "./compose.ts";
import { dockerEngineRoutes } from "./engine.ts";
import { kubernetesRoutes } from "./kubernetes.ts";
import { kubernetesObjectRoutes } from "./kubernetes-objects.ts";
import { kubernetesRolloutRoute } from "./kubernetes-rollout.ts";
import { streamRoutes } from "./streams.ts";
import { usageRoutes } from "./usage.ts";
import { volumeObjectRoutes } from "./volume-objects.ts";
import { volumeTransferRoutes } from "./volume-transfers.ts";
import { workloadRoutes } from "./workload.ts";
import { workloadLogsRoute } from "./workload-logs.ts";

/** The routes of the HTTP API that serve workloads. */
export const WORKLOAD_ROUTES: readonly Route[] = [
  ...dockerEngineRoutes,
  ...kubernetesRoutes,
  kubernetesRolloutRoute,
  ...kubernetesObjectRoutes,
  ...workloadRoutes,
  workloadLogsRoute,
  ...applicationRoutes,
  ...volumeObjectRoutes,
  ...volumeTransferRoutes,
  ...composeRoutes,
  ...streamRoutes,
  ...usageRoutes,
];
