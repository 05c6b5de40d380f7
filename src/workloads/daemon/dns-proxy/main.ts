// The entry point of the DNS proxy, which the build bundles as dist/dns-proxy.mjs.
import { existsSync } from "node:fs";
import { createDnsMetrics, listenDnsUdp } from "../../../api/dns/index.ts";
import {
  createRealPlatform,
  NamespaceNetwork,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { Scope } from "../../../lib/util/scope.ts";
import { ControlSocket, ProcessLink, runHelper } from "../../agent/network/proxy-process/index.ts";
import { OTHER_NAME_TIMEOUT_MS, POLL_INTERVAL_MS } from "./limits.ts";
import type { DnsProxyArguments, DnsProxyCalls } from "./protocol.ts";
import { RelayingResponder } from "./responder.ts";

await runHelper("kvorum: dns", serve);

/** Serves until the process should exit. */
async function serve(own: DnsProxyArguments, channel: NodeJS.Process): Promise<void> {
  // The process reports no metrics, so stop the platform's probes at once.
  const probes = new Scope();
  const platform = createRealPlatform(probes, { log: { level: "error", write: () => undefined } });
  await probes[Symbol.asyncDispose]();
  const { clock } = platform;
  const responder = new RelayingResponder(new Scope(), { ...own, platform, askAgent });
  const agent = ProcessLink.overIpc<DnsProxyCalls>(clock, channel, {
    update: (changes) => responder.update(changes),
    listen,
  });
  let control: ControlSocket | undefined;
  /** The number of new agents that are about to take over. */
  let waitingAgents = 0;
  let agentSeenAt = clock.now();

  async function askAgent(query: Buffer, ip: string): Promise<Buffer> {
    try {
      const answer = await agent.call("resolve", { message: query.toString("base64"), ip });
      return Buffer.from(answer, "base64");
    } catch (error) {
      // Queries to a hung agent would pile up. If it recovers, it starts another proxy.
      agent.close();
      throw error;
    }
  }

  async function listen(): Promise<void> {
    const network = new NamespaceNetwork(own.namespace);
    const metrics = createDnsMetrics(platform.metrics, own.identity.nodeName);
    await listenDnsUdp(own.address, { network, responder, metrics });
    control = await ControlSocket.open(own.socketPath, (socket) => {
      waitingAgents += 1;
      socket
        .on("error", () => undefined)
        .on("close", () => waitingAgents--)
        .resume();
    });
  }

  function isNeeded(): boolean {
    if (control?.isCurrent === false) return false;
    if (agent.isOpen || waitingAgents > 0) {
      agentSeenAt = clock.now();
      return true;
    }
    // A release without this program cannot share the port, so a downgrade must free it.
    const isInstalled = existsSync(new URL(import.meta.url));
    return control !== undefined && isInstalled && clock.now() - agentSeenAt < own.gracePeriodMs;
  }

  while (isNeeded()) await sleepUnlessAborted(clock, POLL_INTERVAL_MS);
  control?.remove();
  // If a successor gets the new queries, finish those in progress.
  if (existsSync(own.socketPath)) await sleepUnlessAborted(clock, OTHER_NAME_TIMEOUT_MS);
}
