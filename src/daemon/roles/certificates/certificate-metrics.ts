import {
  type GaugeReading,
  getCertificateValidity,
  type Platform,
} from "../../../lib/platform/index.ts";
import type { AgentTlsManager } from "../agent-security.ts";

/**
 * Exports the validity of the certificate that the agent presents to other agents, whether it comes
 * from a file or from the cluster.
 */
export function registerRpcCertificateMetrics(
  security: AgentTlsManager,
  { metrics, clock }: Pick<Platform, "metrics" | "clock">,
): Disposable {
  const subscription = metrics.collect?.((): readonly GaugeReading[] => {
    if (!security.certificate) return [];
    const { expiresAt, lifetimeMs } = getCertificateValidity(security.certificate);
    return [
      {
        name: "agent.tls.rpc_cert.expiry",
        help: "Seconds until the RPC certificate expires",
        labels: {},
        value: Math.floor((expiresAt - clock.wall()) / 1000),
      },
      {
        name: "agent.tls.rpc_cert.lifetime",
        help: "Validity period of the RPC certificate in seconds",
        labels: {},
        value: Math.floor(lifetimeMs / 1000),
      },
    ];
  });
  return { [Symbol.dispose]: () => subscription?.[Symbol.dispose]() };
}
