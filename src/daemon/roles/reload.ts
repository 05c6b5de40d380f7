import { KvorumError } from "../../lib/util/errors.ts";
import type { QuotaSettings } from "../../server/index.ts";
import { getKeysRequiringRestart } from "../config/index.ts";
import type { AgentTlsManager } from "./agent-security.ts";
import type { ComparedSettingsTracker } from "./compared-settings.ts";
import type { AgentComponents } from "./components.ts";
import { getDnsSettings } from "./dns.ts";
import { getHttpClientLimits } from "./http-config.ts";
import { getConfiguredCertificate, isHttpsEnabled, loadHttpsCredentials } from "./https.ts";
import { getCatalogNodeMeta, getServiceAndCheckDefinitions } from "./local-agent.ts";
import type { NodeOptions } from "./options.ts";
import type { ReloadableSettings } from "./reloadable-settings.ts";
import type { RequestLimiter } from "./request-limits.ts";
import { runStartChecks } from "./start-checks.ts";
import { parseConfiguredWatches } from "./watches.ts";

/** The components that a reload updates. */
export interface ReloadableComponents {
  readonly live: ReloadableSettings;
  readonly security: AgentTlsManager;
  /** The request rate limiter, which exists only on servers. */
  readonly requestLimiter?: RequestLimiter | undefined;
  /** Applies the quota settings. Only servers have a store. */
  readonly setStoreQuota?: ((settings: QuotaSettings) => void) | undefined;
  /** Only servers compare their settings. */
  readonly compared?: ComparedSettingsTracker | undefined;
  readonly interfaces: AgentComponents | undefined;
}

/**
 * Re-reads the configuration and applies the reloadable settings. As in Consul, changes to other
 * settings take effect at the next start; their names are logged and returned. If the
 * agent could not start with the configuration, rejects with code `config` and changes nothing.
 * Service and check definitions that a start would skip are skipped, and the rest is applied.
 */
export async function reloadAgentConfig(
  options: NodeOptions,
  targets: ReloadableComponents,
): Promise<readonly string[]> {
  let pendingRestart: readonly string[];
  try {
    pendingRestart = await applyConfig(options, targets);
  } catch (error) {
    targets.interfaces?.reportReload(true);
    await options.onReloaded?.(error);
    throw error;
  }
  targets.interfaces?.reportReload(false);
  await options.onReloaded?.(undefined);
  return pendingRestart;
}

async function applyConfig(
  options: NodeOptions,
  {
    live,
    security,
    requestLimiter,
    setStoreQuota,
    compared,
    interfaces: components,
  }: ReloadableComponents,
): Promise<readonly string[]> {
  const { config, readConfig, platform, onReload, encryption } = options;
  if (readConfig === undefined) return [];
  using _reloading = onReload?.();
  const { logger } = platform.log;
  const fresh = await readConfig();
  // Validate everything first, so that an error aborts the reload before anything changes.
  // That includes the settings that take effect at the next start, which must not fail.
  await runStartChecks({ ...options, config: fresh });
  const watches = parseConfiguredWatches(fresh);
  const credentials = isHttpsEnabled(config, security.issuedForHttps)
    ? await loadHttpsCredentials(fresh, platform.files, security.issuedForHttps)
    : undefined;
  const encrypt = await encryption?.prepare(fresh.dataKeyFile);
  const applySecurity = await security.prepare(fresh);
  if (credentials !== undefined) components?.http?.changeCredentials(credentials);
  security.httpsCertificate = getConfiguredCertificate(fresh, credentials);
  live.change(fresh);
  requestLimiter?.configure(fresh.requestLimits);
  setStoreQuota?.(fresh.limits);
  applySecurity();
  compared?.reload(fresh);
  await encrypt?.();
  await components?.reloadTokens(fresh.access.tokens);
  components?.http?.limitClients(getHttpClientLimits(fresh));
  components?.local.updateNodeSettings({
    meta: getCatalogNodeMeta(fresh),
    discardCheckOutput: fresh.agent.discardCheckOutput,
  });
  const errors = (await components?.local.configure(getServiceAndCheckDefinitions(fresh))) ?? [];
  await components?.watches?.configure(watches);
  components?.dns?.configure(getDnsSettings(fresh));
  const pendingRestart = getKeysRequiringRestart(config.merged, fresh.merged);
  if (pendingRestart.length > 0)
    logger.warn(
      "Changed settings take effect at the next start",
      {
        settings: pendingRestart.join(", "),
      },
      { isEvidence: true, minRepeats: 1 },
    );
  logger.info("Configuration reloaded", { level: fresh.log.level });
  if (errors.length > 0)
    throw new KvorumError(
      "config",
      `Failed reloading services and checks: ${errors.map(({ message }) => message).join("; ")}`,
    );
  return pendingRestart;
}
