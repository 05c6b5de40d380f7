import type { DnsLocalStateReader } from "../../../api/dns/index.ts";
import type { RpcBackend } from "../../../model/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { NodePlatform } from "../options.ts";
import { AgentAclResolver } from "./agent-access.ts";
import { applyDefaultToken, withDefaultToken } from "./default-token.ts";
import { type AgentTokenStore, TokenFile } from "./tokens.ts";

/** The backends of an agent with ACLs. Each one adds a default token to requests that have none. */
export interface AclBackends {
  /** The backend for the agent's own operations. */
  readonly own: RpcBackend;
  /** The backend for HTTP requests. */
  readonly api: RpcBackend;
  /** The backend for DNS queries. */
  readonly dns: RpcBackend;
  /** `undefined` if ACLs are disabled. */
  readonly access: AgentAclResolver | undefined;
  guardReads(reads: DnsLocalStateReader): DnsLocalStateReader;
}

export interface AclBackendsDeps {
  readonly backend: RpcBackend;
  readonly tokens: AgentTokenStore;
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
}

export async function createAclBackends({
  backend,
  tokens,
  config,
  platform,
}: AclBackendsDeps): Promise<AclBackends> {
  const { access, datacenter, nodeName, server, dataDir } = config;
  if (!access.enabled)
    return {
      own: backend,
      api: backend,
      dns: backend,
      access: undefined,
      guardReads: (reads) => reads,
    };
  const stored = new TokenFile({
    files: platform.files,
    directory: dataDir,
    isOn: access.persistTokens,
  });
  // Configured tokens take precedence over those persisted by a previous run.
  const persisted = Object.entries(await stored.load()).filter(
    ([name]) => tokens.all[name as keyof typeof tokens.all] === "",
  );
  tokens.set(Object.fromEntries(persisted));
  const requested = withDefaultToken(backend, () => tokens.forRequests);
  return {
    own: withDefaultToken(backend, () => tokens.forAgent),
    api: requested,
    dns: withDefaultToken(backend, () => tokens.forDns),
    access: new AgentAclResolver({
      config: access,
      tokens,
      tokenFile: stored,
      backend,
      clock: platform.clock,
      datacenter,
      nodeName,
      isServer: server,
    }),
    guardReads: ({ read, execute, contact, canServeCatalog }) => ({
      read: (method, request) => read(method, applyDefaultToken(request, tokens.forDns)),
      execute: (request) => execute(applyDefaultToken(request, tokens.forDns)),
      contact,
      canServeCatalog,
      isGuarded: true,
    }),
  };
}
