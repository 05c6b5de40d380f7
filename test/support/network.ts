import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { networkInterfaces } from "node:os";

/**
 * Returns the missing requirement for tests with network namespaces, or `undefined` if all are met.
 */
export function findMissingNetworkRequirement(): string | undefined {
  if (process.getuid?.() !== 0) return "root, for network namespaces";
  for (const [path, name] of [
    ["/sbin/ip", "iproute2"],
    ["/usr/bin/nsenter", "util-linux"],
  ] as const) {
    if (!existsSync(path) && !existsSync(`/usr${path}`)) return `${name}, for network namespaces`;
  }
  if (spawnSync("unshare", ["--net", "--mount", "true"]).status !== 0)
    return "permission to create network namespaces";
  return iptables() === undefined ? "iptables, for partitions" : undefined;
}

/**
 * A virtual network of hosts on one switch. Each host is a network namespace with its own address.
 * Processes outside the namespaces can reach every host, even during a partition.
 */
export class Network implements Disposable {
  readonly hosts: readonly { readonly address: string; readonly namespace: string }[];
  /** The source address of processes outside the hosts' namespaces. */
  readonly outside: string;
  readonly #tag: string;

  /** With `isolated`, the switch has no link to this machine, so hosts have no route out. */
  constructor(hosts: number, { isolated = false } = {}) {
    this.#tag = `kv${Math.floor(Math.random() * 0xffffff)
      .toString(16)
      .padStart(6, "0")}`;
    // 198.18.0.0/15 is reserved for benchmarking (RFC 2544), so it does not shadow a real network.
    const prefix = freePrefix();
    this.outside = `${prefix}.254`;
    this.hosts = Array.from({ length: hosts }, (_, at) => ({
      address: `${prefix}.${at + 1}`,
      namespace: `${this.#tag}-h${at + 1}`,
    }));
    process.once("exit", this.#end);
    this.#build(isolated);
  }

  #build(isolated: boolean): void {
    const hub = `${this.#tag}-sw`;
    run("ip", "netns", "add", hub);
    run("ip", "-n", hub, "link", "add", "br0", "type", "bridge");
    run("ip", "-n", hub, "link", "set", "br0", "up");
    if (!isolated) {
      run(
        "ip",
        "link",
        "add",
        `${this.#tag}o`,
        "type",
        "veth",
        "peer",
        "name",
        "out",
        "netns",
        hub,
      );
      run("ip", "-n", hub, "link", "set", "out", "master", "br0", "up");
      run("ip", "addr", "add", `${this.outside}/24`, "dev", `${this.#tag}o`);
      run("ip", "link", "set", `${this.#tag}o`, "up");
    }
    this.hosts.forEach(({ address, namespace }, at) => {
      run("ip", "netns", "add", namespace);
      run(
        "ip",
        "-n",
        hub,
        "link",
        "add",
        `p${at + 1}`,
        "type",
        "veth",
        "peer",
        "name",
        "eth0",
        "netns",
        namespace,
      );
      run("ip", "-n", hub, "link", "set", `p${at + 1}`, "master", "br0", "up");
      run("ip", "-n", namespace, "addr", "add", `${address}/24`, "dev", "eth0");
      for (const link of ["lo", "eth0"]) run("ip", "-n", namespace, "link", "set", link, "up");
      run("ip", "-n", namespace, "route", "add", "default", "via", this.outside);
    });
  }

  /** Drops all packets from host `from` to host `to`. The reverse direction stays open. */
  cutOneWay(from: number, to: number): void {
    this.#rule("-A", from, to);
  }

  /** Takes a host's switch port down or up, like unplugging its cable. */
  setLink(host: number, state: "up" | "down"): void {
    run("ip", "-n", `${this.#tag}-sw`, "link", "set", `p${host + 1}`, state);
  }

  /**
   * Drops a percentage of the IP packets to and from a host, with nftables. The switch drops them,
   * so that no sender gets an error.
   */
  dropAtSwitch(host: number, percent: number): void {
    const port = `p${host + 1}`;
    const chain = `bridge loss ${port}`;
    const drop = `meta protocol ip numgen random mod 100 <= ${percent - 1} drop`;
    const directions = percent === 0 ? [] : ["iifname", "oifname"];
    const commands = [
      "add table bridge loss",
      `add chain ${chain} { type filter hook forward priority 0; }`,
      `flush chain ${chain}`,
      ...directions.map((direction) => `add rule ${chain} ${direction} ${port} ${drop}`),
    ];
    run("nsenter", `--net=/run/netns/${this.#tag}-sw`, "nft", commands.join("; "));
  }

  /** Drops all packets between two hosts. */
  cut(one: number, other: number): void {
    this.cutOneWay(one, other);
    this.cutOneWay(other, one);
  }

  /**
   * Drops a fraction (0 to 1) of the packets between hosts. Returns the mechanism used: `tc netem`,
   * or a random-drop iptables rule if the kernel lacks netem.
   */
  setPacketLoss(fraction: number): "netem" | "iptables" {
    const mechanism = hasNetem() ? "netem" : "iptables";
    for (const { namespace } of this.hosts) {
      if (mechanism === "netem")
        run(
          "ip",
          "netns",
          "exec",
          namespace,
          "tc",
          "qdisc",
          "replace",
          "dev",
          "eth0",
          "root",
          "netem",
          "loss",
          `${fraction * 100}%`,
        );
      else {
        const random = ["-m", "statistic", "--mode", "random", "--probability", String(fraction)];
        run(
          "nsenter",
          `--net=/run/netns/${namespace}`,
          iptables() ?? "",
          "-w",
          "-A",
          "INPUT",
          "-i",
          "eth0",
          "!",
          "-s",
          this.outside,
          ...random,
          "-j",
          "DROP",
        );
      }
    }
    return mechanism;
  }

  /** Removes all partitions and packet loss. */
  heal(): void {
    for (const { namespace } of this.hosts) {
      run("nsenter", `--net=/run/netns/${namespace}`, iptables() ?? "", "-w", "-F", "INPUT");
      // This command fails harmlessly if the device has no qdisc.
      if (hasNetem())
        spawnSync("ip", ["netns", "exec", namespace, "tc", "qdisc", "del", "dev", "eth0", "root"]);
    }
  }

  #rule(verb: "-A", from: number, to: number): void {
    const [sender, receiver] = [this.hosts[from], this.hosts[to]];
    if (sender === undefined || receiver === undefined) throw new Error("No such host");
    run(
      "nsenter",
      `--net=/run/netns/${receiver.namespace}`,
      iptables() ?? "",
      "-w",
      verb,
      "INPUT",
      "-s",
      sender.address,
      "-j",
      "DROP",
    );
  }

  readonly #end = (): void => {
    for (const name of [...this.hosts.map(({ namespace }) => namespace), `${this.#tag}-sw`]) {
      if (existsSync(`/run/netns/${name}`)) run("ip", "netns", "del", name);
    }
    // Ignore errors, because the kernel deletes this veth device when the namespace with its other
    // end is deleted.
    spawnSync("ip", ["link", "del", `${this.#tag}o`]);
  };

  [Symbol.dispose](): void {
    process.off("exit", this.#end);
    this.#end();
  }
}

/** Returns a /24 prefix that no local interface uses. */
function freePrefix(): string {
  const taken = new Set(
    Object.values(networkInterfaces())
      .flat()
      .map((own) => own?.address.split(".").slice(0, 3).join(".")),
  );
  for (;;) {
    const prefix = `198.${18 + Math.floor(Math.random() * 2)}.${Math.floor(Math.random() * 256)}`;
    if (!taken.has(prefix)) return prefix;
  }
}

let netem: boolean | undefined;

/** Reports whether the kernel supports `sch_netem`, by trying it in a temporary namespace. */
function hasNetem(): boolean {
  netem ??=
    spawnSync("unshare", [
      "--net",
      "tc",
      "qdisc",
      "add",
      "dev",
      "lo",
      "root",
      "netem",
      "loss",
      "1%",
    ]).status === 0;
  return netem;
}

function iptables(): string | undefined {
  return ["/usr/sbin/iptables", "/sbin/iptables"].find((path) => existsSync(path));
}

function run(command: string, ...args: readonly string[]): void {
  execFileSync(command, args, { stdio: ["ignore", "ignore", "pipe"] });
}
