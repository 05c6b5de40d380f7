import { EMPTY_CHECK_DEFINITION } from "../../../agent/discovery/index.ts";
import { MAX_DRAIN_RPC_WAIT_MS } from "../../../daemon/lifecycle/limits.ts";
import type { RunningClient, RunningServer } from "../../../daemon/roles/index.ts";
import type { Clock, Logger } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { CheckDefinition, LocalService, ServiceDefinition } from "../../../model/index.ts";
import { isSwarmId, TASK_CHECK_NAME, type TaskRow } from "../../../model/workload/index.ts";
import { getDrainTimeoutMs } from "../../agent/network/proxy/index.ts";
import type { TaskInstance, TaskRegistrar } from "../../agent/tasks/index.ts";

/** A TTL of 100 years, so that a task's check never needs to be refreshed. */
const NEVER_EXPIRES_MS = 100 * 365 * 86_400_000;

const NOT_READY = "The task is not ready";

/**
 * Registers running tasks as services of this agent, so that they appear in the catalog, DNS and
 * the HTTP API.
 */
export class TaskServiceRegistrar implements TaskRegistrar {
  readonly #agent: RunningServer | RunningClient;
  readonly #clock: Clock;
  readonly #logger: Logger;

  constructor(
    agent: RunningServer | RunningClient,
    { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  ) {
    this.#agent = agent;
    this.#clock = clock;
    this.#logger = logger;
  }

  register(instance: TaskInstance): void {
    const { local } = this.#agent;
    const { id, hasHealthCheck, isReady = true } = instance;
    const options = { replaceExistingChecks: true, isTask: true };
    const registered = local?.registerService(toServiceDefinition(instance), options);
    // Report the check's status separately, because registering a service again does not change the
    // status of its existing check, which is critical after a restart of the agent.
    const reported =
      hasHealthCheck &&
      local?.report(`service:${id}`, isReady ? "passing" : "critical", isReady ? "" : NOT_READY);
    Promise.all([registered, reported]).catch((error: unknown) => {
      crashOnBug(error);
      this.#logger.warn("Failed to register task as a service", { task: id, error });
    });
  }

  async deregister(id: string): Promise<void> {
    await this.#agent.local?.deregisterService(id);
  }

  async retire({ id: taskId, nodeId, serviceLabels }: TaskRow): Promise<void> {
    const end = this.#clock.now() + getDrainTimeoutMs(serviceLabels);
    try {
      for (let leftMs = end - this.#clock.now(); leftMs > 0; leftMs = end - this.#clock.now()) {
        const waitMs = Math.min(leftMs, MAX_DRAIN_RPC_WAIT_MS);
        if (
          await this.#agent.ownBackend.call("Swarm.Retire", {
            nodeId,
            taskId,
            waitMs,
            options: { datacenter: "", token: "" },
          })
        )
          return;
      }
      this.#logger.info("Stopping a task that is still serving requests", { task: taskId });
    } catch (error) {
      crashOnBug(error);
      this.#logger.warn("Stopping a task that other nodes may still send requests to", {
        task: taskId,
        error,
      });
    }
  }

  /**
   * Deregisters tasks that are no longer assigned to this node, such as tasks that were removed
   * while the agent was down.
   */
  async keepOnly(taskIds: ReadonlySet<string>): Promise<void> {
    const { local } = this.#agent;
    const tasks =
      local?.services().filter((service) => local.isTask(service.id) ?? looksLikeTask(service)) ??
      [];
    const gone = tasks.filter(({ id }) => !taskIds.has(id));
    await Promise.all(gone.map(({ id }) => this.deregister(id)));
  }
}

/**
 * Reports whether a service looks like a task registration. Older versions did not mark these
 * explicitly.
 */
function looksLikeTask({ id, meta }: LocalService): boolean {
  const { "service-id": serviceId = "", slot = "", ...others } = meta ?? {};
  return (
    isSwarmId(id) &&
    isSwarmId(serviceId) &&
    /^\d+$/.test(slot) &&
    Object.keys(others).every((key) => /^port-\d+$/.test(key))
  );
}

/**
 * A check that mirrors the task's readiness. The runner performs the real health check and
 * deregisters unhealthy tasks.
 */
const TASK_CHECK: CheckDefinition = {
  ...EMPTY_CHECK_DEFINITION,
  name: TASK_CHECK_NAME,
  status: "passing",
  ttlMs: NEVER_EXPIRES_MS,
};

function toServiceDefinition({
  id,
  service,
  tags,
  meta,
  address,
  port,
  hasHealthCheck,
  isReady = true,
}: TaskInstance): ServiceDefinition {
  return {
    kind: "",
    id,
    name: service,
    tags,
    address,
    taggedAddresses: undefined,
    meta,
    port,
    socketPath: "",
    weights: undefined,
    token: "",
    enableTagOverride: false,
    proxy: undefined,
    connect: undefined,
    checks: hasHealthCheck ? [{ ...TASK_CHECK, status: isReady ? "passing" : "critical" }] : [],
  };
}
