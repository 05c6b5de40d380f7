import { deepEqual } from "../lib/util/deep-equal.ts";
import { BadRequestError, KvorumError } from "../lib/util/errors.ts";
import type { AttachedContainer } from "../model/index.ts";
import type { OrchestratorContext } from "../server/index.ts";
import type { Controllers } from "./controllers.ts";
import { maxReportTries } from "./limits.ts";
import { withoutTimes } from "./plan/index.ts";

interface Request {
  readonly nodeId: string;
  readonly networkId: string;
  /** Without a prefix length. */
  readonly address: string;
}

/** Addresses of containers that are no tasks, on networks that allow it. */
export class Attachments {
  readonly #context: OrchestratorContext;
  readonly #controllers: Controllers;

  constructor(context: OrchestratorContext, controllers: Controllers) {
    this.#context = context;
    this.#controllers = controllers;
  }

  /** Gives an address with its prefix length. Rejects with `bad-request` and a reason for the user. */
  async attach({ nodeId, networkId, address }: Request): Promise<string> {
    const network = this.#context.view().networks.get(networkId);
    if (network === undefined) throw new BadRequestError(`network ${networkId} not found`);
    const { Name, Attachable } = network.spec;
    if (!Attachable) throw new BadRequestError(`network ${Name} not manually attachable`);
    const { networks } = this.#controllers;
    const given = address === "" ? networks.give(networkId) : { addresses: [networks.claim(networkId, address) ?? ""] };
    if ("fault" in given) throw new BadRequestError(given.fault);
    const [own = "", more] = given.addresses;
    if (own === "") throw new BadRequestError(`address ${address} of network ${Name} is taken, or not one of its own`);
    try {
      if (more !== undefined) throw new BadRequestError(`network ${Name} has IPv6, which only tasks of services can use`);
      await this.#change(networkId, (containers) => [...containers, { nodeId, address: own }]);
      return own;
    } catch (error) {
      networks.mark(networkId, given.addresses, false);
      throw error;
    }
  }

  /** Notes by which names others find a container. One that has given its address back has none. */
  name({ names, ...request }: Request & { readonly names: readonly string[] }): Promise<void> {
    return this.#change(request.networkId, (containers) => containers.map((other) => (isMeant(other, request) ? { ...other, names } : other)));
  }

  detach(request: Request): Promise<void> {
    return this.#change(request.networkId, (containers) => containers.filter((other) => !isMeant(other, request)));
  }

  async #change(id: string, change: (containers: readonly AttachedContainer[]) => readonly AttachedContainer[]): Promise<void> {
    for (let tries = 0; tries < maxReportTries; tries++) {
      const view = this.#context.view();
      const network = view.networks.get(id);
      if (network === undefined) return;
      // Those of a node that was removed will not be taken back by it.
      const containers = change((network.containers ?? []).filter(({ nodeId }) => view.nodes.get(nodeId) !== undefined));
      if (deepEqual(containers, network.containers ?? [])) return;
      const { containers: _, ...rest } = withoutTimes(network);
      const put = containers.length === 0 ? rest : { ...rest, containers };
      const { conflicts } = await this.#context.write([{ table: "networks", seen: network.modifyIndex, put }], { whole: true });
      if (conflicts.length === 0) return;
    }
    throw new KvorumError("unavailable", `Cannot write network ${id}: it keeps changing`);
  }
}

function isMeant(container: AttachedContainer, { nodeId, address }: Request): boolean {
  return container.nodeId === nodeId && container.address.startsWith(`${address}/`);
}
