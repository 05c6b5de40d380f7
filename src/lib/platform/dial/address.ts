import { BadRequestError } from "../../util/errors.ts";

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/**
 * Parses `10.0.0.1:8300` or `[::1]:8300`. Also accepts host names. Throws an error with code
 * `bad-request` for any other format.
 */
export function parseAddress(address: string): HostPort {
  const match = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(address);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  if (host === undefined || !(port <= 65_535))
    throw new BadRequestError(`Cannot read address "${address}": it is not host:port`);
  return { host, port };
}

export function formatAddress(host: string | undefined, port: number | string | undefined): string {
  const name = host ?? "?";
  return `${name.includes(":") ? `[${name}]` : name}:${port ?? 0}`;
}
