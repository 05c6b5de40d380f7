import { lookup as askSystem, Resolver } from "node:dns/promises";
import { isIP } from "node:net";
import { hostname } from "node:os";
import { domainToASCII } from "node:url";
import { type HostsFile, parseHosts } from "./hosts-file.ts";
import { KeptFile } from "./kept-file.ts";
import { LookupFault } from "./lookup-fault.ts";
import { inOrder } from "./order.ts";
import { candidates, parseResolvConf, type ResolvConf } from "./resolv-conf.ts";

export interface NameSources {
  hosts(): HostsFile;
  resolvConf(): ResolvConf;
  /** Other places of names, asked last; gives none where there are none. */
  elsewhere(host: string): Promise<readonly string[]>;
}

/**
 * Finds the addresses of names as Go does by itself: by the hosts file and the name servers of resolv.conf. Node's `lookup` would have the system's
 * library ask, on one of a few threads that all look-ups share: one server that is silent would hold up everybody's.
 */
export class Names {
  readonly #sources: NameSources;

  constructor(sources: NameSources) {
    this.#sources = sources;
  }

  /** Those to be tried first come first; an address gives itself. Rejects with `LookupFault`. Aborting gives it up. */
  async lookUp(host: string, signal?: AbortSignal): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host];
    const name = host.toLowerCase();
    const bare = name.replace(/\.$/, "");
    const listed = this.#sources.hosts().get(bare);
    if (listed !== undefined) return inOrder(listed);
    if (bare === "localhost" || bare.endsWith(".localhost")) return inOrder(["127.0.0.1", "::1"]); // RFC 6761, section 6.3
    if (domainToASCII(bare) === "") throw new LookupFault("unknown", host);
    try {
      return inOrder(await this.#ask(host, name, signal));
    } catch (error) {
      if (!(error instanceof LookupFault) || error.code !== "ENOTFOUND" || signal?.aborted === true) throw error;
      const found = await this.#sources.elsewhere(host);
      if (found.length === 0) throw error;
      return found;
    }
  }

  async #ask(host: string, name: string, signal: AbortSignal | undefined): Promise<readonly string[]> {
    const conf = this.#sources.resolvConf();
    const resolver = new Resolver({ timeout: conf.timeoutMs, tries: conf.attempts });
    resolver.setServers(conf.servers);
    const giveUp = (): void => resolver.cancel();
    signal?.addEventListener("abort", giveUp, { once: true });
    let fault: LookupFault | undefined;
    try {
      for (const candidate of candidates(name, conf)) {
        const answers = await Promise.allSettled([resolver.resolve4(candidate), resolver.resolve6(candidate)]);
        const found = answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []));
        if (found.length > 0) return found;
        const reasons = answers.flatMap((answer): unknown[] => (answer.status === "rejected" ? [answer.reason] : []));
        const said = new LookupFault(kindOf(reasons), host, conf.servers[0], reasons[0]);
        if (fault === undefined || said.code !== "ENOTFOUND") fault = said;
        if (signal?.aborted === true) break;
      }
    } finally {
      signal?.removeEventListener("abort", giveUp);
    }
    throw fault ?? new LookupFault("unknown", host);
  }
}

/** What c-ares says of both questions together. */
function kindOf(reasons: readonly unknown[]): "unknown" | "refused" | "late" {
  const codes = reasons.map((reason) => (reason instanceof Error && "code" in reason ? reason.code : ""));
  if (codes.some((code) => code === "ETIMEOUT" || code === "ECANCELLED")) return "late";
  return codes.every((code) => code === "ENOTFOUND" || code === "ENODATA" || code === "EBADNAME") ? "unknown" : "refused";
}

const hosts = new KeptFile("/etc/hosts", parseHosts);
const resolvConf = new KeptFile("/etc/resolv.conf", (text) => parseResolvConf(text, hostname()));
/** Whether names may be found where neither a file nor a name server has them, such as by mDNS. nsswitch.conf(5). */
const hasOtherPlaces = new KeptFile("/etc/nsswitch.conf", (text) => {
  const [, places = ""] = /^\s*hosts:([^#\n]*)/m.exec(text) ?? [];
  return places.split(/\s+/).some((place) => /^\w/.test(place) && !["files", "dns", "resolve"].includes(place));
});

let askedLast: Promise<unknown> = Promise.resolve();

/** One at a time, so that a place that does not answer takes one of the threads at most. */
function elsewhere(host: string): Promise<readonly string[]> {
  if (!hasOtherPlaces.read()) return Promise.resolve([]);
  const asked = askedLast.then(async () => {
    try {
      return (await askSystem(host, { all: true, verbatim: true })).map(({ address }) => address);
    } catch {
      return []; // it is not there either: the first answer stands
    }
  });
  askedLast = asked;
  return asked;
}

/** The names that this machine knows. */
export const systemNames: Names = new Names({ hosts: () => hosts.read(), resolvConf: () => resolvConf.read(), elsewhere });
