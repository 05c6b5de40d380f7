import { isIPv4 } from "node:net";
import { join } from "node:path";
import type { RunningAgent } from "../../../daemon/roles/index.ts";
import type { FileSystem, Logger } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { matchesAnySubnet, parseCidr, stripPrefixLength } from "../../../lib/util/net/subnet.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import {
  hasKeyAccess,
  isProcessImage,
  type NodeAssignments,
  STORE_ADDRESS_VARIABLE,
  type TaskRow,
  withKeyAccessVariable,
} from "../../../model/workload/index.ts";

const GATEWAY_PORT = 8500;
const LOOPBACK = "127.0.0.1";

interface TaskEndpointOptions {
  readonly agent: Pick<RunningAgent, "openTaskEndpoint">;
  readonly overlay: { readonly namespace: string } | undefined;
  /** The agent's private directory for task state. */
  readonly directory: string;
  readonly platform: { readonly files: FileSystem };
  readonly logger: Logger;
}

/** Serves the store to tasks with access to keys. Nothing listens until a task needs it. */
export class TaskEndpoints {
  readonly #scope: Scope;
  readonly #options: TaskEndpointOptions;
  #loopbackAddress: string | undefined;
  #overlayAddress: string | undefined;

  constructor(scope: Scope, options: TaskEndpointOptions) {
    this.#scope = scope;
    this.#options = options;
  }

  /**
   * Opens the endpoints that the node's tasks need, and returns the tasks with their addresses. A
   * task whose endpoint fails to open gets none and cannot start, and the next call tries again.
   */
  async provide(assignments: NodeAssignments): Promise<NodeAssignments> {
    const hosts = assignments.tasks.filter(hasKeyAccess).map((task) => findHost(task, assignments));
    const { overlay } = this.#options;
    if (hosts.includes(LOOPBACK))
      this.#loopbackAddress ??= await this.#openLoopback().catch(this.#logFailure);
    if (overlay !== undefined && hosts.some((host) => host !== LOOPBACK)) {
      const address = `0.0.0.0:${GATEWAY_PORT}`;
      this.#overlayAddress ??= await this.#open(address, overlay.namespace).catch(this.#logFailure);
    }
    return withKeyAccessVariable(assignments, STORE_ADDRESS_VARIABLE, (task) => {
      const host = findHost(task, assignments);
      if (host === LOOPBACK) return this.#loopbackAddress;
      return this.#overlayAddress && host && `${host}:${GATEWAY_PORT}`;
    });
  }

  /** Listens on the port of the previous run if possible, because tasks outlive the agent. */
  async #openLoopback(): Promise<string> {
    const { directory, platform } = this.#options;
    const path = join(directory, "store-port");
    const saved = Number((await platform.files.read(path))?.toString());
    const reopened =
      saved > 0 && (await this.#open(`${LOOPBACK}:${saved}`).catch(this.#logFailure));
    if (reopened) return reopened;
    const address = await this.#open(`${LOOPBACK}:0`);
    const port = address.slice(LOOPBACK.length + 1);
    await platform.files.replace(path, Buffer.from(port)).catch(this.#logFailure);
    return address;
  }

  async #open(address: string, namespace?: string): Promise<string> {
    const server = await this.#options.agent.openTaskEndpoint?.(address, namespace);
    if (server === undefined)
      throw new KvorumError("unavailable", "The agent is configured for a migration from Consul");
    if (this.#scope.closed) await server[Symbol.asyncDispose]();
    else this.#scope.use(server);
    return server.addresses[0] ?? address;
  }

  readonly #logFailure = (error: unknown): undefined => {
    crashOnBug(error);
    this.#options.logger.warn("Failed to set up the store's endpoint for tasks", { error });
  };
}

/** Returns the IP address at which a task reaches its agent. */
function findHost(task: TaskRow, { networks }: NodeAssignments): string | undefined {
  const own = task.networks.flatMap(
    ({ networkId }) => networks.find(({ id }) => id === networkId) ?? [],
  );
  const isProcess = isProcessImage(task.spec.ContainerSpec?.Image ?? "");
  if (isProcess || own.some(({ spec }) => spec.Driver === "host")) return LOOPBACK;
  // A network with several subnets has a gateway in each.
  const addresses = task.networks.flatMap((network) => network.addresses.map(stripPrefixLength));
  const containsTask = (cidr = ""): boolean => {
    const subnet = parseCidr(cidr);
    return subnet !== undefined && addresses.some((address) => matchesAnySubnet([subnet], address));
  };
  return own
    .filter(({ spec }) => spec.Driver === "overlay" && !spec.Ingress)
    .flatMap(({ ipam }) => ipam.Config.filter(({ Subnet }) => containsTask(Subnet)))
    .map(({ Gateway = "" }) => stripPrefixLength(Gateway))
    .find(isIPv4);
}
