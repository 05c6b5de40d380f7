import {
  type DatagramSocket,
  type HostPort,
  NamespaceNetwork,
  RealNetwork,
} from "../../../../lib/platform/index.ts";
import { getNetworkNamespacePath, readNamespaceId } from "./kernel.ts";
import { OVERLAY_NAMESPACE, TUNNEL_NAMESPACE } from "./names.ts";
import { decodeProbe, type OverlayProbe, PROBE_PORT, PROBE_SOURCE } from "./probe-packet.ts";
import type { ProbePath, ProbeTransport } from "./prober.ts";

type SocketRole = ProbePath | "receiver";

/** Sends probes from the namespaces that the VXLAN devices send from, and receives on the bridges. */
export class ProbeSockets implements ProbeTransport {
  readonly #senderAddress: string;
  readonly #onProbe: (probe: OverlayProbe) => void;
  readonly #sockets = new Map<SocketRole, DatagramSocket>();
  #tunnelId: number | undefined;

  constructor(ipVersion: 4 | 6, onProbe: (probe: OverlayProbe) => void) {
    this.#senderAddress = ipVersion === 6 ? "[::]:0" : "0.0.0.0:0";
    this.#onProbe = onProbe;
  }

  async prepare(paths: ReadonlySet<ProbePath>): Promise<void> {
    const roles = new Set<SocketRole>(paths.size === 0 ? [] : [...paths, "receiver"]);
    const tunnelId = paths.has("tunnel") ? await readNamespaceId(TUNNEL_NAMESPACE) : undefined;
    // A socket would keep a deleted namespace alive, and with it the tunnel's port.
    if (tunnelId !== this.#tunnelId) await this.#close("tunnel");
    this.#tunnelId = tunnelId;
    if (tunnelId === undefined) roles.delete("tunnel");
    for (const role of this.#sockets.keys()) if (!roles.has(role)) await this.#close(role);
    for (const role of roles)
      if (!this.#sockets.has(role)) this.#sockets.set(role, await this.#open(role));
  }

  send(path: ProbePath, packet: Buffer, to: HostPort): void {
    this.#sockets.get(path)?.send(packet, to);
  }

  #open(role: SocketRole): Promise<DatagramSocket> {
    // Ignore send errors, because the receiving node reports the missing probe as packet loss.
    const handlers = { onMessage: () => undefined, onSendFailed: () => undefined };
    const enter = (name: string) => new NamespaceNetwork(getNetworkNamespacePath(name));
    if (role !== "receiver") {
      const network = role === "host" ? new RealNetwork() : enter(TUNNEL_NAMESPACE);
      return network.bindDatagrams(this.#senderAddress, handlers);
    }
    return enter(OVERLAY_NAMESPACE).bindDatagrams(`255.255.255.255:${PROBE_PORT}`, {
      ...handlers,
      onMessage: (bytes, { host }) => {
        const probe = host === PROBE_SOURCE ? decodeProbe(bytes) : undefined;
        if (probe !== undefined) this.#onProbe(probe);
      },
    });
  }

  async #close(role: SocketRole): Promise<void> {
    await this.#sockets.get(role)?.[Symbol.asyncDispose]();
    this.#sockets.delete(role);
  }
}
