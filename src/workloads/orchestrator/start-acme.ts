import type { Scope } from "../../lib/util/scope.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { CertificateManagerOptions } from "./acme/manager.ts";
import { spawnOnWallClock } from "./clock-restart.ts";

/**
 * Manages ACME certificates for one leadership term. If ACME is off, the code is loaded only to
 * report and expire the certificates that an earlier leader obtained.
 */
export function startAcme(
  context: OrchestratorContext,
  term: Scope,
  { settings, nodes }: Omit<CertificateManagerOptions, "openSession">,
): void {
  if (settings.email === "" && context.view().certificates.size === 0) return;
  spawnOnWallClock(context, term, "acme", async (signal) => {
    const { CertificateManager } = await import("./acme/manager.ts");
    await new CertificateManager(context, {
      settings,
      nodes,
      openSession: async (...args) =>
        (await import("./acme/client.ts")).openAcmeSession(context.platform, ...args),
    }).run(signal);
  });
}
