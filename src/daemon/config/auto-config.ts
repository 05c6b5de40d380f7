import { formatDurationMs } from "../../lib/util/duration.ts";
import { mapValues } from "../../lib/util/objects.ts";
import { ConfigError } from "./decode.ts";
import type { ConfigReader } from "./reader.ts";
import {
  AUTO_CONFIG_AUTHORIZATION_SETTINGS,
  AUTO_CONFIG_JWT_SETTINGS,
  AUTO_CONFIG_SETTINGS,
} from "./table/auto-config.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";
import type { TlsSettings } from "./tls.ts";

/**
 * The `auto_config` settings. A client agent presents a signed JWT to the servers and receives its
 * configuration.
 */
export interface AutoConfig extends SettingValues<typeof AUTO_CONFIG_SETTINGS> {
  /**
   * The settings that a server uses to authorize auto-config requests. If `undefined`, the server
   * rejects all such requests.
   */
  readonly authorization: AutoConfigAuthorization | undefined;
}

interface AutoConfigAuthorization {
  /** Same format as the configuration of a `jwt` auth method. */
  readonly method: Readonly<Record<string, unknown>>;
  /** Filter expressions, which may contain `${node}`. */
  readonly claimAssertions: readonly string[];
}

export function readAutoConfigSettings(reader: ConfigReader): AutoConfig {
  const { enabled, claimAssertions } = readSettings(reader, AUTO_CONFIG_AUTHORIZATION_SETTINGS);
  return {
    ...readSettings(reader, AUTO_CONFIG_SETTINGS),
    authorization: enabled ? { method: readJwtMethod(reader), claimAssertions } : undefined,
  };
}

interface AutoConfigCheckInput {
  readonly server: boolean;
  readonly tls: TlsSettings;
  readonly autoConfig: AutoConfig;
}

/** Throws `ConfigError` for an invalid combination of settings. The messages match Consul's. */
export function checkAutoConfig({
  server,
  tls,
  autoConfig: { enabled, serverAddresses, authorization },
}: AutoConfigCheckInput): void {
  const rules: readonly (readonly [isAtFault: boolean, why: string])[] = [
    [enabled && server, "auto_config.enabled cannot be set to true for server agents."],
    [
      enabled && !tls.verifyOutgoing,
      "auto_config.enabled cannot be set without configuring TLS for server communications",
    ],
    [
      enabled && serverAddresses.length === 0,
      "auto_config.enabled is set without providing a list of addresses",
    ],
    [
      authorization !== undefined && !server,
      "auto_config.authorization.enabled cannot be set to true for client agents",
    ],
    [
      authorization !== undefined && tls.certFile === "",
      "auto_config.authorization.enabled cannot be set without providing a TLS certificate for the server",
    ],
  ];
  const found = rules.find(([isViolated]) => isViolated);
  if (found !== undefined) throw new ConfigError(found[1]);
}

function readJwtMethod(reader: ConfigReader): AutoConfigAuthorization["method"] {
  const { expirationLeewayMs, notBeforeLeewayMs, clockSkewLeewayMs, ...method } = readSettings(
    reader,
    AUTO_CONFIG_JWT_SETTINGS,
  );
  const leeways = {
    ExpirationLeeway: expirationLeewayMs,
    NotBeforeLeeway: notBeforeLeewayMs,
    ClockSkewLeeway: clockSkewLeewayMs,
  };
  const nonEmpty = Object.entries(method).filter(([, value]) => value.length !== 0);
  return {
    ...Object.fromEntries(nonEmpty),
    ...mapValues(leeways, (ms) => formatDurationMs(ms)),
  };
}
