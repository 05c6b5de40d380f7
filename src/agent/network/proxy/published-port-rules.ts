import {
  formatAddress,
  type Network,
  type ProcessRunner,
  parseAddress,
} from "../../../lib/platform/index.ts";
import { KvorumError, wrapError } from "../../../lib/util/errors.ts";
import {
  EMPTY_IPTABLES_RULE_SET,
  Firewall,
  ignoreCommandFailure,
  runNetworkCommand,
} from "../host/index.ts";
import {
  buildLoopbackProbeRules,
  buildPublishedPortRules,
  type IpFamily,
  isPublishedPortChain,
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

/**
 * Manages the iptables rules of published ports for one IP version. Methods reject with code
 * `unavailable` on failure.
 */
export class PublishedPortRules {
  readonly family: IpFamily;
  readonly #processes: ProcessRunner;
  readonly #network: Network;
  readonly #firewall: Firewall;

  constructor(
    family: IpFamily,
    { processes, network }: { readonly processes: ProcessRunner; readonly network: Network },
  ) {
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
      await firewall.apply(
        buildLoopbackProbeRules(this.family, {
          from: PROBE_PORT,
          to: parseAddress(listener.address).port,
        }),
      );
      (
        await this.#network.connect(
          formatAddress(loopback, PROBE_PORT),
          ignoreData,
          PROBE_TIMEOUT_MS,
        )
      ).destroy();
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
    return {
      written,
      changed: await this.#firewall.apply(
        buildPublishedPortRules(written, this.family.version),
        actual,
      ),
    };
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
