import {
  type DockerClient,
  followDockerEvents,
  withFilters,
} from "../../../../lib/docker-client/index.ts";
import {
  type Clock,
  type Job,
  type Logger,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { asJsonObject, asStrings, type JsonValue } from "../../../../lib/util/json.ts";
import type { Scope } from "../../../../lib/util/scope.ts";
import type { OverlayNetworkProvider } from "../interfaces.ts";
import { LABEL_NETWORK, LABEL_TASK_ID } from "../labels.ts";
import { ATTACH_DEBOUNCE_MS, ATTACHABLE_NETWORK_RETRY_MS } from "../limits.ts";
import { getObjectField } from "./container-state.ts";

export interface ContainerNameReporterOptions {
  readonly engine: DockerClient;
  readonly clock: Clock;
  readonly job: Job;
  readonly logger: Logger;
  readonly sharedNetworks: Pick<OverlayNetworkProvider, "nameAttached">;
}

/** A standalone container attached to a cluster network. */
interface Attachment {
  readonly container: string;
  /** The network's name in the engine. */
  readonly network: string;
  /** The network's ID in the cluster. */
  readonly networkId: string;
  readonly address: string;
  readonly name: string;
}

/**
 * Reports the DNS names of this node's standalone containers to the cluster. The engine exposes the
 * names only after a container has joined the network.
 */
export class ContainerNameReporter {
  readonly #options: ContainerNameReporterOptions;
  /** Attachments that were already reported. */
  #reported: ReadonlySet<string> = new Set();
  /**
   * Containers that joined a network since the last scan. They are tracked separately, because a
   * starting container joins its networks before it appears in container listings, and it may reuse
   * its previous address.
   */
  #joined = new Set<string>();
  #changed = false;
  #wake: () => void = () => undefined;

  constructor(scope: Scope, options: ContainerNameReporterOptions) {
    this.#options = options;
    const { engine, clock, logger } = options;
    const requestScan = (): void => {
      this.#changed = true;
      this.#wake();
    };
    scope.spawn("container names", (signal) => this.#follow(signal));
    scope.spawn("network events", (signal) =>
      followDockerEvents(engine, {
        clock,
        signal,
        filters: { type: ["network", "container"], event: ["connect", "start", "rename"] },
        onEvent: ({ id, attributes }) => {
          if (attributes[LABEL_TASK_ID] !== undefined) return;
          this.#joined.add(attributes["container"] ?? id);
          requestScan();
        },
        onConnected: requestScan,
        onLost: (error) => logger.debug("Lost the Docker Engine's network event stream", { error }),
      }),
    );
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#options;
    signal.addEventListener("abort", () => this.#wake(), { once: true });
    while (!signal.aborted) {
      if (!this.#changed) {
        await new Promise<void>((resolve) => (this.#wake = resolve));
        continue;
      }
      await sleepUnlessAborted(clock, ATTACH_DEBOUNCE_MS, signal);
      this.#changed = false;
      try {
        await this.#options.job.run(() => this.#report());
      } catch (error) {
        crashOnBug(error);
        logger.debug("Failed to report container names; retrying", { error });
        this.#reported = new Set();
        this.#changed = true;
        await sleepUnlessAborted(clock, ATTACHABLE_NETWORK_RETRY_MS, signal);
      }
    }
  }

  async #report(): Promise<void> {
    const joined = this.#joined;
    this.#joined = new Set();
    const attachments = await this.#listAttached();
    for (const one of attachments) {
      if (this.#reported.has(attachmentKey(one)) && !joined.has(one.container)) continue;
      const names = new Set([one.name, ...(await this.#fetchAliases(one))]);
      await this.#options.sharedNetworks.nameAttached(one.networkId, one.address, [...names]);
    }
    this.#reported = new Set(attachments.map(attachmentKey));
  }

  async #listAttached(): Promise<readonly Attachment[]> {
    const { engine } = this.#options;
    const networks = await engine.list(withFilters("/networks", { label: [LABEL_NETWORK] }));
    const ids = new Map(
      networks.map((one) => [
        String(one["Name"]),
        String(getObjectField(one, "Labels")[LABEL_NETWORK]),
      ]),
    );
    if (ids.size === 0) return [];
    const attachments: Attachment[] = [];
    for (const listed of await engine.list("/containers/json")) {
      if (getObjectField(listed, "Labels")[LABEL_TASK_ID] !== undefined) continue;
      const container = String(listed["Id"]);
      const name = getContainerName(listed["Names"]);
      const endpoints = getObjectField(listed, "NetworkSettings", "Networks");
      for (const [network, endpoint] of Object.entries(endpoints)) {
        const networkId = ids.get(network);
        const address = String(asJsonObject(endpoint)["IPAddress"] ?? "");
        if (networkId !== undefined && address !== "")
          attachments.push({ container, network, networkId, address, name });
      }
    }
    return attachments;
  }

  /**
   * Fetches a container's network aliases, which container listings omit. Returns none if the
   * container is gone.
   */
  async #fetchAliases({ container, network }: Attachment): Promise<readonly string[]> {
    const { status, body } = await this.#options.engine.call({
      method: "GET",
      path: `/containers/${container}/json`,
    });
    const found = status === 200 ? parseJson(body.toString("utf8")) : undefined;
    return asStrings(getObjectField(found, "NetworkSettings", "Networks", network)["Aliases"]);
  }
}

function attachmentKey({ container, networkId, address, name }: Attachment): string {
  return `${container} ${networkId} ${address} ${name}`;
}

/**
 * Returns a container's own name without the leading slash. Names created by links contain a second
 * slash.
 */
function getContainerName(names: JsonValue | undefined): string {
  const all = asStrings(names).map((name) => name.slice(1));
  return all.find((name) => !name.includes("/")) ?? "";
}
