import type { HostPort, Processes } from "../../../lib/platform/index.ts";
import { ignoreFailure, runTool } from "../host/index.ts";
import { type Family, type KernelRoute, MARKS } from "./kernel-rules.ts";

/** From a published port to one task. */
export interface Destination extends Pick<KernelRoute, "protocol" | "port"> {
  readonly to: HostPort;
}

/** One or more connections, or UDP clients, that the kernel forwards to the same destination. */
export interface Flow extends Destination {
  /** The task has accepted a TCP connection. Any other flow can still move to another task. */
  readonly isAccepted: boolean;
}

/** Protocol, TCP state, the port that the client has called, and where replies come from. */
const ENTRY = /^(tcp|udp) +\d+ +\d+ (?:(\w+) )?src=.*? dport=(\d+) .*?src=(\S+) dst=\S+ sport=(\d+)/gm;

/** The kernel's entries for connections to published ports, through the program `conntrack`. */
export class Conntrack {
  readonly #processes: Processes;

  private constructor(processes: Processes) {
    this.#processes = processes;
  }

  /** `undefined`: the program is not installed, or the kernel does not answer it. */
  static async open(processes: Processes): Promise<Conntrack | undefined> {
    return (await runTool(processes, ["conntrack", "-C"]).catch(ignoreFailure)) === "" ? undefined : new Conntrack(processes);
  }

  /** Flows that have not ended. Rejects with `unavailable`. */
  async flows({ version }: Family): Promise<readonly Flow[]> {
    // Most entries of a busy node are closed connections. The last line keeps grep from failing on an empty list.
    const script = `{ conntrack -L -f ipv${version} --mark ${MARKS.any} 2> /dev/null && echo end; } | grep -Ev ' (TIME_WAIT|LAST_ACK|CLOSE) '`;
    return parseFlows(await runTool(this.#processes, ["sh", "-c", script]));
  }

  /** Deletes the entries that the task has not accepted, so that the rules choose a task again for each client's next packet. */
  async release({ version }: Family, { protocol, port, to }: Destination): Promise<void> {
    const ends = ["--orig-port-dst", String(port), "--reply-src", to.host, "--reply-port-src", String(to.port)];
    const state = protocol === "tcp" ? ["--state", "SYN_SENT"] : [];
    await runTool(this.#processes, ["conntrack", "-D", "-f", `ipv${version}`, "-p", protocol, ...ends, ...state]).catch(ignoreFailure);
  }

  /** The same for all UDP clients, which would otherwise keep their task after the rules are gone. */
  async releaseUdp({ version }: Family): Promise<void> {
    await runTool(this.#processes, ["conntrack", "-D", "-f", `ipv${version}`, "-p", "udp", "--mark", MARKS.any]).catch(ignoreFailure);
  }
}

/** Reads the output of `conntrack -L`. Equal flows are returned once. */
export function parseFlows(listed: string): readonly Flow[] {
  const flows = new Map<string, Flow>();
  for (const [, name, state, port, host = "", taskPort] of listed.matchAll(ENTRY)) {
    const protocol = name === "udp" ? "udp" : "tcp";
    const flow: Flow = { protocol, port: Number(port), to: { host, port: Number(taskPort) }, isAccepted: protocol === "tcp" && state !== "SYN_SENT" };
    flows.set(`${keyOf(flow)} ${flow.isAccepted}`, flow);
  }
  return [...flows.values()];
}

export function keyOf({ protocol, port, to }: Destination): string {
  return `${port}/${protocol} ${to.host} ${to.port}`;
}
