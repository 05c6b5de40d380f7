import type { FileSystem } from "../../../../lib/platform/index.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { isJsonArray } from "../../../../lib/util/json.ts";
import {
  type ContainerSpec,
  getTaskView,
  type PortConfig,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import type {
  ContainerAssignment,
  SandboxDriver,
  TaskAssignment,
  TaskSandbox,
} from "../interfaces.ts";
import type { ProcessPortAllocator } from "./ports.ts";
import { TaskDirectory } from "./record.ts";

/**
 * Manages sandboxes for process tasks. Processes share the node's network, so a sandbox is only a
 * set of host ports. The ports stay the same when a process restarts in place.
 */
export class ProcessSandboxDriver implements SandboxDriver {
  readonly #files: FileSystem;
  readonly #parent: string;
  readonly #ports: ProcessPortAllocator;

  constructor(files: FileSystem, parent: string, ports: ProcessPortAllocator) {
    this.#files = files;
    this.#parent = parent;
    this.#ports = ports;
  }

  async find({ task }: TaskAssignment): Promise<TaskSandbox | undefined> {
    const ports = await this.#readPorts(task.id);
    if (ports === undefined) return undefined;
    this.#ports.reserve(ports);
    return { id: task.id, address: "", ports };
  }

  async start({ task }: TaskAssignment): Promise<TaskSandbox> {
    await this.release(task.id);
    const ports = await this.#allocate(task);
    await new TaskDirectory(this.#files, this.#parent, task.id).create();
    await this.#files.replace(this.#getPath(task.id), Buffer.from(JSON.stringify(ports)));
    return { id: task.id, address: "", ports };
  }

  stop({ task }: TaskAssignment): Promise<void> {
    return this.release(task.id);
  }

  async release(taskId: string): Promise<void> {
    const ports = await this.#readPorts(taskId);
    if (ports === undefined) return;
    await this.#files.remove(this.#getPath(taskId));
    this.#ports.release(ports);
  }

  /** Allocates the task's published ports, then the other ports that its containers declare. */
  async #allocate(task: TaskRow): Promise<readonly PortConfig[]> {
    const { main, containers } = getTaskView(task.spec);
    const taken = [...(await this.#ports.take(listMainProcessPorts(task), main))];
    for (const { spec } of containers) {
      const declared = listFurtherPorts(spec, taken);
      if (declared.length > 0) taken.push(...(await this.#ports.take(declared, spec)));
    }
    return taken;
  }

  async #readPorts(taskId: string): Promise<readonly PortConfig[] | undefined> {
    const bytes = await this.#files.read(this.#getPath(taskId));
    const ports = bytes && parseJson(bytes.toString("utf8"));
    return isJsonArray(ports) ? (ports as unknown as readonly PortConfig[]) : undefined;
  }

  #getPath(taskId: string): string {
    return `${this.#parent}/${taskId}/ports.json`;
  }
}

/** Returns the port that becomes a process's `PORT`: the first one that it declares. */
export function findFirstDeclaredPort({ task, run }: ContainerAssignment): PortConfig | undefined {
  const { ports } = run.sandbox;
  const [declared] = run.spec.Ports ?? [];
  if (declared !== undefined) return ports.find(({ TargetPort }) => TargetPort === declared.Port);
  return run.spec.Name === getTaskView(task.spec).main.Name ? ports[0] : undefined;
}

/** Returns the ports of a task's main process: the published ones, then those that it declares. */
export function listMainProcessPorts({ ports, spec }: TaskRow): readonly PortConfig[] {
  return [...ports, ...listFurtherPorts(getTaskView(spec).main, ports)];
}

function listFurtherPorts(
  { Ports = [] }: ContainerSpec,
  known: readonly PortConfig[],
): readonly PortConfig[] {
  return Ports.filter(
    ({ Port, Protocol }) =>
      !known.some((port) => port.TargetPort === Port && (port.Protocol ?? "tcp") === Protocol),
  ).map(({ Port, Protocol }) => ({ TargetPort: Port, Protocol }));
}
