import { isIP } from "node:net";
import { formatAddress } from "../address.ts";

/**
 * Maximum numbers of name servers and search domains used from resolv.conf, as in libc
 * (resolv.conf(5)).
 */
const MAX_NAME_SERVERS = 3;
const MAX_SEARCH_DOMAINS = 32;

/** Resolver settings from resolv.conf(5). */
export interface ResolvConf {
  /** Name servers, as `ip:port`. */
  readonly servers: readonly string[];
  /** Search domains, without trailing dots. */
  readonly search: readonly string[];
  /** A name with at least this many dots is tried as an absolute name before the search domains. */
  readonly ndots: number;
  /** Timeout for one query to one server. */
  readonly timeoutMs: number;
  /** Number of passes through the server list. */
  readonly attempts: number;
}

/** Parses resolv.conf. The domain of `hostName` is the default search domain. */
export function parseResolvConf(text: string, hostName: string): ResolvConf {
  const servers: string[] = [];
  let search = hostName.includes(".") ? [hostName.slice(hostName.indexOf(".") + 1)] : [];
  const options = new Map<string, number>();
  for (const line of text.split("\n")) {
    const [key, ...values] = line
      .replace(/[#;].*/, "")
      .split(/\s+/)
      .filter(Boolean);
    if (key === "nameserver" && values[0] !== undefined && isIP(values[0]) !== 0)
      servers.push(values[0]);
    else if (key === "domain") search = values.slice(0, 1);
    else if (key === "search") search = values;
    else if (key === "options")
      for (const [name = "", value] of values.map((each) => each.split(":")))
        options.set(name, Number(value));
  }
  const option = (
    name: string,
    fallback: number,
    [min, max]: readonly [number, number],
  ): number => {
    const value = options.get(name);
    return value === undefined || !Number.isInteger(value)
      ? fallback
      : Math.min(max, Math.max(min, value));
  };
  return {
    servers: (servers.length === 0 ? ["127.0.0.1", "::1"] : servers.slice(0, MAX_NAME_SERVERS)).map(
      (server) => formatAddress(server, 53),
    ),
    search: search
      .map((domain) => domain.replace(/\.$/, ""))
      .filter(Boolean)
      .slice(0, MAX_SEARCH_DOMAINS),
    ndots: option("ndots", 1, [0, 15]),
    timeoutMs: option("timeout", 5, [1, 30]) * 1000,
    attempts: option("attempts", 2, [1, 5]),
  };
}

/** Returns the names to query, in order, after applying the search domains. */
export function expandSearchNames(
  name: string,
  { search, ndots }: Pick<ResolvConf, "search" | "ndots">,
): readonly string[] {
  if (name.endsWith(".")) return [name];
  const within = search.map((domain) => `${name}.${domain}`);
  return name.split(".").length > ndots ? [name, ...within] : [...within, name];
}
