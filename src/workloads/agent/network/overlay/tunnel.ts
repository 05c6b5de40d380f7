import { type Clock, formatAddress, sleepUnlessAborted } from "../../../../lib/platform/index.ts";
import { SerialQueue } from "../../../../lib/util/async/serial-queue.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { KvorumError, wrapError } from "../../../../lib/util/errors.ts";
import type { KernelNetworkClient, NetworkLink } from "./kernel.ts";
import { MAX_QUEUED_DEVICE_CHANGES } from "./limits.ts";
import { TUNNEL_DEVICE, TUNNEL_NAMESPACE } from "./names.ts";

/**
 * Keepalive interval that keeps the tunnel open through stateful firewalls. This is the value that
 * WireGuard recommends.
 */
const TUNNEL_KEEPALIVE_SECONDS = 25;
/** Startup timeout for a userspace WireGuard process, and the interval for polling it. */
const TUNNEL_START_TIMEOUT_MS = 10_000;
const TUNNEL_POLL_INTERVAL_MS = 50;

/** This node's endpoint of the encrypted tunnel. */
export interface TunnelEndpoint {
  /** This node's advertised address, which is also its address inside the tunnel. */
  readonly address: string;
  /** UDP port, the same on all nodes. */
  readonly port: number;
  readonly mtu: number;
}

export interface TunnelPeer {
  readonly address: string;
  /** Public key in base64. */
  readonly key: string;
}

/** Reports whether the text is a WireGuard key: 32 bytes in base64. */
export function isWireGuardKey(text: string): boolean {
  return /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/.test(text);
}

/**
 * Manages the WireGuard tunnel (kernel or userspace) for encrypted networks. The VXLAN devices of
 * encrypted networks send from a namespace whose only route is the tunnel. If the tunnel is down,
 * packets are therefore dropped.
 *
 * The node's static key is not rotated while the tunnel exists, because a new key would interrupt
 * every connection. A leaked static key cannot decrypt past traffic, since WireGuard rotates its
 * session keys every two minutes.
 */
export class WireGuardTunnel {
  readonly #kernel: KernelNetworkClient;
  readonly #clock: Clock;
  #privateKey = "";
  #publicKey = "";
  #endpoint: TunnelEndpoint | undefined;
  /**
   * The tunnel's peers, or `undefined` until the cluster provides them. Peers configured by a
   * previous run stay in place until then.
   */
  #peers: readonly TunnelPeer[] | undefined;
  /** Whether any tunnel left by a previous run has been removed. */
  #leftoversRemoved = false;
  #isSupported = false;
  readonly #queue = new SerialQueue(MAX_QUEUED_DEVICE_CHANGES);

  constructor(kernel: KernelNetworkClient, clock: Clock) {
    this.#kernel = kernel;
    this.#clock = clock;
  }

  /** Empty while the tunnel is closed. */
  get publicKey(): string {
    return this.#publicKey;
  }

  /** Rejects with code `unavailable` if WireGuard is missing. The message says what to install. */
  async check(): Promise<void> {
    if (this.#isSupported) return;
    const missing =
      (remedy: string) =>
      (error: unknown): never => {
        throw new KvorumError("unavailable", `Encrypted networks need WireGuard; ${remedy}`, {
          cause: error,
        });
      };
    await this.#kernel.run("wg", "--version").catch(missing("install wireguard-tools"));
    const probe = `unshare --net ip link add ${TUNNEL_DEVICE} type wireguard || command -v wireguard-go`;
    await this.#kernel
      .run("sh", "-c", probe)
      .catch(missing("install wireguard-go, or use a kernel that has WireGuard"));
    this.#isSupported = true;
  }

  /**
   * Creates the tunnel or adopts the one from a previous run. Rejects with code `unavailable` if
   * WireGuard is missing.
   */
  open(endpoint: TunnelEndpoint): Promise<void> {
    return this.#queue.run(() => this.#open(endpoint));
  }

  /**
   * Repairs an open tunnel from the current key and peer list, without contacting a server.
   * Resolves to true if anything changed.
   */
  reconcile(): Promise<boolean> {
    return this.#queue.run(async () => {
      if (this.#endpoint === undefined) return false;
      const repaired = await this.#ensureDevice(this.#endpoint);
      if (this.#peers === undefined || (await this.#isConfigured(this.#endpoint, this.#peers)))
        return repaired;
      await this.#configure(this.#endpoint, this.#peers);
      return true;
    });
  }

  /** Sets the peers. Packets from any other host are dropped. */
  setPeers(peers: readonly TunnelPeer[]): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#endpoint === undefined || deepEqual(peers, this.#peers)) return;
      await this.#configure(this.#endpoint, peers);
      this.#peers = peers;
    });
  }

  /** Removes the tunnel. Called when no task on this node needs it. */
  close(): Promise<void> {
    return this.#queue.run(async () => {
      if (!this.#leftoversRemoved || this.#endpoint !== undefined) {
        if ((await this.#device()) !== undefined)
          await this.#kernel.run("ip", "-n", TUNNEL_NAMESPACE, "link", "del", TUNNEL_DEVICE);
      }
      this.#leftoversRemoved = true;
      this.#endpoint = undefined;
      this.#publicKey = "";
      this.#peers = undefined;
    });
  }

  async #open(endpoint: TunnelEndpoint): Promise<void> {
    if (this.#endpoint !== undefined) return;
    await this.check();
    await this.#ensureDevice(endpoint);
    const known = (await this.#show("private-key")).trim();
    await this.#useKey(known === "(none)" || known === "" ? await this.#newKey() : known);
    this.#endpoint = endpoint;
  }

  /**
   * Creates the WireGuard device, its address and its route if they are missing. Returns whether
   * anything changed.
   */
  async #ensureDevice({ address, mtu }: TunnelEndpoint): Promise<boolean> {
    const ip = (...args: readonly string[]): Promise<string> =>
      this.#kernel.run("ip", "-n", TUNNEL_NAMESPACE, ...args);
    const [family, bits] = address.includes(":") ? ["-6", 128] : ["-4", 32];
    const device = await this.#device();
    if (device === undefined) {
      await this.#kernel.ensureNamespace(TUNNEL_NAMESPACE);
      await this.#createDevice();
      await this.#kernel.run("ip", "link", "set", TUNNEL_DEVICE, "netns", TUNNEL_NAMESPACE);
    } else if (
      device.up &&
      device.addresses.includes(`${address}/${bits}`) &&
      (await ip(family, "route", "show", "default")) !== ""
    ) {
      return false;
    }
    await ip("addr", "replace", `${address}/${bits}`, "dev", TUNNEL_DEVICE);
    await ip("link", "set", TUNNEL_DEVICE, "mtu", String(mtu), "up");
    await ip(family, "route", "replace", "default", "dev", TUNNEL_DEVICE);
    return true;
  }

  /** Returns the output of `wg show` for the tunnel device. */
  #show(field: string): Promise<string> {
    const command = ["wg", "show", TUNNEL_DEVICE, field];
    return this.#kernel.run("ip", "netns", "exec", TUNNEL_NAMESPACE, ...command);
  }

  async #isConfigured({ port }: TunnelEndpoint, peers: readonly TunnelPeer[]): Promise<boolean> {
    // The first line describes the interface, and each further line starts with a peer's key.
    const dump = await this.#show("dump");
    const [own = "", ...others] = dump.trim().split("\n");
    const [, publicKey, listenPort] = own.split("\t");
    const keys = new Set(others.map((line) => line.split("\t")[0]));
    return (
      publicKey === this.#publicKey &&
      listenPort === String(port) &&
      keys.size === peers.length &&
      peers.every(({ key }) => keys.has(key))
    );
  }

  async #configure({ port }: TunnelEndpoint, peers: readonly TunnelPeer[]): Promise<void> {
    const lines = [
      ...["[Interface]", `PrivateKey = ${this.#privateKey}`, `ListenPort = ${port}`],
      ...peers.flatMap(({ address, key }) => [
        ...["[Peer]", `PublicKey = ${key}`, `Endpoint = ${formatAddress(address, port)}`],
        ...[`AllowedIPs = ${address}`, `PersistentKeepalive = ${TUNNEL_KEEPALIVE_SECONDS}`],
      ]),
    ];
    // `wg` opens its input by path. Node.js provides stdin as a socket, which cannot be opened by
    // path, so the input must go through a pipe.
    await this.#kernel.runWithInput(
      lines,
      "ip",
      "netns",
      "exec",
      TUNNEL_NAMESPACE,
      "sh",
      "-c",
      `cat | wg syncconf ${TUNNEL_DEVICE} /dev/stdin`,
    );
  }

  async #createDevice(): Promise<void> {
    try {
      await this.#kernel.run("ip", "link", "add", TUNNEL_DEVICE, "type", "wireguard");
      return;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
    }
    // The process must outlive the agent.
    await this.#kernel.run(
      "sh",
      "-c",
      `setsid wireguard-go -f ${TUNNEL_DEVICE} < /dev/null > /dev/null 2>&1 &`,
    );
    for (let waitedMs = 0; ; waitedMs += TUNNEL_POLL_INTERVAL_MS) {
      try {
        await this.#kernel.run("wg", "show", TUNNEL_DEVICE);
        return;
      } catch (error) {
        if (waitedMs >= TUNNEL_START_TIMEOUT_MS)
          throw wrapError("unavailable", "wireguard-go failed to start", error);
        await sleepUnlessAborted(this.#clock, TUNNEL_POLL_INTERVAL_MS);
      }
    }
  }

  async #device(): Promise<NetworkLink | undefined> {
    return (await this.#kernel.links(TUNNEL_NAMESPACE)).find(({ name }) => name === TUNNEL_DEVICE);
  }

  async #newKey(): Promise<string> {
    return (await this.#kernel.run("wg", "genkey")).trim();
  }

  async #useKey(key: string): Promise<void> {
    this.#privateKey = key;
    this.#publicKey = (await this.#kernel.runWithInput([key], "wg", "pubkey")).trim();
  }
}
