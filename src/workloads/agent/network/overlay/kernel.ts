import { open, stat } from "node:fs/promises";
import type { ProcessRunner } from "../../../../lib/platform/index.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { wrapError } from "../../../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  isJsonArray,
  isJsonObject,
  type JsonObject,
} from "../../../../lib/util/json.ts";
import { Firewall, ignoreCommandFailure, runNetworkCommand } from "../host/index.ts";
import type { ForwardingEntry, ForwardingTable } from "./forwarding-table.ts";
import { OVERLAY_NAMESPACE } from "./names.ts";
import { isServiceChain } from "./service-rules.ts";

type Tool = "ip" | "bridge";

/** A network device as the kernel reports it. */
export interface NetworkLink {
  readonly name: string;
  /** Device type, such as `bridge`, `vxlan` or `veth`. */
  readonly kind: string;
  /** The bridge that the device is attached to, or empty. */
  readonly master: string;
  readonly alias: string;
  readonly mac: string;
  readonly mtu: number;
  readonly up: boolean;
  readonly hairpin: boolean;
  /** Addresses with prefix lengths, except link-local ones. */
  readonly addresses: readonly string[];
}

/** File system type of a mounted namespace, as `stat -f -c %t` prints it. */
const NSFS_MAGIC = "6e736673";

/** Reads and changes network devices through iproute2. Methods reject with code `unavailable`. */
export class KernelNetworkClient {
  /** Manages the iptables rules in the overlay network namespace. */
  readonly firewall: Firewall;
  readonly #processes: ProcessRunner;
  /** Paths of open file descriptors that keep namespaces alive, by namespace name. */
  readonly #pinned = new Map<string, string>();

  constructor(processes: ProcessRunner) {
    this.#processes = processes;
    this.firewall = new Firewall({
      processes,
      program: "iptables",
      namespace: OVERLAY_NAMESPACE,
      owns: isServiceChain,
    });
  }

  /** Runs a command in the agent's network namespace and returns its standard output. */
  run(...command: readonly string[]): Promise<string> {
    return runNetworkCommand(this.#processes, command);
  }

  /** Like `run`, with `lines` as standard input. */
  runWithInput(lines: readonly string[], ...command: readonly string[]): Promise<string> {
    return runNetworkCommand(this.#processes, command, lines);
  }

  /** Checks that the agent has the tools, privileges and kernel support for overlay networks. */
  async probe(): Promise<void> {
    // The probe needs no cleanup, because the kernel deletes the temporary namespace and its
    // devices when the command exits.
    const script =
      "ip link add probe0 type bridge && ip link add probe1 master probe0 type vxlan id 1 dstport 4789 && bridge fdb show";
    await this.run("unshare", "--net", "sh", "-c", script);
  }

  /** Creates a named namespace unless it exists. Replaces a leftover file of the same name. */
  async ensureNamespace(name: string): Promise<void> {
    const path = getNetworkNamespacePath(name);
    const type = await this.#fileSystemType(path);
    if (type === NSFS_MAGIC) return;
    if (type !== "") await this.run("rm", "-df", path);
    const pinned = this.#pinned.get(name);
    if (pinned !== undefined) {
      // The namespace's entry in /run/netns was deleted while containers still use the namespace,
      // so recreate the entry.
      await this.run("nsenter", `--net=${pinned}`, "sh", "-c", 'ip netns attach "$0" $$', name);
      return;
    }
    await this.run("ip", "netns", "add", name);
    const script = "ip link set lo up && echo 0 > /proc/sys/net/ipv4/ip_forward";
    await this.run("ip", "netns", "exec", name, "sh", "-c", script);
  }

  /** Holds a namespace open, so that `ensureNamespace` can undo an `ip netns delete`. */
  async pinNamespace(name: string, processId: number): Promise<AsyncDisposable> {
    const handle = await open(getNetworkNamespacePath(name));
    this.#pinned.set(name, `/proc/${processId}/fd/${handle.fd}`);
    return {
      [Symbol.asyncDispose]: () => {
        this.#pinned.delete(name);
        return handle.close();
      },
    };
  }

  /** Runs a batch in the overlay namespace. Stops at the first line that fails. */
  async runBatch(tool: Tool, lines: readonly string[]): Promise<void> {
    if (lines.length > 0)
      await this.runWithInput(lines, tool, "-n", OVERLAY_NAMESPACE, "-batch", "-");
  }

  /**
   * Runs every line of a batch and ignores failures. The next periodic reconciliation retries the
   * failed changes.
   */
  async runBatchIgnoringErrors(tool: Tool, lines: readonly string[]): Promise<void> {
    if (lines.length > 0)
      await this.runWithInput(lines, tool, "-n", OVERLAY_NAMESPACE, "-force", "-batch", "-").catch(
        ignoreCommandFailure,
      );
  }

  /** Returns the MTU of the host's device that has this address, if there is one. */
  async getMtu(address: string): Promise<number | undefined> {
    const found = (await this.#list("ip", "addr", "show", "to", address)).find(
      ({ mtu }) => typeof mtu === "number",
    );
    return found === undefined ? undefined : Number(found["mtu"]);
  }

  /** Returns the devices of a namespace, or none if the namespace does not exist. */
  async links(namespace: string): Promise<readonly NetworkLink[]> {
    if ((await this.#fileSystemType(getNetworkNamespacePath(namespace))) !== NSFS_MAGIC) return [];
    return (await this.#list("ip", "-n", namespace, "-d", "addr", "show")).map(decodeLink);
  }

  /** Returns the names of the veth devices in the agent's own namespace. */
  async hostVeths(): Promise<ReadonlySet<string>> {
    return new Set(
      (await this.#list("ip", "link", "show", "type", "veth")).map(({ ifname }) => String(ifname)),
    );
  }

  /**
   * Returns the port of a bridge on the host that leads into the same container as `overlayPort`,
   * if there is one. Each namespace has its own IDs for the others, so the ID must be translated.
   */
  async findHostPort(overlayPort: string, bridge: string): Promise<string | undefined> {
    const [[port], namespaces, hostPorts] = await Promise.all([
      this.#list("ip", "-n", OVERLAY_NAMESPACE, "link", "show", "dev", overlayPort),
      this.#list("ip", "netns", "list"),
      this.#list("ip", "link", "show", "master", bridge),
    ]);
    const overlayId = namespaces.find(({ name }) => name === OVERLAY_NAMESPACE)?.["id"];
    const ids = await this.#list("ip", "netns", "list-id", "target-nsid", String(overlayId));
    const idOnHost = ids.find(({ nsid }) => nsid === port?.["link_netnsid"])?.["current-nsid"];
    if (idOnHost === undefined) return undefined;
    const found = hostPorts.find(({ link_netnsid }) => link_netnsid === idOnHost);
    return found && String(found["ifname"]);
  }

  /** Returns the static neighbor and forwarding entries of the VXLAN devices, by device name. */
  async reach(): Promise<ReadonlyMap<string, ForwardingTable>> {
    const forwarding = (await this.#list("bridge", "-n", OVERLAY_NAMESPACE, "fdb", "show")).filter(
      ({ dst }) => dst !== undefined,
    );
    const nodes = new Map(
      forwarding.map(({ ifname, mac, dst }) => [`${ifname} ${mac}`, String(dst)]),
    );
    const devices = new Map<string, Map<string, ForwardingEntry>>();
    const listNeighbors = ["-n", OVERLAY_NAMESPACE, "neigh", "show", "nud", "permanent"];
    for (const { dev, dst, lladdr } of await this.#list("ip", ...listNeighbors)) {
      const table = devices.get(String(dev)) ?? new Map<string, ForwardingEntry>();
      table.set(String(dst), {
        mac: String(lladdr),
        node: nodes.get(`${dev} ${lladdr}`) ?? "",
      });
      devices.set(String(dev), table);
    }
    return devices;
  }

  /**
   * Enables bridge netfilter and IP forwarding. Without IP forwarding, newer kernels drop packets
   * after DNAT, even if the new destination is on the same bridge.
   */
  async enableBalancing(): Promise<void> {
    const bridged = "/proc/sys/net/bridge/bridge-nf-call-iptables";
    const script = `[ -e ${bridged} ] || modprobe br_netfilter && echo 1 > ${bridged} && echo 1 > /proc/sys/net/ipv4/ip_forward`;
    await this.run("ip", "netns", "exec", OVERLAY_NAMESPACE, "sh", "-c", script);
  }

  /**
   * Forgets the unanswered TCP connections to these backends, so that the next SYN of each is
   * balanced again. Does nothing without the `conntrack` program.
   */
  async forgetUnansweredConnections(backends: ReadonlySet<string>): Promise<void> {
    const filter = ["-p", "tcp", "--state", "SYN_SENT"];
    const conntrack = (...args: readonly string[]): Promise<string> =>
      this.run("ip", "netns", "exec", OVERLAY_NAMESPACE, "conntrack", ...args, ...filter).catch(
        ignoreCommandFailure,
      );
    const silent = new Set((await conntrack("-L")).match(/(?<=\[UNREPLIED\] src=)\S+/g));
    for (const address of silent)
      if (backends.has(address)) await conntrack("-D", "--reply-src", address);
  }

  /** Returns an empty string if the path does not exist. */
  async #fileSystemType(path: string): Promise<string> {
    return (await this.run("sh", "-c", '[ ! -e "$0" ] || stat -f -c %t "$0"', path)).trim();
  }

  async #list(tool: Tool, ...args: readonly string[]): Promise<readonly JsonObject[]> {
    const text = (await this.run(tool, "-j", ...args)).trim();
    try {
      // Some versions print nothing instead of an empty list.
      return text === "" ? [] : asJsonObjects(parseJson(text));
    } catch (error) {
      throw wrapError("unavailable", `${tool} ${args.join(" ")} printed invalid JSON`, error);
    }
  }
}

export function getNetworkNamespacePath(name: string): string {
  return `/run/netns/${name}`;
}

/** Returns a number that changes when a namespace is recreated, or `undefined` if it is missing. */
export async function readNamespaceId(name: string): Promise<number | undefined> {
  return (await stat(getNetworkNamespacePath(name)).catch(() => undefined))?.ino;
}

function decodeLink({
  ifname,
  master,
  ifalias,
  address,
  mtu,
  flags,
  linkinfo,
  addr_info,
}: JsonObject): NetworkLink {
  const { info_kind, info_slave_data } = asJsonObject(linkinfo);
  const addresses = asJsonObjects(addr_info).filter(({ scope }) => scope !== "link");
  return {
    name: String(ifname),
    kind: String(info_kind ?? ""),
    master: String(master ?? ""),
    alias: String(ifalias ?? ""),
    mac: String(address ?? ""),
    mtu: Number(mtu),
    up: isJsonArray(flags) && flags.includes("UP"),
    hairpin: isJsonObject(info_slave_data) && info_slave_data["hairpin"] === true,
    addresses: addresses.map(({ local, prefixlen }) => `${local}/${prefixlen}`),
  };
}
