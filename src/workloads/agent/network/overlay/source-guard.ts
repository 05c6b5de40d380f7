import type { Logger } from "../../../../lib/platform/index.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import type { KernelNetworkClient } from "./kernel.ts";
import { getBridgePortName, OVERLAY_NAMESPACE } from "./names.ts";
import { buildSourceFilter, type InterfaceAddresses } from "./source-filter.ts";

const REQUIREMENT = "the node needs tc and the kernel modules sch_ingress and cls_bpf";

/** A container's interface on an overlay network. */
export interface OverlayInterface extends InterfaceAddresses {
  readonly endpointId: string;
}

/** A container's interface on the engine's gateway bridge, whose device name is `bridge`. */
export interface GatewayInterface extends InterfaceAddresses {
  readonly bridge: string;
}

/**
 * Keeps containers from sending with addresses that are not theirs. Each filter is on the outer end
 * of a veth pair, so it needs no cleanup, and outlasts the agent and a flush of the firewall. Each
 * method resolves with an error if it failed, so that the caller can refuse the container.
 */
export class SourceGuard {
  readonly #kernel: KernelNetworkClient;
  readonly #logger: Logger;
  #hasWarned = false;

  constructor(kernel: KernelNetworkClient, logger: Logger) {
    this.#kernel = kernel;
    this.#logger = logger;
  }

  /** Limits a container's port on an overlay network's bridge to its addresses. */
  confineOverlayPort(own: OverlayInterface): Promise<KvorumError | undefined> {
    const commands = buildCommands(getBridgePortName(own.endpointId), buildSourceFilter(own));
    return this.#tryToConfine(() =>
      this.#kernel.runWithInput(commands, "tc", "-n", OVERLAY_NAMESPACE, "-batch", "-"),
    );
  }

  /**
   * Limits the gateway port of the container that has an overlay endpoint. Also closes `vxlanPort`,
   * through which the container could inject frames with any address into an overlay network.
   */
  confineGatewayPort(
    endpointId: string,
    own: GatewayInterface,
    vxlanPort: number,
  ): Promise<KvorumError | undefined> {
    return this.#tryToConfine(async () => {
      const port = await this.#kernel.findHostPort(getBridgePortName(endpointId), own.bridge);
      // The port is missing if the container has already exited.
      if (port === undefined) return;
      const commands = buildCommands(port, buildSourceFilter(own, vxlanPort));
      await this.#kernel.runWithInput(commands, "tc", "-batch", "-");
    });
  }

  async #tryToConfine(confine: () => Promise<unknown>): Promise<KvorumError | undefined> {
    try {
      await confine();
      return undefined;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const hasExited = /Cannot find device|does not exist|No such device/.test(error.message);
      if (hasExited) return undefined;
      if (!this.#hasWarned)
        this.#logger.warn(`Failed to filter a container's source addresses; ${REQUIREMENT}`, {
          error: error.message,
        });
      this.#hasWarned = true;
      const message = `Cannot filter source addresses: ${REQUIREMENT} (${error.message})`;
      return new KvorumError("unavailable", message);
    }
  }
}

function buildCommands(port: string, bytecode: string): readonly string[] {
  return [
    `qdisc replace dev ${port} clsact`,
    `filter replace dev ${port} ingress pref 1 handle 1 bpf direct-action bytecode "${bytecode}"`,
  ];
}
