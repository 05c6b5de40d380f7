import type { GossipService } from "../../../cluster/gossip/index.ts";
import { type Clock, formatAddress } from "../../../lib/platform/index.ts";
import { formatDurationMs } from "../../../lib/util/duration.ts";
import { KvorumError, wrapError } from "../../../lib/util/errors.ts";
import type { RpcBackend } from "../../../model/index.ts";
import { createAuthMethods } from "../../../server/auth-methods/index.ts";
import type { RuntimeConfig, SettingsTree } from "../../config/index.ts";

/**
 * The server side of `auto_config`: returns the settings that an agent with a valid intro token
 * needs to join the cluster.
 */
export class AutoConfigServer {
  readonly #config: RuntimeConfig;
  #deps: { readonly backend: RpcBackend; readonly lan: GossipService } | undefined;

  private constructor(config: RuntimeConfig) {
    this.#config = config;
  }

  /**
   * Returns `undefined` if `auto_config.authorization` is not configured. Rejects with code
   * `config` if it is invalid.
   */
  static async open(
    config: RuntimeConfig,
    clock: Pick<Clock, "wall">,
  ): Promise<AutoConfigServer | undefined> {
    const { authorization } = config.autoConfig;
    if (authorization === undefined) return undefined;
    const logins = createAuthMethods(clock);
    const method = { type: "jwt", config: authorization.method };
    try {
      // Validate the method offline, so that an unreachable JWKS server does not prevent the agent
      // from starting.
      await logins.check(method, { offline: true });
      for (const assertion of authorization.claimAssertions)
        logins.checkSelector(method, assertion.replace(/\$\{\s*(node|segment)\s*\}/g, "x"));
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      throw wrapError(
        "config",
        "auto_config.authorization.static has invalid configuration",
        error,
      );
    }
    return new AutoConfigServer(config);
  }

  /** Starts serving requests. Call this once the server can forward to the leader. */
  begin(backend: RpcBackend, lan: GossipService | undefined): void {
    if (lan !== undefined) this.#deps = { backend, lan };
  }

  /**
   * Returns a node's settings in configuration file format. The leader validates the token. Rejects
   * with code `permission-denied` or `unavailable`.
   */
  async getSettings({
    node,
    token: bearerToken,
  }: {
    readonly node: string;
    readonly token: string;
  }): Promise<SettingsTree> {
    if (this.#deps === undefined) throw new KvorumError("unavailable", "Server is starting");
    const { backend, lan } = this.#deps;
    const { secretId } = await backend.call("Acl.Introduce", {
      node,
      bearerToken,
      options: { datacenter: "", token: "" },
    });
    const { datacenter, primaryDatacenter, gossip, tls } = this.#config;
    const servers = lan
      .members()
      .filter(({ tags, status }) => tags.get("role") === "consul" && status === "alive");
    return {
      datacenter,
      primary_datacenter: primaryDatacenter,
      node_name: node,
      retry_join: servers.map(({ ip, port }) => formatAddress(ip, port)),
      ...(lan.encrypted ? { encrypt: lan.primaryKey } : {}),
      encrypt_verify_incoming: gossip.verifyIncoming,
      encrypt_verify_outgoing: gossip.verifyOutgoing,
      auto_encrypt: { tls: true },
      verify_outgoing: tls.verifyOutgoing,
      verify_server_hostname: tls.verifyServerHostname,
      // Send the default minimum TLS version rather than the RPC-specific one, because the client
      // also applies this setting to HTTPS.
      tls_min_version: `tls1${tls.defaultMinVersion.split(".")[1] ?? "0"}`,
      acl: this.#buildAclSettings(secretId),
    };
  }

  #buildAclSettings(secretId: string): SettingsTree {
    const {
      enabled,
      defaultPolicy,
      downPolicy,
      tokenTtlMs,
      enableKeyListPolicy,
      enableHostPolicy,
    } = this.#config.access;
    if (!enabled) return { enabled };
    return {
      enabled,
      default_policy: defaultPolicy,
      down_policy: downPolicy,
      token_ttl: formatDurationMs(tokenTtlMs),
      enable_key_list_policy: enableKeyListPolicy,
      ...(enableHostPolicy ? { enable_host_policy: true } : {}),
      tokens: { agent: secretId },
    };
  }
}
