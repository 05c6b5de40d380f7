import { type Logger, RealNetwork, realClock, SystemRandom } from "../../../lib/platform/index.ts";
import { type ListenFunction, LocalProxy } from "../proxy/index.ts";
import { STARTUP_WAIT_MS } from "./limits.ts";
import type { ProxySettings } from "./protocol.ts";
import type { Reporter } from "./reporter.ts";

/** Creates the part of a process that serves connections. */
export function createProcessProxy(
  settings: ProxySettings,
  reporter: Reporter,
  logger: Logger,
  listen: ListenFunction,
): LocalProxy {
  return new LocalProxy({
    ...settings,
    clock: realClock,
    random: new SystemRandom(),
    network: new RealNetwork(),
    logger,
    listen,
    startupWaitMs: STARTUP_WAIT_MS,
    getMetrics: (service) => reporter.getMetrics(service),
    loadIngress: async (options) => {
      const { HttpIngressProxy } = await import("../ingress/index.ts");
      return new HttpIngressProxy(options);
    },
  });
}
