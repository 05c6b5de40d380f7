import { KvorumError } from "../../lib/util/errors.ts";
import { restartNeeded } from "../config/index.ts";
import type { AgentSecurity } from "./agent-security.ts";
import { dnsSettings } from "./dns.ts";
import { clientLimits } from "./http-config.ts";
import { asksForHttps, credentialsOf } from "./https.ts";
import type { AgentInterfaces } from "./interfaces.ts";
import type { LiveSettings } from "./live.ts";
import { definitionsOf, nodeMetaOf } from "./local-agent.ts";
import type { NodeOptions } from "./options.ts";
import { watchesOf } from "./watches.ts";

/** What of an agent follows its configuration. */
export interface Reloaded {
  readonly live: LiveSettings;
  readonly security: AgentSecurity;
  readonly interfaces: AgentInterfaces | undefined;
}

/**
 * Reads the configuration anew and takes over what can change while the agent runs; what else has changed is named in a warning and waits for
 * the next start, as in Consul. Rejects with `config` when it is at fault: then everything stays as it was, unless it is definitions of services and checks
 * that are at fault; those alone are passed over then.
 */
export async function reload(options: NodeOptions, reloaded: Reloaded): Promise<void> {
  try {
    await applyConfig(options, reloaded);
  } catch (error) {
    await options.onReloaded?.(error);
    throw error;
  }
  await options.onReloaded?.(undefined);
}

async function applyConfig({ config, readConfig, platform, onReload, encryption }: NodeOptions, { live, security, interfaces }: Reloaded): Promise<void> {
  if (readConfig === undefined) return;
  using _told = onReload?.();
  const { logger } = platform.log;
  const fresh = await readConfig();
  const watches = watchesOf(fresh); // a fault in them stops the reload before anything has changed
  const credentials = asksForHttps(config) ? await credentialsOf(fresh, platform.files) : undefined;
  const encrypt = await encryption?.prepare(fresh.dataKeyFile);
  const takeOverSecurity = await security.prepare(fresh);
  if (credentials !== undefined) interfaces?.http?.changeCredentials(credentials);
  live.change(fresh);
  takeOverSecurity();
  await encrypt?.();
  interfaces?.http?.limitClients(clientLimits(fresh));
  interfaces?.local.describe({ meta: nodeMetaOf(fresh), discardCheckOutput: fresh.agent.discardCheckOutput });
  const faults = (await interfaces?.local.configure(definitionsOf(fresh))) ?? [];
  await interfaces?.watches?.configure(watches);
  interfaces?.dns?.configure(dnsSettings(fresh));
  const waiting = restartNeeded(config.merged, fresh.merged);
  if (waiting.length > 0) logger.warn("Changed settings take effect at the next start", { settings: waiting.join(", ") });
  logger.info("Configuration reloaded", { level: fresh.log.level });
  if (faults.length > 0) throw new KvorumError("config", `Failed reloading services and checks: ${faults.map(({ message }) => message).join("; ")}`);
}
