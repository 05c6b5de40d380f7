import { KvorumError } from "../../lib/util/errors.ts";
import { matchesAnySubnet, parseCidr, type Subnet } from "../../lib/util/net/subnet.ts";
import type { HttpConfig } from "./interfaces.ts";

export const BLOCKED_ENDPOINT_MESSAGE = "Endpoint is blocked by agent configuration";

interface Limits {
  admit(remoteAddress: string | undefined): void;
}

/** Enforces `http_config.block_endpoints`, `allow_write_http_from` and the per-client limits. */
export class RequestAccessPolicy {
  readonly #blocked: readonly string[];
  readonly #writers: readonly Subnet[] | undefined;
  readonly #limits: Limits | undefined;

  /** Omit `limits` for internal requests made on behalf of a request that was already counted. */
  constructor(config: Pick<HttpConfig, "blockEndpoints" | "allowWriteHttpFrom">, limits?: Limits) {
    this.#limits = limits;
    this.#blocked = config.blockEndpoints;
    this.#writers =
      config.allowWriteHttpFrom.length === 0
        ? undefined
        : config.allowWriteHttpFrom.map(parseWriterNetwork);
  }

  blocks(path: string): boolean {
    if (this.#blocked.length === 0) return false;
    // A rule for keys, transactions or services also covers their other paths.
    const original = path
      .replace(/^\/v1\/changes\/service\//, "/v1/health/service/")
      .replace(/^\/v1\/(expiry|changes)\//, "/v1/")
      .replace(/^\/v1\/(kv-history\/\w+\/|internal\/ui\/list\/keys$)/, "/v1/kv/");
    return this.#blocked.some((prefix) => path.startsWith(prefix) || original.startsWith(prefix));
  }

  /**
   * Counts a request. Throws an error with code `too-many-requests` if the client exceeds a limit.
   */
  admit(remoteAddress: string | undefined): void {
    this.#limits?.admit(remoteAddress);
  }

  /** Throws an error with code `permission-denied` if this address is not allowed to write. */
  checkWrite(remoteAddress: string | undefined): void {
    if (this.#writers === undefined) return;
    if (!matchesAnySubnet(this.#writers, remoteAddress ?? "")) {
      throw new KvorumError("permission-denied", "Access is restricted");
    }
  }
}

function parseWriterNetwork(cidr: string): Subnet {
  const subnet = parseCidr(cidr);
  if (subnet === undefined)
    throw new KvorumError(
      "config",
      `Cannot read the network ${JSON.stringify(cidr)} in allow_write_http_from`,
    );
  return subnet;
}
