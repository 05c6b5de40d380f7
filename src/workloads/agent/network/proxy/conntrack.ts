import type { HostPort, ProcessRunner } from "../../../../lib/platform/index.ts";
import { ignoreCommandFailure, runNetworkCommand } from "../host/index.ts";
import { CONNECTION_MARKS, type IpFamily, type KernelRoute } from "./kernel-rules.ts";

/** A mapping from a published port to one task. */
export interface PortDestination extends Pick<KernelRoute, "protocol" | "port"> {
  readonly to: HostPort;
}

/** One or more connections, or UDP clients, that the kernel forwards to the same destination. */
export interface ConntrackFlow extends PortDestination {
  /**
   * Whether the task has accepted the TCP connection. Flows that are not accepted can still be
   * redirected to another task.
   */
  readonly isAccepted: boolean;
}

/**
 * Captures the protocol, TCP state, original destination port, and reply source address and port.
 */
const ENTRY =
  /^(tcp|udp) +\d+ +\d+ (?:(\w+) )?src=.*? dport=(\d+) .*?src=(\S+) dst=\S+ sport=(\d+)/gm;

/** Reads and deletes connection tracking entries for published ports with the `conntrack` tool. */
export class Conntrack {
  readonly #processes: ProcessRunner;

  private constructor(processes: ProcessRunner) {
    this.#processes = processes;
  }

  /** Returns `undefined` if the tool is not installed or the kernel does not support it. */
  static async open(processes: ProcessRunner): Promise<Conntrack | undefined> {
    const count = await runNetworkCommand(processes, ["conntrack", "-C"]).catch(
      ignoreCommandFailure,
    );
    return count === "" ? undefined : new Conntrack(processes);
  }

  /** Lists the active flows. Rejects with code `unavailable` if the tool fails. */
  async flows({ version }: IpFamily): Promise<readonly ConntrackFlow[]> {
    // Filter out closed connections, which are most entries on a busy node. The trailing `echo`
    // keeps grep from failing on an empty list.
    const script = `{ conntrack -L -f ipv${version} --mark ${CONNECTION_MARKS.any} 2> /dev/null && echo end; } | grep -Ev ' (TIME_WAIT|LAST_ACK|CLOSE) '`;
    return parseFlows(await runNetworkCommand(this.#processes, ["sh", "-c", script]));
  }

  /**
   * Deletes the conntrack entries of UDP flows or unanswered TCP connections to a task, so that
   * each client's next packet is load-balanced again.
   */
  release(family: IpFamily, { protocol, port, to }: PortDestination): Promise<void> {
    const original = ["-p", protocol, "--orig-port-dst", String(port)];
    const reply = ["--reply-src", to.host, "--reply-port-src", String(to.port)];
    const state = protocol === "tcp" ? ["--state", "SYN_SENT"] : [];
    return this.#delete(family, [...original, ...reply, ...state]);
  }

  /**
   * Deletes the entries of all UDP clients, which would otherwise stay pinned to their tasks after
   * the rules are removed.
   */
  releaseUdp(family: IpFamily): Promise<void> {
    return this.#delete(family, ["-p", "udp", "--mark", CONNECTION_MARKS.any]);
  }

  async #delete({ version }: IpFamily, filter: readonly string[]): Promise<void> {
    const command = ["conntrack", "-D", "-f", `ipv${version}`, ...filter];
    await runNetworkCommand(this.#processes, command).catch(ignoreCommandFailure);
  }
}

/** Parses the output of `conntrack -L` and removes duplicate flows. */
function parseFlows(listed: string): readonly ConntrackFlow[] {
  const flows = new Map<string, ConntrackFlow>();
  for (const [, name, state, port, host = "", taskPort] of listed.matchAll(ENTRY)) {
    const protocol = name === "udp" ? "udp" : "tcp";
    const flow: ConntrackFlow = {
      protocol,
      port: Number(port),
      to: { host, port: Number(taskPort) },
      isAccepted: protocol === "tcp" && state !== "SYN_SENT",
    };
    flows.set(`${getDestinationKey(flow)} ${flow.isAccepted}`, flow);
  }
  return [...flows.values()];
}

export function getDestinationKey({ protocol, port, to }: PortDestination): string {
  return `${port}/${protocol} ${to.host} ${to.port}`;
}
