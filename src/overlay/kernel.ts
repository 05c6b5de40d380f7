import { KvorumError } from "../base/errors.ts";
import { isJsonArray, isJsonObject, type JsonObject } from "../base/json.ts";
import { parseJson } from "../base/json-parse.ts";
import type { Processes } from "../platform/index.ts";
import { COMMAND_MS, MAX_OUTPUT_BYTES } from "./limits.ts";
import { bridgeOf, NAMESPACE, vxlanOf } from "./names.ts";
import type { Place, Reach } from "./reach.ts";

type Tool = "ip" | "bridge";

/** Devices of the namespace of overlay networks, by the commands of iproute2. All rejects with `unavailable` and the command's own words. */
export class Kernel {
  readonly #processes: Processes;

  constructor(processes: Processes) {
    this.#processes = processes;
  }

  /** Runs one command in the network namespace of this process. Gives its output. */
  run(...command: readonly string[]): Promise<string> {
    return this.feed([], ...command);
  }

  /** Makes a namespace, or finds it. Networks are kept apart in it: nothing is passed on from one to another. */
  async makeNamespace(name: string): Promise<void> {
    if (await this.#hasNamespace(name)) return;
    await this.run("ip", "netns", "add", name);
    await this.run("ip", "netns", "exec", name, "sh", "-c", "ip link set lo up && echo 0 > /proc/sys/net/ipv4/ip_forward");
  }

  /** Runs lines in the namespace of overlay networks, up to the first that fails. */
  async change(tool: Tool, lines: readonly string[]): Promise<void> {
    if (lines.length > 0) await this.feed(lines, tool, "-n", NAMESPACE, "-batch", "-");
  }

  /** Runs all lines, also after one that fails: for what somebody else may have removed already. */
  async changeAll(tool: Tool, lines: readonly string[]): Promise<void> {
    if (lines.length > 0) await this.feed(lines, tool, "-n", NAMESPACE, "-force", "-batch", "-").catch(passUnavailable);
  }

  /** How large a packet may be on the device that has this address, bytes; `undefined`: none has. */
  async mtuOf(address: string): Promise<number | undefined> {
    const found = (await this.#list("ip", "addr", "show", "to", address)).find(({ mtu }) => typeof mtu === "number");
    return found === undefined ? undefined : Number(found["mtu"]);
  }

  /** The devices of a namespace; `undefined`: there is no such namespace. */
  async devices(namespace: string): Promise<readonly { readonly name: string; readonly bridge: string }[] | undefined> {
    if (!(await this.#hasNamespace(namespace))) return undefined;
    return (await this.#list("ip", "-n", namespace, "link", "show")).map(({ ifname, master }) => ({ name: String(ifname), bridge: String(master ?? "") }));
  }

  /** What a VXLAN device reaches. */
  async reach(vxlanId: number): Promise<Reach> {
    const device = vxlanOf(vxlanId);
    const nodes = new Map((await this.#list("bridge", "-n", NAMESPACE, "fdb", "show", "dev", device)).map(({ mac, dst }) => [String(mac), String(dst ?? "")]));
    const reach = new Map<string, Place>();
    for (const { dst, lladdr } of await this.#list("ip", "-n", NAMESPACE, "neigh", "show", "dev", device, "nud", "permanent")) {
      const mac = String(lladdr);
      reach.set(String(dst), { mac, node: nodes.get(mac) ?? "" });
    }
    return reach;
  }

  /** Addresses of services on the bridge of a network: they stand for themselves alone. */
  async services(vxlanId: number): Promise<readonly string[]> {
    const [bridge] = await this.#list("ip", "-n", NAMESPACE, "-4", "addr", "show", "dev", bridgeOf(vxlanId));
    const addresses = bridge?.["addr_info"];
    const own = isJsonArray(addresses) ? addresses.filter(isJsonObject) : [];
    return own.filter(({ prefixlen }) => prefixlen === 32).map(({ local }) => String(local));
  }

  /** Shows iptables the packets that bridges pass on. */
  async passBridgedPackets(): Promise<void> {
    const setting = "/proc/sys/net/bridge/bridge-nf-call-iptables";
    await this.#inside("sh", "-c", `[ -e ${setting} ] || modprobe br_netfilter && echo 1 > ${setting}`);
  }

  /** Without it, newer kernels drop packets whose destination a rule has changed, also those that stay on their bridge. */
  async forwardPackets(): Promise<void> {
    await this.#inside("sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward");
  }

  /** A table of iptables, as `iptables-save` writes it. */
  rules(table: "nat" | "raw"): Promise<string> {
    return this.#inside("iptables-save", "-t", table);
  }

  /** Lines for `iptables-restore`; what its tables had before is gone. */
  async replaceRules(lines: readonly string[]): Promise<void> {
    await this.feed(lines, "ip", "netns", "exec", NAMESPACE, "iptables-restore", "-w");
  }

  /** The same, but what the lines do not name stays. */
  async changeRules(lines: readonly string[]): Promise<void> {
    if (lines.length > 0) await this.feed(lines, "ip", "netns", "exec", NAMESPACE, "iptables-restore", "-w", "--noflush");
  }

  #inside(...command: readonly string[]): Promise<string> {
    return this.run("ip", "netns", "exec", NAMESPACE, ...command);
  }

  async #hasNamespace(name: string): Promise<boolean> {
    return (await this.#list("ip", "netns", "list")).some((one) => one["name"] === name);
  }

  async #list(tool: Tool, ...args: readonly string[]): Promise<readonly JsonObject[]> {
    const text = (await this.run(tool, "-j", ...args)).trim();
    const found = text === "" ? [] : parseJson(text); // nothing at all stands for an empty list
    return isJsonArray(found) ? found.filter(isJsonObject) : [];
  }

  /** The same with lines that it reads. */
  async feed(lines: readonly string[], ...command: readonly string[]): Promise<string> {
    const { exitCode, output, timedOut } = await this.#processes.run({
      command,
      privileged: true,
      timeoutMs: COMMAND_MS,
      keepBytes: MAX_OUTPUT_BYTES,
      ...(lines.length === 0 ? {} : { stdin: Buffer.from(`${lines.join("\n")}\n`) }),
    });
    const text = output.kept.toString("utf8");
    if (exitCode === 0) return text;
    const why = timedOut ? "it took too long" : text.trim().split("\n")[0];
    throw new KvorumError("unavailable", `Cannot change the network: ${command.slice(0, 5).join(" ")}: ${why}`);
  }
}

function passUnavailable(error: unknown): void {
  if (!(error instanceof KvorumError)) throw error;
}
