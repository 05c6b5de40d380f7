import {
  type Clock,
  formatAddress,
  type Logger,
  type Network,
  type ProcessRunner,
  parseAddress,
} from "../../../../lib/platform/index.ts";
import { KvorumError, wrapError } from "../../../../lib/util/errors.ts";
import {
  EMPTY_IPTABLES_RULE_SET,
  Firewall,
  ignoreCommandFailure,
  type ReconcilePassOptions,
  runNetworkCommand,
} from "../host/index.ts";
import { Conntrack } from "./conntrack.ts";
import { ConntrackDrainer } from "./conntrack-drainer.ts";
import {
  buildLoopbackProbeRules,
  buildPortChains,
  buildPublishedPortRules,
  IP_FAMILIES,
  type IpFamily,
  isPublishedPortChain,
  type KernelRoute,
  PUBLISHED_PORT_CHAINS,
  type RoutesByIptablesChain,
  resolveContainerBackends,
} from "./kernel-rules.ts";

/** Timeout of the loopback connection that tests kernel forwarding. */
const PROBE_TIMEOUT_MS = 2_000;
/**
 * The port used to test NAT. Nothing listens on it, so a connection succeeds only if the kernel
 * redirects the connection.
 */
const PROBE_PORT = 1;

export interface KernelForwarderOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly processes: ProcessRunner;
  readonly logger: Logger;
  /**
   * Whether `open` fails if the `conntrack` tool is missing. Without the tool, requests can be lost
   * when a task is removed.
   */
  readonly needsConntrack?: boolean;
}

/**
 * Forwards connections from other machines to tasks with iptables. This is faster than proxying,
 * but bypasses the proxy's metrics. The proxy still listens on the ports: it handles local clients,
 * and also remote clients while no task is available.
 */
export class KernelForwarder implements Disposable {
  readonly #families: readonly {
    readonly tables: PublishedPortRules;
    readonly drain: ConntrackDrainer;
  }[];
  readonly #conntrack: Conntrack | undefined;
  /** The routes as last written; `undefined` before the first write and after a failed one. */
  #written: readonly KernelRoute[] | undefined;
  #hasRules = true;

  private constructor(
    options: KernelForwarderOptions,
    all: readonly PublishedPortRules[],
    conntrack: Conntrack | undefined,
  ) {
    this.#families = all.map((tables) => ({
      tables,
      drain: new ConntrackDrainer(tables.family, { ...options, conntrack }),
    }));
    this.#conntrack = conntrack;
  }

  /**
   * Sets up iptables forwarding for every supported IP version. Rejects with code `unavailable` if
   * no IP version is supported or the process lacks the privileges. Rules left by a killed agent
   * stay in effect until the first update.
   */
  static async open(options: KernelForwarderOptions): Promise<KernelForwarder> {
    const conntrack = await Conntrack.open(options.processes);
    if (conntrack === undefined && options.needsConntrack === true)
      throw new KvorumError("unavailable", "install conntrack and run the agent as root");
    const tables: PublishedPortRules[] = [];
    let firstError: KvorumError | undefined;
    for (const family of IP_FAMILIES) {
      const table = new PublishedPortRules(family, options);
      try {
        await table.probe();
        tables.push(table);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        options.logger.debug("Kernel forwarding of published ports is unavailable", {
          ip_version: family.version,
          reason: error.message,
        });
        firstError ??= error;
        // Remove any rules left by a previous run, because this agent cannot update them.
        await table.remove().catch(ignoreCommandFailure);
      }
    }
    if (tables.length === 0 && firstError !== undefined) throw firstError;
    if (conntrack === undefined)
      options.logger.warn(
        "Requests to published ports may be lost when tasks stop: install conntrack",
      );
    return new KernelForwarder(options, tables, conntrack);
  }

  /** Removes all rules for published ports, including those of a previous run. */
  static async clear(options: KernelForwarderOptions): Promise<void> {
    for (const family of IP_FAMILIES) {
      // Ignore failures: the kernel may not support this IP version, or the agent may lack
      // privileges.
      const removed = await new PublishedPortRules(family, options)
        .remove()
        .catch(ignoreCommandFailure);
      if (removed === true) await (await Conntrack.open(options.processes))?.releaseUdp(family);
    }
  }

  /** The IP versions that the kernel forwards. */
  get versions(): readonly IpFamily["version"][] {
    return this.#families.map(({ tables }) => tables.family.version);
  }

  /** IDs of tasks that are still draining. */
  get busy(): readonly string[] {
    return this.#families.flatMap(({ drain }) => drain.busy);
  }

  /**
   * Updates the iptables rules to match the routes, and returns whether any active rule changed.
   * Rejects with code `unavailable` on failure. Must not be called concurrently.
   */
  async update(all: readonly KernelRoute[], { verify }: ReconcilePassOptions): Promise<boolean> {
    // Without the conntrack tool, forward only TCP: UDP clients would stay pinned to removed tasks.
    const routes =
      this.#conntrack === undefined ? all.filter(({ protocol }) => protocol === "tcp") : all;
    // Keep the base chains until draining ends, because existing connections still pass through
    // them.
    if (routes.length === 0 && this.#written?.length === 0 && this.busy.length === 0) {
      if (this.#hasRules) for (const { tables } of this.#families) await tables.remove();
      this.#hasRules = false;
      return false;
    }
    if (!verify && sameRoutes(this.#written, routes)) return false;
    this.#written = undefined;
    this.#hasRules = true;
    let anyChanged = false;
    for (const { tables, drain } of this.#families) {
      const { written, changed } = await tables.write(
        buildPortChains(routes, tables.family.version),
      );
      drain.update(written);
      anyChanged ||= changed;
    }
    this.#written = routes;
    return anyChanged;
  }

  /** Stops monitoring draining connections and leaves the iptables rules in place. */
  [Symbol.dispose](): void {
    for (const { drain } of this.#families) drain[Symbol.dispose]();
  }
}

/** Compares backend lists by identity, since a list is replaced whenever its service changes. */
function sameRoutes(
  before: readonly KernelRoute[] | undefined,
  after: readonly KernelRoute[],
): boolean {
  return (
    before?.length === after.length &&
    after.every(({ backends }, index) => backends === before[index]?.backends)
  );
}

/**
 * Manages the iptables rules of published ports for one IP version. Methods reject with code
 * `unavailable` on failure.
 */
class PublishedPortRules {
  readonly family: IpFamily;
  readonly #processes: ProcessRunner;
  readonly #network: Network;
  readonly #firewall: Firewall;

  constructor(family: IpFamily, { processes, network }: KernelForwarderOptions) {
    this.family = family;
    this.#processes = processes;
    this.#network = network;
    this.#firewall = new Firewall({
      processes,
      program: family.program,
      owns: isPublishedPortChain,
    });
  }

  /** Tests destination NAT on the loopback address, without touching the rules that are in use. */
  async probe(): Promise<void> {
    const { forwarding, loopback, version, program } = this.family;
    if ((await runNetworkCommand(this.#processes, ["cat", forwarding])).trim() !== "1")
      throw new KvorumError(
        "unavailable",
        `the kernel forwards no packets: set ${toSysctlName(forwarding)} to 1`,
      );
    const firewall = new Firewall({
      processes: this.#processes,
      program,
      owns: (chain) => chain === PUBLISHED_PORT_CHAINS.probe,
    });
    const ignoreData = () => ({ onData: () => undefined, onClose: () => undefined });
    await using listener = await this.#network.listen(formatAddress(loopback, 0), ignoreData);
    try {
      const ports = { from: PROBE_PORT, to: parseAddress(listener.address).port };
      await firewall.apply(buildLoopbackProbeRules(this.family, ports));
      const address = formatAddress(loopback, PROBE_PORT);
      const connection = await this.#network.connect(address, ignoreData, PROBE_TIMEOUT_MS);
      connection.destroy();
    } catch (error) {
      throw error instanceof KvorumError
        ? wrapError("unavailable", `a trial with IPv${version} failed`, error)
        : error;
    } finally {
      await firewall.apply(EMPTY_IPTABLES_RULE_SET).catch(ignoreCommandFailure);
    }
  }

  /**
   * Updates the kernel's rules to match `chains`. Returns the routes as written, with container
   * addresses resolved, and whether any rule changed.
   */
  async write(
    chains: RoutesByIptablesChain,
  ): Promise<{ readonly written: RoutesByIptablesChain; readonly changed: boolean }> {
    const actual = await this.#firewall.read();
    const written = resolveContainerBackends(chains, actual["nat"]?.get("DOCKER") ?? []);
    const rules = buildPublishedPortRules(written, this.family.version);
    return { written, changed: await this.#firewall.apply(rules, actual) };
  }

  /** Removes all rules, including those of a previous run. Resolves with whether there were any. */
  remove(): Promise<boolean> {
    return this.#firewall.apply(EMPTY_IPTABLES_RULE_SET);
  }
}

/** Converts a `/proc/sys` path to its sysctl name. */
function toSysctlName(path: string): string {
  return path.replace("/proc/sys/", "").replaceAll("/", ".");
}
