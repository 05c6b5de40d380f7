import { NO_CHECK } from "../../agent/discovery/index.ts";
import { drainMsOf } from "../../agent/network/proxy/index.ts";
import type { Registrations, TaskInstance } from "../../agent/tasks/index.ts";
import type { Clock, Logger } from "../../lib/platform/index.ts";
import { passBugs } from "../../lib/util/assert.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { type CheckDefinition, isSwarmId, type LocalService, type ServiceDefinition, type TaskRow } from "../../model/index.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import { RETIRE_PIECE_MS } from "./limits.ts";

/** A hundred years: nobody has to repeat that a task is well. */
const FOR_EVER_MS = 100 * 365 * 86_400_000;

/** Running tasks as services of this agent, so that the catalog, DNS and the HTTP API know them like any other. */
export class TaskRegistrations implements Registrations {
  readonly #agent: RunningNode | RunningClient;
  readonly #clock: Clock;
  readonly #logger: Logger;

  constructor(agent: RunningNode | RunningClient, { clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#agent = agent;
    this.#clock = clock;
    this.#logger = logger;
  }

  register(instance: TaskInstance): void {
    this.#agent.local?.registerService(definitionOf(instance), { replaceExistingChecks: true, isTask: true }).catch((error: unknown) => {
      passBugs(error);
      this.#logger.warn("Cannot register a task", { task: instance.id, error: messageOf(error) });
    });
  }

  async deregister(id: string): Promise<void> {
    await this.#agent.local?.deregisterService(id);
  }

  async retire({ id: taskId, nodeId, serviceLabels }: TaskRow): Promise<void> {
    const end = this.#clock.now() + drainMsOf(serviceLabels);
    try {
      for (let leftMs = end - this.#clock.now(); leftMs > 0; leftMs = end - this.#clock.now()) {
        const waitMs = Math.min(leftMs, RETIRE_PIECE_MS);
        if (await this.#agent.ownBackend.call("Swarm.Retire", { nodeId, taskId, waitMs, options: { datacenter: "", token: "" } })) return;
      }
      this.#logger.info("Stopping a task that still answers requests", { task: taskId });
    } catch (error) {
      passBugs(error);
      this.#logger.warn("Stopping a task that other nodes may still send requests to", { task: taskId, error: messageOf(error) });
    }
  }

  /** Takes out tasks that are not this node's any more: they were removed while the agent was down. */
  async keepOnly(taskIds: ReadonlySet<string>): Promise<void> {
    const { local } = this.#agent;
    const tasks = local?.services().filter((service) => local.isTask(service.id) ?? looksLikeTask(service)) ?? [];
    const gone = tasks.filter(({ id }) => !taskIds.has(id));
    await Promise.all(gone.map(({ id }) => this.deregister(id)));
  }
}

/** Recognizes the registration of a task from a version that did not record who registered it. */
function looksLikeTask({ id, meta }: LocalService): boolean {
  const { "service-id": serviceId = "", slot = "", ...others } = meta ?? {};
  return isSwarmId(id) && isSwarmId(serviceId) && /^\d+$/.test(slot) && Object.keys(others).every((key) => /^port-\d+$/.test(key));
}

/** Whoever runs the task asks it how it is, and takes it out when it is ill: while it is there, the check passes. */
const WELL: CheckDefinition = { ...NO_CHECK, name: "Health check of the task", status: "passing", ttlMs: FOR_EVER_MS };

function definitionOf({ id, service, tags, meta, address, port, hasHealthCheck }: TaskInstance): ServiceDefinition {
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
    checks: hasHealthCheck ? [WELL] : [],
  };
}
