import type { RunningClient, RunningServer } from "../../../daemon/roles/index.ts";
import {
  createDockerClient,
  DEFAULT_DOCKER_HOST,
  validateDockerHost,
} from "../../../lib/docker-client/index.ts";
import type { RealPlatform } from "../../../lib/platform/index.ts";
import { Scope } from "../../../lib/util/scope.ts";
import { EngineMonitor, NO_ENGINE, NodeDescriber, PROCESSES_OFF } from "../../agent/tasks/index.ts";

/** A missing engine is not worth a log line on an agent that runs no tasks. */
const SILENT = { info: () => undefined, warn: () => undefined };

/** Describes an agent that is not a node to the leader. Leaves no connection to the engine open. */
export async function reportDescription(
  { id: agentId, name: node, config, ownBackend }: RunningServer | RunningClient,
  platform: Omit<RealPlatform, "signals">,
  dockerHost: string | undefined,
): Promise<void> {
  const { clock, machine } = platform;
  const { logger } = platform.log;
  const { host, processes, isStoreOnly } = config.engine;
  const address = host || dockerHost || DEFAULT_DOCKER_HOST;
  const engineError = host === "none" ? NO_ENGINE : validateDockerHost(address);
  const hasEngine = !isStoreOnly && engineError === undefined;
  await using scope = new Scope();
  const engine = hasEngine ? scope.use(createDockerClient(address, platform)) : undefined;
  const describer = new NodeDescriber(scope, {
    ...{ clock, jobs: platform.jobs, logger, machine, processes },
    monitor:
      engine && new EngineMonitor(scope, { engine, clock, jobs: platform.jobs, logger: SILENT }),
    missingCapabilities: async () => ({
      ...(!processes && { processes: { reason: PROCESSES_OFF } }),
      ...(engineError !== undefined && { containers: { reason: engineError } }),
    }),
    diskPressure: () => undefined,
    onChange: () => undefined,
  });
  const description = await describer.current();
  const options = { datacenter: "", token: "" };
  await ownBackend.call("Usage.Describe", { agentId, node, description, options });
}
