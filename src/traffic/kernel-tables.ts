import { KvorumError } from "../base/errors.ts";
import { formatAddress, type Network, type Processes, parseAddress } from "../platform/index.ts";
import type { Backend } from "./balancer.ts";
import {
  CHAINS,
  engineForwardsIn,
  type Family,
  type KernelRoute,
  kernelRules,
  MARKS,
  type PortChains,
  portChains,
  portChainsIn,
  probeRules,
  type WrittenPorts,
} from "./kernel-rules.ts";
import { maxRuleListBytes, PROBE_MS } from "./limits.ts";
import { ignoreFailure, runTool, type ToolOptions } from "./run-tool.ts";

/** Where our chains are called from. */
const CALLS: readonly (readonly string[])[] = [
  ["nat", "PREROUTING", "-m", "addrtype", "--dst-type", "LOCAL", "-j", CHAINS.destination],
  ["nat", "POSTROUTING", "-j", CHAINS.source],
  ["filter", "FORWARD", "-j", CHAINS.forward],
  ["mangle", "POSTROUTING", "-m", "conntrack", "!", "--ctstatus", "ASSURED", "-m", "connmark", "--mark", MARKS.any, "-j", CHAINS.retry],
];
const PROBE_CALL = ["nat", "OUTPUT", "-p", "tcp", "-j", CHAINS.probe];
/** Nothing listens there: who is answered was led elsewhere. */
const PROBE_PORT = 1;

/** Our rules in the kernel's tables for one version of IP. Every call rejects with `unavailable` when the kernel does not do it, or not for this process. */
export class KernelTables {
  readonly family: Family;
  readonly #processes: Processes;
  readonly #network: Network;
  /** Lists of tasks, and the same with the containers of this node at their own addresses. */
  readonly #resolved = new WeakMap<readonly Backend[], readonly Backend[]>();
  /** `undefined`: somebody else may have written some. */
  #written: WrittenPorts | undefined;

  constructor(family: Family, { processes, network }: { readonly processes: Processes; readonly network: Network }) {
    this.family = family;
    this.#processes = processes;
    this.#network = network;
  }

  /** Tries it out on this machine's own address, beside the rules that hold. */
  async probe(): Promise<void> {
    const { forwarding, loopback, version } = this.family;
    if ((await this.#run(["cat", forwarding])).trim() !== "1")
      throw new KvorumError("unavailable", `the kernel forwards no packets: set ${settingOf(forwarding)} to 1`);
    await using listener = await this.#network.listen(formatAddress(loopback, 0), () => ({ onData: () => undefined, onClose: () => undefined }));
    try {
      await this.#restore(probeRules(this.family, { from: PROBE_PORT, to: parseAddress(listener.address).port }));
      await this.#call(PROBE_CALL);
      const connection = await this.#network.connect(
        formatAddress(loopback, PROBE_PORT),
        () => ({ onData: () => undefined, onClose: () => undefined }),
        PROBE_MS,
      );
      connection.destroy();
    } catch (error) {
      throw error instanceof KvorumError ? new KvorumError("unavailable", `a trial with IPv${version} failed: ${error.message}`, { cause: error }) : error;
    } finally {
      await this.#drop(PROBE_CALL);
    }
  }

  /** Brings our rules to these in one step, and returns what they lead to. The kernel's work grows with the ports whose tasks have changed. */
  async write(routes: readonly KernelRoute[]): Promise<PortChains> {
    const before = this.#written ?? (await this.#listed());
    const after = await this.#resolve(portChains(routes, this.family.version));
    const isFirst = this.#written === undefined;
    this.#written = undefined; // until all of it is there
    const lines = kernelRules(before, after, this.family.version);
    if (lines.length > 0) await this.#restore(lines);
    if (isFirst) for (const call of CALLS) await this.#call(call);
    this.#written = after;
    return after;
  }

  /** Takes all of our rules away, also those of an earlier agent. */
  async remove(): Promise<void> {
    for (const call of [...CALLS, PROBE_CALL]) await this.#drop(call);
    const ports = [...(await this.#listed()).keys()];
    if (ports.length > 0) await this.#restore(["*nat", ...ports.flatMap((name) => [`-F ${name}`, `-X ${name}`]), "COMMIT"]);
  }

  /** The kernel rewrites a destination only once, so the engine's rule for a container of this node would not apply after ours. */
  async #resolve(chains: PortChains): Promise<PortChains> {
    const fresh = [...chains.values()].filter(({ backends }) => !this.#resolved.has(backends));
    const isNeeded = fresh.some(({ backends }) => backends.some(({ isHere }) => isHere));
    const command = [this.family.program, "-w", "-t", "nat", "-S", "DOCKER"];
    const forwards = engineForwardsIn(isNeeded ? await this.#run(command, { keepBytes: maxRuleListBytes }).catch(ignoreFailure) : "");
    for (const { protocol, backends } of fresh) {
      const resolved = backends.map((backend) => (backend.isHere ? { ...backend, ...forwards.get(`${backend.port}/${protocol}`) } : backend));
      this.#resolved.set(backends, resolved);
    }
    return new Map([...chains].map(([name, route]) => [name, { ...route, backends: this.#resolved.get(route.backends) ?? [] }]));
  }

  async #listed(): Promise<WrittenPorts> {
    return portChainsIn(await this.#run([this.family.program, "-w", "-t", "nat", "-S"], { keepBytes: maxRuleListBytes }));
  }

  /** Once, whoever has done it before. */
  async #call([table = "", chain = "", ...rule]: readonly string[]): Promise<void> {
    const command = [this.family.program, "-w", "-t", table];
    await this.#run([...command, "-C", chain, ...rule]).catch(() => this.#run([...command, "-I", chain, ...rule]));
  }

  /** The call of a chain, and the chain. */
  async #drop([table = "", chain = "", ...rule]: readonly string[]): Promise<void> {
    const command = [this.family.program, "-w", "-t", table];
    const ours = rule.at(-1) ?? "";
    for (const change of [
      ["-D", chain, ...rule],
      ["-F", ours],
      ["-X", ours],
    ]) {
      await this.#run([...command, ...change]).catch(ignoreFailure);
    }
  }

  async #restore(lines: readonly string[]): Promise<void> {
    await this.#run([`${this.family.program}-restore`, "-w", "--noflush"], { lines });
  }

  #run(command: readonly string[], options?: ToolOptions): Promise<string> {
    return runTool(this.#processes, command, options);
  }
}

/** As `sysctl` names it. */
function settingOf(path: string): string {
  return path.replace("/proc/sys/", "").replaceAll("/", ".");
}
