import type { DnsLocalStateReader } from "../../../api/dns/index.ts";
import type { RpcBackend } from "../../../model/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { NodePlatform } from "../options.ts";
import { AgentAclResolver } from "./agent-access.ts";
import { applyDefaultToken } from "./default-token.ts";
import { type AgentTokenStore, TokenFile } from "./tokens.ts";

/** The ACL checks that an agent makes itself. */
interface AgentAcls {
  /** `undefined` if ACLs are disabled. */
  readonly access: AgentAclResolver | undefined;
  guardReads(reads: DnsLocalStateReader): DnsLocalStateReader;
}

interface AgentAclsDeps {
  readonly backend: RpcBackend;
  readonly tokens: AgentTokenStore;
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
}

/** Loads the agent's persisted tokens into `tokens`, and creates its ACL checks. */
export async function openAgentAcls({
  backend,
  tokens,
  config,
  platform,
}: AgentAclsDeps): Promise<AgentAcls> {
  const { access, datacenter, nodeName, server, dataDir } = config;
  if (!access.enabled) return { access: undefined, guardReads: (reads) => reads };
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
  return {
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
