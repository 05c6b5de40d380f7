import { isIP } from "node:net";

/** Maps lowercase host names to their addresses, in file order (hosts(5)). */
export type HostsFile = ReadonlyMap<string, readonly string[]>;

export function parseHosts(text: string): HostsFile {
  const found = new Map<string, string[]>();
  for (const line of text.split("\n")) {
    const [address = "", ...names] = line.replace(/#.*/, "").split(/\s+/).filter(Boolean);
    if (isIP(address) === 0) continue;
    for (const name of names) {
      const key = name.toLowerCase().replace(/\.$/, "");
      const known = found.get(key);
      if (known === undefined) found.set(key, [address]);
      else if (!known.includes(address)) known.push(address);
    }
  }
  return found;
}
