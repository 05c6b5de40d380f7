import { KvorumError } from "../../lib/util/errors.ts";
import { matchesAnySubnet, parseCidr, type Subnet } from "../../lib/util/subnet.ts";
import type { HttpConfig } from "./ports.ts";

interface Limits {
  admit(remoteAddress: string | undefined): void;
}

/** Who may do what by configuration, and how often: `http_config.block_endpoints`, `allow_write_http_from`, and limits for each client. */
export class Gate {
  readonly #blocked: readonly string[];
  readonly #writers: readonly Subnet[] | undefined;
  readonly #limits: Limits | undefined;

  /** Without `limits`: for what the agent asks itself, on behalf of a request that was counted. */
  constructor(config: Pick<HttpConfig, "blockEndpoints" | "allowWriteHttpFrom">, limits?: Limits) {
    this.#limits = limits;
    this.#blocked = config.blockEndpoints;
    this.#writers = config.allowWriteHttpFrom.length === 0 ? undefined : config.allowWriteHttpFrom.map(parseWriterNetwork);
  }

  blocks(path: string): boolean {
    return this.#blocked.length > 0 && this.#blocked.some((prefix) => path.startsWith(prefix));
  }

  /** Counts a request. Throws `too-many-requests` when its client has had more than it may. */
  admit(remoteAddress: string | undefined): void {
    this.#limits?.admit(remoteAddress);
  }

  /** Throws `permission-denied` when this client may only read. */
  checkWrite(remoteAddress: string | undefined): void {
    if (this.#writers === undefined) return;
    if (!matchesAnySubnet(this.#writers, remoteAddress ?? "")) {
      throw new KvorumError("permission-denied", "Access is restricted");
    }
  }
}

/** An IPv4 address as such, also when it came to a socket for both. */
export function plainAddress(address: string): string {
  return address.startsWith("::ffff:") && address.includes(".") ? address.slice(7) : address;
}

function parseWriterNetwork(cidr: string): Subnet {
  const subnet = parseCidr(cidr);
  if (subnet === undefined) throw new KvorumError("config", `Cannot read the network ${JSON.stringify(cidr)} in allow_write_http_from`);
  return subnet;
}
