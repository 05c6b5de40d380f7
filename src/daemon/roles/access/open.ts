import type { LocalReads } from "../../../api/dns/index.ts";
import type { Backend } from "../../../model/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { NodePlatform } from "../options.ts";
import { AgentAccess } from "./agent-access.ts";
import { applyDefaultToken, withToken } from "./default-token.ts";
import { TokenFile } from "./token-file.ts";
import type { AgentTokenStore } from "./tokens.ts";

/** The backends of an agent with ACLs. Each one adds a default token to requests that have none. */
export interface AclBackends {
  /** The backend for the agent's own operations. */
  readonly own: Backend;
  /** The backend for HTTP requests. */
  readonly api: Backend;
  /** The backend for DNS queries. */
  readonly dns: Backend;
  /** `undefined` if ACLs are disabled. */
  readonly access: AgentAccess | undefined;
  guardReads(reads: LocalReads): LocalReads;
}

export interface AclBackendsDeps {
  readonly backend: Backend;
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
  const requested = withToken(backend, () => tokens.forRequests);
  return {
    own: withToken(backend, () => tokens.forAgent),
    api: requested,
    dns: withToken(backend, () => tokens.forDns),
    access: new AgentAccess({
      config: access,
      tokens,
      tokenFile: stored,
      backend,
      clock: platform.clock,
      datacenter,
      nodeName,
      isServer: server,
    }),
    guardReads: ({ read, execute, contact }) => ({
      read: (method, request) => read(method, applyDefaultToken(request, tokens.forDns)),
      execute: (request) => execute(applyDefaultToken(request, tokens.forDns)),
      contact,
      isGuarded: true,
    }),
  };
}
