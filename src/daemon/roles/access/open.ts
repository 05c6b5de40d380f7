import { crashOnBug } from "../../../lib/util/assert.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import type { RpcBackend } from "../../../model/index.ts";
import type { AgentTokens, RuntimeConfig } from "../../config/index.ts";
import type { NodePlatform } from "../options.ts";
import { AgentAclResolver } from "./agent-access.ts";
import { TokenFile } from "./token-file.ts";
import type { AgentTokenStore } from "./tokens.ts";

/** The ACL checks that an agent makes itself. */
export interface AgentAcls {
  /** `undefined` if ACLs are disabled. */
  readonly access: AgentAclResolver | undefined;
  /** Applies the tokens of a reloaded configuration. */
  reloadTokens(configured: AgentTokens): Promise<void>;
}

interface AgentAclsDeps {
  readonly backend: RpcBackend;
  readonly isOutage: () => boolean;
  readonly tokens: AgentTokenStore;
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
}

/** Loads the agent's persisted tokens into `tokens`, and creates its ACL checks. */
export async function openAgentAcls({
  backend,
  isOutage,
  tokens,
  config,
  platform,
}: AgentAclsDeps): Promise<AgentAcls> {
  const { access, datacenter, nodeName, server, dataDir } = config;
  if (!access.enabled) return { access: undefined, reloadTokens: async () => {} };
  const isPersistent = access.persistTokens && dataDir !== "";
  const tokenFile = isPersistent ? new TokenFile(platform.files, dataDir) : undefined;
  // The file must forget a token that the configuration has replaced, or an edit could revive it.
  const saveTokens = async (): Promise<void> =>
    tokenFile?.save(tokens.listStored()).catch((error: unknown) => {
      crashOnBug(error);
      platform.log.logger.warn("Failed to save the agent's tokens", { error });
    });
  const stored = (await tokenFile?.load()) ?? [];
  tokens.restore(stored);
  if (stored.some(({ replaces }) => replaces !== undefined)) await saveTokens();
  return {
    access: new AgentAclResolver({
      config: access,
      tokens,
      tokenFile,
      backend,
      clock: platform.clock,
      datacenter,
      nodeName,
      isServer: server,
      isOutage,
    }),
    async reloadTokens(configured) {
      const before = tokens.listStored();
      tokens.configure(configured);
      if (!deepEqual(tokens.listStored(), before)) await saveTokens();
    },
  };
}
