import {
  type Logger,
  RealNetwork,
  realClock,
  SystemRandom,
} from "../../../../lib/platform/index.ts";
import { type ListenFunction, LocalProxy } from "../proxy/index.ts";
import type { ProxySettings } from "./protocol.ts";
import type { Reporter } from "./reporter.ts";

/** How long a new ingress proxy waits for unreachable tasks, while its node joins their networks. */
const STARTUP_WAIT_MS = 10_000;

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
