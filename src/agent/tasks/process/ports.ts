import { type Network, parseAddress, type Random } from "../../../lib/platform/index.ts";
import type { ContainerSpec, PortConfig, TaskRow } from "../../../model/index.ts";
import { TaskFault } from "../fault.ts";
import { PROCESS_PORT_FIRST, PROCESS_PORT_LAST } from "../limits.ts";

/** Gives processes ports of this node, none twice. */
export class ProcessPorts {
  readonly #network: Network;
  readonly #random: Random;
  /** Of processes that may not listen yet. */
  readonly #given = new Set<number>();

  constructor({ network, random }: { readonly network: Network; readonly random: Random }) {
    this.#network = network;
    this.#random = random;
  }

  /**
   * The ports that a task is to listen at: one for each that its service publishes, or one of its own. The first is its `PORT`. What is published on all nodes leads to
   * a port that is chosen here, the same for TCP and UDP.
   */
  async take(task: TaskRow, spec: ContainerSpec): Promise<readonly PortConfig[]> {
    const own = spec.Env?.findLast((line) => line.startsWith("PORT="))?.slice("PORT=".length) ?? "";
    const wanted = /^\d{1,5}$/.test(own) ? Number(own) : 0;
    if (task.ports.length === 0) return [tcp(wanted || (await this.#free()))];
    const taken: PortConfig[] = [];
    const chosen = new Map<number, number>();
    for (const port of task.ports) {
      const { TargetPort = 0, Protocol = "tcp", PublishMode, PublishedPort = 0 } = port;
      if (PublishMode === "host") {
        if (PublishedPort !== 0 && Protocol !== "udp" && !(await this.#isFree(PublishedPort))) {
          this.release(taken);
          throw new TaskFault(`port ${PublishedPort} is already in use on this node`);
        }
        taken.push({ ...port, PublishedPort: PublishedPort || (await this.#free()) });
      } else {
        const number = chosen.get(TargetPort) ?? ((taken.length === 0 && wanted) || (await this.#free()));
        chosen.set(TargetPort, number);
        taken.push({ Protocol, TargetPort, PublishedPort: number, PublishMode: "host" });
      }
    }
    return taken;
  }

  release(ports: readonly PortConfig[]): void {
    for (const { PublishedPort } of ports) this.#given.delete(PublishedPort ?? 0);
  }

  async #free(): Promise<number> {
    for (let tries = 0; tries <= PROCESS_PORT_LAST - PROCESS_PORT_FIRST; tries++) {
      const port = PROCESS_PORT_FIRST + this.#random.int(PROCESS_PORT_LAST - PROCESS_PORT_FIRST + 1);
      if (this.#given.has(port)) continue;
      this.#given.add(port);
      if (await this.#isFree(port)) return port;
      this.#given.delete(port);
    }
    throw new TaskFault(`no port between ${PROCESS_PORT_FIRST} and ${PROCESS_PORT_LAST} is free on this node`);
  }

  async #isFree(port: number): Promise<boolean> {
    try {
      await using listener = await this.#network.listen(`0.0.0.0:${port}`, (connection) => {
        connection.destroy();
        return { onData: () => undefined, onClose: () => undefined };
      });
      return parseAddress(listener.address).port === port;
    } catch {
      return false; // somebody listens there, or nobody may
    }
  }
}

function tcp(port: number): PortConfig {
  return { Protocol: "tcp", TargetPort: port, PublishedPort: port, PublishMode: "host" };
}
