import { formatDurationMs } from "../../lib/util/duration.ts";
import { ConfigError } from "./decode.ts";
import type { Reader } from "./reader.ts";
import { AUTHORIZATION, AUTO_CONFIG, JWT_METHOD } from "./table/auto-config.ts";
import { type ValuesOf, valuesOf } from "./table/entry.ts";
import type { TlsSettings } from "./tls.ts";

/** `auto_config`: a client shows the servers a signed token, and gets its settings from them. */
export interface AutoConfig extends ValuesOf<typeof AUTO_CONFIG> {
  /** Whom a server gives settings; `undefined`: nobody. */
  readonly authorization: AutoConfigAuthorization | undefined;
}

export interface AutoConfigAuthorization {
  /** As the configuration of an auth method of type `jwt` has it. */
  readonly method: Readonly<Record<string, unknown>>;
  /** Filter expressions with `${node}` in them. */
  readonly claimAssertions: readonly string[];
}

export function autoConfig(from: Reader): AutoConfig {
  const { enabled, claimAssertions } = valuesOf(from, AUTHORIZATION);
  return { ...valuesOf(from, AUTO_CONFIG), authorization: enabled ? { method: methodOf(from), claimAssertions } : undefined };
}

interface Checked {
  readonly server: boolean;
  readonly tls: TlsSettings;
  readonly autoConfig: AutoConfig;
}

/** Throws `ConfigError` for what cannot work, in Consul's words. */
export function checkAutoConfig({ server, tls, autoConfig: { enabled, serverAddresses, authorization } }: Checked): void {
  const faults: readonly (readonly [isAtFault: boolean, why: string])[] = [
    [enabled && server, "auto_config.enabled cannot be set to true for server agents."],
    [enabled && !tls.verifyOutgoing, "auto_config.enabled cannot be set without configuring TLS for server communications"],
    [enabled && serverAddresses.length === 0, "auto_config.enabled is set without providing a list of addresses"],
    [authorization !== undefined && !server, "auto_config.authorization.enabled cannot be set to true for client agents"],
    [authorization !== undefined && tls.certFile === "", "auto_config.authorization.enabled cannot be set without providing a TLS certificate for the server"],
  ];
  const found = faults.find(([isAtFault]) => isAtFault);
  if (found !== undefined) throw new ConfigError(found[1]);
}

function methodOf(from: Reader): AutoConfigAuthorization["method"] {
  const { expirationLeewayMs, notBeforeLeewayMs, clockSkewLeewayMs, ...method } = valuesOf(from, JWT_METHOD);
  const leeways = { ExpirationLeeway: expirationLeewayMs, NotBeforeLeeway: notBeforeLeewayMs, ClockSkewLeeway: clockSkewLeewayMs };
  const given = Object.entries(method).filter(([, value]) => value.length !== 0);
  return { ...Object.fromEntries(given), ...Object.fromEntries(Object.entries(leeways).map(([name, ms]) => [name, formatDurationMs(ms)])) };
}
