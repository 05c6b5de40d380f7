import { type Network, parseAddress, type RandomSource } from "../../../../lib/platform/index.ts";
import type { ContainerSpec, PortConfig } from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import { PROCESS_PORT_RANGE_END, PROCESS_PORT_RANGE_START } from "../limits.ts";

/** Allocates unique host ports to process tasks. */
export class ProcessPortAllocator {
  readonly #network: Network;
  readonly #random: RandomSource;
  /** Allocated ports, tracked because their processes may not be listening yet. */
  readonly #allocated = new Set<number>();

  constructor({ network, random }: { readonly network: Network; readonly random: RandomSource }) {
    this.#network = network;
    this.#random = random;
  }

  /**
   * Allocates one host port for each published port of a task, or a single port if the task
   * publishes none. The first port is passed to the process as `PORT`. An ingress port uses the
   * same host port for TCP and UDP.
   */
  async take(ports: readonly PortConfig[], spec: ContainerSpec): Promise<readonly PortConfig[]> {
    if (ports.some(({ PublishMode, HostIp }) => PublishMode === "host" && HostIp))
      throw new TaskError(
        "a host-mode port cannot have a host address: the process binds it itself",
      );
    const own =
      spec.EnvSources?.findLast(({ Name }) => Name === "PORT")?.Value ??
      spec.Env?.findLast((line) => line.startsWith("PORT="))?.slice("PORT=".length) ??
      "";
    const requested = /^\d{1,5}$/.test(own) ? Number(own) : 0;
    if (ports.length === 0) return [tcp(requested || (await this.#allocateFree()))];
    const taken: PortConfig[] = [];
    const chosen = new Map<number, number>();
    for (const port of ports) {
      const { TargetPort = 0, Protocol = "tcp", PublishMode, PublishedPort = 0 } = port;
      if (PublishMode === "host") {
        if (PublishedPort !== 0 && Protocol !== "udp" && !(await this.#isFree(PublishedPort))) {
          this.release(taken);
          throw new TaskError(`port ${PublishedPort} is already in use on this node`);
        }
        taken.push({ ...port, PublishedPort: PublishedPort || (await this.#allocateFree()) });
      } else {
        const number =
          chosen.get(TargetPort) ??
          ((taken.length === 0 && requested) || (await this.#allocateFree()));
        chosen.set(TargetPort, number);
        taken.push({ Protocol, TargetPort, PublishedPort: number, PublishMode: "host" });
      }
    }
    return taken;
  }

  /** Reserves ports that were allocated before the agent restarted. */
  reserve(ports: readonly PortConfig[]): void {
    for (const { PublishedPort } of ports) this.#allocated.add(PublishedPort ?? 0);
  }

  release(ports: readonly PortConfig[]): void {
    for (const { PublishedPort } of ports) this.#allocated.delete(PublishedPort ?? 0);
  }

  async #allocateFree(): Promise<number> {
    for (let tries = 0; tries <= PROCESS_PORT_RANGE_END - PROCESS_PORT_RANGE_START; tries++) {
      const port =
        PROCESS_PORT_RANGE_START +
        this.#random.int(PROCESS_PORT_RANGE_END - PROCESS_PORT_RANGE_START + 1);
      if (this.#allocated.has(port)) continue;
      this.#allocated.add(port);
      if (await this.#isFree(port)) return port;
      this.#allocated.delete(port);
    }
    throw new TaskError(
      `no port between ${PROCESS_PORT_RANGE_START} and ${PROCESS_PORT_RANGE_END} is free on this node`,
    );
  }

  async #isFree(port: number): Promise<boolean> {
    try {
      await using listener = await this.#network.listen(`0.0.0.0:${port}`, (connection) => {
        connection.destroy();
        return { onData: () => undefined, onClose: () => undefined };
      });
      return parseAddress(listener.address).port === port;
    } catch {
      return false; // The port is in use, or binding it is not permitted.
    }
  }
}

function tcp(port: number): PortConfig {
  return { Protocol: "tcp", TargetPort: port, PublishedPort: port, PublishMode: "host" };
}
