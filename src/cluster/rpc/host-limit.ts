import type { Link } from "./link.ts";

/** Limits incoming connections per host, so that one host cannot exhaust the capacity. */
export class HostConnectionLimiter {
  readonly #byHost = new Map<string, Set<Link>>();
  #max: number;

  /** A `max` of 0 means no limit. */
  constructor(max: number) {
    this.#max = max;
  }

  change(max: number): void {
    this.#max = max;
  }

  /** Counts a connection until it is closed. Returns false if it exceeds the limit. */
  opened(link: Link): boolean {
    const host = getRemoteHost(link);
    const open = this.#byHost.get(host) ?? new Set();
    this.#byHost.set(host, open.add(link));
    return this.#max === 0 || open.size <= this.#max;
  }

  closed(link: Link): void {
    const host = getRemoteHost(link);
    const open = this.#byHost.get(host);
    open?.delete(link);
    if (open?.size === 0) this.#byHost.delete(host);
  }
}

function getRemoteHost({ remote }: Link): string {
  return remote.slice(0, remote.lastIndexOf(":"));
}
