import { type Clock, formatAddress, pause } from "../../../lib/platform/index.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { KvorumError, messageOf } from "../../../lib/util/errors.ts";
import { SerialQueue } from "../../../lib/util/serial-queue.ts";
import type { Kernel, Link } from "./kernel.ts";
import { MAX_WAITING_CHANGES, TUNNEL_KEEPALIVE_S, TUNNEL_LOOK_MS, TUNNEL_START_MS } from "./limits.ts";
import { TUNNEL, TUNNEL_NAMESPACE } from "./names.ts";

/** This node's end of the encrypted way. */
export interface TunnelPlace {
  /** Of this node, as others know it. It has the same one inside. */
  readonly address: string;
  /** UDP port of all nodes. */
  readonly port: number;
  readonly mtu: number;
}

export interface TunnelPeer {
  readonly address: string;
  /** Public, in base 64. */
  readonly key: string;
}

/** Reports whether the text is a WireGuard key: 32 bytes in base64. */
export function isTunnelKey(text: string): boolean {
  return /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/.test(text);
}

/**
 * What encrypts the packets of some networks: WireGuard, of the kernel or in a process of its own. It is in a network namespace from which no other way leads out,
 * and so are the sending ends of those networks: without the tunnel their packets go nowhere.
 *
 * WireGuard encrypts with keys that it makes anew every two minutes. The key that this node is known by stays as long as the tunnel: a new one would interrupt the
 * traffic of every connection, and with the old one nobody could read packets that have passed.
 */
export class Tunnel {
  readonly #kernel: Kernel;
  readonly #clock: Clock;
  #privateKey = "";
  #publicKey = "";
  #place: TunnelPlace | undefined;
  /** `undefined` until the cluster has named them. The peers of a previous run stay until then. */
  #peers: readonly TunnelPeer[] | undefined;
  /** Whether it is known that an earlier life has left none. */
  #looked = false;
  #isSupported = false;
  readonly #turns = new SerialQueue(MAX_WAITING_CHANGES);

  constructor(kernel: Kernel, clock: Clock) {
    this.#kernel = kernel;
    this.#clock = clock;
  }

  /** Empty while there is none. */
  get publicKey(): string {
    return this.#publicKey;
  }

  /** Rejects with `unavailable` where nothing can encrypt, and says what to install. */
  async check(): Promise<void> {
    if (this.#isSupported) return;
    const missing =
      (remedy: string) =>
      (error: unknown): never => {
        throw new KvorumError("unavailable", `Encrypted networks need WireGuard; ${remedy}`, { cause: error });
      };
    await this.#kernel.run("wg", "--version").catch(missing("install wireguard-tools"));
    const probe = `unshare --net ip link add ${TUNNEL} type wireguard || command -v wireguard-go`;
    await this.#kernel.run("sh", "-c", probe).catch(missing("install wireguard-go, or use a kernel that has WireGuard"));
    this.#isSupported = true;
  }

  /** Makes the tunnel, or finds that of an earlier life. Rejects with `unavailable`, and says what to install. */
  open(place: TunnelPlace): Promise<void> {
    return this.#turns.run(() => this.#open(place));
  }

  /**
   * Repairs an open tunnel with the same key and peers, so that no server is needed. Resolves with
   * whether anything had to change.
   */
  reconcile(): Promise<boolean> {
    return this.#turns.run(async () => {
      if (this.#place === undefined) return false;
      const repaired = await this.#ensureDevice(this.#place);
      if (this.#peers === undefined || (await this.#isConfigured(this.#place, this.#peers))) return repaired;
      await this.#configure(this.#place, this.#peers);
      return true;
    });
  }

  /** Those with whom packets are exchanged; nobody else is heard. */
  setPeers(peers: readonly TunnelPeer[]): Promise<void> {
    return this.#turns.run(async () => {
      if (this.#place === undefined || deepEqual(peers, this.#peers)) return;
      await this.#configure(this.#place, peers);
      this.#peers = peers;
    });
  }

  /** Removes it; nobody on this node needs it any more. */
  close(): Promise<void> {
    return this.#turns.run(async () => {
      if (!this.#looked || this.#place !== undefined) {
        if ((await this.#device()) !== undefined) await this.#kernel.run("ip", "-n", TUNNEL_NAMESPACE, "link", "del", TUNNEL);
      }
      this.#looked = true;
      this.#place = undefined;
      this.#publicKey = "";
      this.#peers = undefined;
    });
  }

  async #open(place: TunnelPlace): Promise<void> {
    if (this.#place !== undefined) return;
    await this.check();
    await this.#ensureDevice(place);
    const known = (await this.#kernel.run("ip", "netns", "exec", TUNNEL_NAMESPACE, "wg", "show", TUNNEL, "private-key")).trim();
    await this.#useKey(known === "(none)" || known === "" ? await this.#newKey() : known);
    this.#place = place;
  }

  /** Creates the device, its address and its route where missing. Returns whether any was. */
  async #ensureDevice({ address, mtu }: TunnelPlace): Promise<boolean> {
    const ip = (...args: readonly string[]): Promise<string> => this.#kernel.run("ip", "-n", TUNNEL_NAMESPACE, ...args);
    const [family, bits] = address.includes(":") ? ["-6", 128] : ["-4", 32];
    const device = await this.#device();
    if (device === undefined) {
      await this.#kernel.makeNamespace(TUNNEL_NAMESPACE);
      await this.#makeDevice();
      await this.#kernel.run("ip", "link", "set", TUNNEL, "netns", TUNNEL_NAMESPACE);
    } else if (device.up && device.addresses.includes(`${address}/${bits}`) && (await ip(family, "route", "show", "default")) !== "") {
      return false;
    }
    await ip("addr", "replace", `${address}/${bits}`, "dev", TUNNEL);
    await ip("link", "set", TUNNEL, "mtu", String(mtu), "up");
    await ip(family, "route", "replace", "default", "dev", TUNNEL);
    return true;
  }

  async #isConfigured({ port }: TunnelPlace, peers: readonly TunnelPeer[]): Promise<boolean> {
    // The first line describes the interface, and each further line starts with a peer's key.
    const dump = await this.#kernel.run("ip", "netns", "exec", TUNNEL_NAMESPACE, "wg", "show", TUNNEL, "dump");
    const [own = "", ...others] = dump.trim().split("\n");
    const [, publicKey, listenPort] = own.split("\t");
    const keys = new Set(others.map((line) => line.split("\t")[0]));
    return publicKey === this.#publicKey && listenPort === String(port) && keys.size === peers.length && peers.every(({ key }) => keys.has(key));
  }

  async #configure({ port }: TunnelPlace, peers: readonly TunnelPeer[]): Promise<void> {
    const lines = [
      ...["[Interface]", `PrivateKey = ${this.#privateKey}`, `ListenPort = ${port}`],
      ...peers.flatMap(({ address, key }) => [
        ...["[Peer]", `PublicKey = ${key}`, `Endpoint = ${formatAddress(address, port)}`],
        ...[`AllowedIPs = ${address}`, `PersistentKeepalive = ${TUNNEL_KEEPALIVE_S}`],
      ]),
    ];
    // It reads its input by name, which works for a pipe and not for what Node has in its place.
    await this.#kernel.feed(lines, "ip", "netns", "exec", TUNNEL_NAMESPACE, "sh", "-c", `cat | wg syncconf ${TUNNEL} /dev/stdin`);
  }

  async #makeDevice(): Promise<void> {
    try {
      await this.#kernel.run("ip", "link", "add", TUNNEL, "type", "wireguard");
      return;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
    }
    // It lives on when the agent stops.
    await this.#kernel.run("sh", "-c", `setsid wireguard-go -f ${TUNNEL} < /dev/null > /dev/null 2>&1 &`);
    for (let waitedMs = 0; ; waitedMs += TUNNEL_LOOK_MS) {
      try {
        await this.#kernel.run("wg", "show", TUNNEL);
        return;
      } catch (error) {
        if (waitedMs >= TUNNEL_START_MS) throw new KvorumError("unavailable", `wireguard-go does not start: ${messageOf(error)}`, { cause: error });
        await pause(this.#clock, TUNNEL_LOOK_MS);
      }
    }
  }

  async #device(): Promise<Link | undefined> {
    return (await this.#kernel.links(TUNNEL_NAMESPACE)).find(({ name }) => name === TUNNEL);
  }

  async #newKey(): Promise<string> {
    return (await this.#kernel.run("wg", "genkey")).trim();
  }

  async #useKey(key: string): Promise<void> {
    this.#privateKey = key;
    this.#publicKey = (await this.#kernel.feed([key], "wg", "pubkey")).trim();
  }
}
