import { type Clock, createRealPlatform } from "../../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import {
  startTaskRunner,
  type TaskInstance,
  type TaskRunner,
  type TaskRunnerOptions,
} from "../../../../../src/workloads/agent/tasks/index.ts";
import { type FakeServers, NODE } from "./servers.ts";

/** A task runner on the local host that records its registrations. */
export class TestNode implements AsyncDisposable {
  readonly scope = new Scope((name, error) => {
    this.faults.push(`${name}: ${String(error)}`);
  });
  readonly faults: string[] = [];
  readonly registered = new Map<string, TaskInstance>();
  /** IDs of the tasks that were removed from ingress load balancing. */
  readonly retired: string[] = [];
  /** Hook that runs before a task is deregistered. */
  onDeregister: (id: string) => Promise<void> = async () => undefined;
  /** The node ports that the runner last announced for the firewall. */
  openPorts: readonly (number | undefined)[] = [];
  readonly log: string[] = [];
  readonly runner: TaskRunner;

  constructor(
    port: FakeServers,
    options: Pick<TaskRunnerOptions, "engine" | "directory" | "sharedNetworks" | "hostProbe"> & {
      readonly processes?: boolean;
      readonly clock?: Clock;
      readonly nodeId?: string;
    },
  ) {
    const platform = createRealPlatform(this.scope, {
      log: { level: "debug", write: (line) => this.log.push(line) },
    });
    this.runner = startTaskRunner(this.scope, {
      nodeId: options.nodeId ?? NODE,
      node: { name: "node-1", address: "192.0.2.1" },
      platform: { ...platform, clock: options.clock ?? platform.clock },
      logger: platform.log.logger.named("runner"),
      port,
      registrations: {
        register: (instance) => void this.registered.set(instance.id, instance),
        deregister: async (id) => {
          await this.onDeregister(id);
          this.registered.delete(id);
        },
        retire: async ({ id }) => void this.retired.push(id),
      },
      networkHooks: {
        onPorts: (tasks) => {
          this.openPorts = tasks.flatMap(({ status }) =>
            status.ports.map((port) => port.PublishedPort),
          );
        },
      },
      engine: options.engine,
      hostProbe: options.hostProbe,
      sharedNetworks: options.sharedNetworks,
      directory: options.directory,
      processes:
        options.processes === true ? { workingDirectory: "/", env: process.env } : undefined,
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.scope[Symbol.asyncDispose]();
  }
}
