import { deepEqual } from "../../lib/util/deep-equal.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import type { AttachedContainer, NetworkRow } from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { ControllerManager } from "./controllers.ts";
import { MAX_REPORT_ATTEMPTS } from "./limits.ts";
import { omitStoreMetadata } from "./plan/index.ts";

interface Request {
  readonly nodeId: string;
  readonly networkId: string;
  /** The container's IP address, without a prefix length. */
  readonly address: string;
}

/** Allocates addresses for standalone containers on attachable networks. */
export class NetworkAttachmentManager {
  readonly #context: OrchestratorContext;
  readonly #controllers: ControllerManager;

  constructor(context: OrchestratorContext, controllers: ControllerManager) {
    this.#context = context;
    this.#controllers = controllers;
  }

  /**
   * Allocates an address and returns it with its prefix length. Rejects with code `bad-request` and
   * a user-facing reason.
   */
  async attach(request: Request & { readonly isNode?: boolean | undefined }): Promise<string> {
    const { nodeId, networkId, address, isNode } = request;
    const network = this.#context.view().networks.get(networkId);
    if (network === undefined) throw new BadRequestError(`network ${networkId} not found`);
    if (isNode === true) return this.#attachNode(nodeId, network);
    const { Name, Attachable } = network.spec;
    if (!Attachable) throw new BadRequestError(`network ${Name} not manually attachable`);
    const { networks } = this.#controllers;
    const allocation =
      address === ""
        ? networks.allocate(networkId)
        : { addresses: [networks.claim(networkId, address) ?? ""] };
    if ("error" in allocation) throw new BadRequestError(allocation.error.Text);
    const [allocated = "", more] = allocation.addresses;
    if (allocated === "")
      throw new BadRequestError(
        `address ${address} is already in use or is outside network ${Name}`,
      );
    try {
      if (more !== undefined)
        throw new BadRequestError(`network ${Name} has IPv6, which only tasks of services can use`);
      await this.#change(networkId, (containers) => [
        ...containers,
        { nodeId, address: allocated },
      ]);
      return allocated;
    } catch (error) {
      networks.mark(networkId, allocation.addresses, false);
      throw error;
    }
  }

  /**
   * Returns the node's own IPv4 address on the specified overlay network. Allocates an address if
   * the node has none.
   */
  async #attachNode(nodeId: string, { id, containers = [] }: NetworkRow): Promise<string> {
    const existing = containers.find((one) => one.isNode && one.nodeId === nodeId);
    if (existing !== undefined) return existing.address;
    const { networks } = this.#controllers;
    const allocation = networks.allocate(id);
    if ("error" in allocation) throw new BadRequestError(allocation.error.Text);
    const address = allocation.addresses.find((one) => !one.includes(":")) ?? "";
    const unused = allocation.addresses.filter((one) => one !== address);
    networks.mark(id, unused, false);
    try {
      await this.#change(id, (others) => [...others, { nodeId, address, isNode: true }]);
      return address;
    } catch (error) {
      networks.mark(id, [address], false);
      throw error;
    }
  }

  /** Records a container's DNS names. Does nothing if the container has released its address. */
  name({ names, ...request }: Request & { readonly names: readonly string[] }): Promise<void> {
    return this.#change(request.networkId, (containers) =>
      containers.map((other) => (matchesRequest(other, request) ? { ...other, names } : other)),
    );
  }

  detach(request: Request): Promise<void> {
    return this.#change(request.networkId, (containers) =>
      containers.filter((other) => !matchesRequest(other, request)),
    );
  }

  async #change(
    id: string,
    change: (containers: readonly AttachedContainer[]) => readonly AttachedContainer[],
  ): Promise<void> {
    for (let tries = 0; tries < MAX_REPORT_ATTEMPTS; tries++) {
      const view = this.#context.view();
      const network = view.networks.get(id);
      if (network === undefined) return;
      // Drop attachments that belong to removed nodes, because a removed node can no longer release
      // them.
      const containers = change(
        (network.containers ?? []).filter(({ nodeId }) => view.nodes.get(nodeId) !== undefined),
      );
      if (deepEqual(containers, network.containers ?? [])) return;
      const { containers: _, ...rest } = omitStoreMetadata(network);
      const put = containers.length === 0 ? rest : { ...rest, containers };
      const { conflicts } = await this.#context.write(
        [{ table: "networks", seen: network.modifyIndex, put }],
        { atomic: true },
      );
      if (conflicts.length === 0) return;
    }
    throw new KvorumError(
      "unavailable",
      `Failed to update network ${id}: too many concurrent changes`,
    );
  }
}

function matchesRequest(container: AttachedContainer, { nodeId, address }: Request): boolean {
  return container.nodeId === nodeId && container.address.startsWith(`${address}/`);
}
