import { type Engine, followEvents } from "../../../lib/docker-client/index.ts";
import { type Clock, type Logger, pause } from "../../../lib/platform/index.ts";
import { passBugs } from "../../../lib/util/assert.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import { isJsonArray, isJsonObject, type JsonValue } from "../../../lib/util/json.ts";
import { parseJson } from "../../../lib/util/json-parse.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { ATTACHED_TOGETHER_MS, OFFER_AGAIN_MS } from "../limits.ts";
import { LABEL_NETWORK, LABEL_TASK_ID } from "../names.ts";
import type { SharedNetworks } from "../ports.ts";
import { objectIn } from "./inspected.ts";

export interface AttachedNamesOptions {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly sharedNetworks: Pick<SharedNetworks, "nameAttached">;
}

/** A container that is no task, on a network of the cluster. */
interface Attached {
  readonly container: string;
  /** On the engine. */
  readonly network: string;
  /** In the cluster. */
  readonly networkId: string;
  readonly address: string;
  readonly name: string;
}

/** Tells the cluster the names of this node's containers that are no tasks. The engine knows them when such a container has joined its network, and not before. */
export class AttachedNames {
  readonly #with: AttachedNamesOptions;
  /** What the cluster knows already. */
  #told: ReadonlySet<string> = new Set();
  /** Containers that have joined a network since the last look, perhaps with the address that they had before. One that starts joins first, and is listed later. */
  #joined = new Set<string>();
  #changed = false;
  #wake: () => void = () => undefined;

  constructor(scope: Scope, options: AttachedNamesOptions) {
    this.#with = options;
    const { engine, clock, logger } = options;
    const look = (): void => {
      this.#changed = true;
      this.#wake();
    };
    scope.spawn("names of containers", (signal) => this.#follow(signal));
    scope.spawn("containers on networks", (signal) =>
      followEvents(engine, {
        clock,
        signal,
        filters: { type: ["network", "container"], event: ["connect", "start", "rename"] },
        onEvent: ({ id, attributes }) => {
          if (attributes[LABEL_TASK_ID] !== undefined) return;
          this.#joined.add(attributes["container"] ?? id);
          look();
        },
        onConnected: look,
        onLost: (error) => logger.debug("The Docker Engine does not tell of networks any more", { error: messageOf(error) }),
      }),
    );
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#with;
    signal.addEventListener("abort", () => this.#wake(), { once: true });
    while (!signal.aborted) {
      if (!this.#changed) {
        await new Promise<void>((resolve) => (this.#wake = resolve));
        continue;
      }
      await pause(clock, ATTACHED_TOGETHER_MS, signal);
      this.#changed = false;
      try {
        await this.#tell();
      } catch (error) {
        passBugs(error);
        logger.debug("Cannot tell the names of containers yet", { error: messageOf(error) });
        this.#told = new Set();
        this.#changed = true;
        await pause(clock, OFFER_AGAIN_MS, signal);
      }
    }
  }

  async #tell(): Promise<void> {
    const joined = this.#joined;
    this.#joined = new Set();
    const present = await this.#present();
    for (const one of present) {
      if (this.#told.has(keyOf(one)) && !joined.has(one.container)) continue;
      const names = new Set([one.name, ...(await this.#aliasesOf(one))]);
      await this.#with.sharedNetworks.nameAttached(one.networkId, one.address, [...names]);
    }
    this.#told = new Set(present.map(keyOf));
  }

  async #present(): Promise<readonly Attached[]> {
    const { engine } = this.#with;
    const filters = encodeURIComponent(JSON.stringify({ label: [LABEL_NETWORK] }));
    const ids = new Map(
      (await engine.list({ method: "GET", path: `/networks?filters=${filters}` }))
        .filter(isJsonObject)
        .map((network) => [String(network["Name"]), String(objectIn(network, "Labels")[LABEL_NETWORK])]),
    );
    if (ids.size === 0) return [];
    const containers = (await engine.list({ method: "GET", path: "/containers/json" })).filter(isJsonObject);
    return containers
      .filter((container) => objectIn(container, "Labels")[LABEL_TASK_ID] === undefined)
      .flatMap((container) =>
        Object.entries(objectIn(objectIn(container, "NetworkSettings"), "Networks")).flatMap(([network, endpoint]) => {
          const networkId = ids.get(network);
          const address = isJsonObject(endpoint) ? String(endpoint["IPAddress"] ?? "") : "";
          if (networkId === undefined || address === "") return [];
          return [{ container: String(container["Id"]), network, networkId, address, name: nameOf(container["Names"]) }];
        }),
      );
  }

  /** Lists of containers leave them out. One that has ended meanwhile has none. */
  async #aliasesOf({ container, network }: Attached): Promise<readonly string[]> {
    const { status, body } = await this.#with.engine.call({ method: "GET", path: `/containers/${container}/json` });
    const found = status === 200 ? parseJson(body.toString("utf8")) : undefined;
    if (!isJsonObject(found)) return [];
    const aliases = objectIn(objectIn(objectIn(found, "NetworkSettings"), "Networks"), network)["Aliases"];
    return isJsonArray(aliases) ? aliases.map(String) : [];
  }
}

function keyOf({ container, networkId, address, name }: Attached): string {
  return `${container} ${networkId} ${address} ${name}`;
}

/** The name of a container begins with a slash. Those that links give it have another one. */
function nameOf(names: JsonValue | undefined): string {
  const all = isJsonArray(names) ? names.map((name) => String(name).slice(1)) : [];
  return all.find((name) => !name.includes("/")) ?? "";
}
