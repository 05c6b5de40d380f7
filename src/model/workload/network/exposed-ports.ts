import { MAX_PORT } from "../../limits.ts";

/**
 * The service label that lists the ports which a container declares without publishing them.
 * Proxies read them from the engine. Unlike a field of the task, a label replaces no task.
 */
export const EXPOSED_PORTS_LABEL = "com.docker.stack.expose";

/**
 * Expands a comma-separated list of `PORT[-PORT][/PROTOCOL]` to entries such as `80/tcp`. Skips
 * invalid items, and stops once the list is as long as the whole port range.
 */
export function parseExposedPorts(list: string): readonly string[] {
  const ports: string[] = [];
  for (const item of list.split(",")) {
    const [, first, last = first, protocol = "tcp"] =
      /^(\d+)(?:-(\d+))?(?:\/(tcp|udp|sctp))?$/.exec(item.toLowerCase()) ?? [];
    if (first === undefined || Number(first) === 0 || Number(last) > MAX_PORT) continue;
    for (let port = Number(first); port <= Number(last); port++) ports.push(`${port}/${protocol}`);
    if (ports.length >= MAX_PORT) break;
  }
  return ports;
}
