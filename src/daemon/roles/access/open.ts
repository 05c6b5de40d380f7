import type { LocalReads } from "../../../api/dns/index.ts";
import type { Backend } from "../../../model/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { NodePlatform } from "../options.ts";
import { AgentAccess } from "./agent-access.ts";
import { KeptTokens } from "./kept-tokens.ts";
import { tokened, withToken } from "./tokened.ts";
import type { OwnTokens } from "./tokens.ts";

/** The ways to the servers that an agent with access control has: each shows a token where a request brings none. */
export interface GuardedBackends {
  /** For what the agent does by itself. */
  readonly own: Backend;
  /** For requests by HTTP and DNS. */
  readonly asked: Backend;
  /** `undefined` where access control is off. */
  readonly access: AgentAccess | undefined;
  guardReads(reads: LocalReads): LocalReads;
}

export interface AccessParts {
  readonly backend: Backend;
  readonly tokens: OwnTokens;
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
}

export async function openAccess({ backend, tokens, config, platform }: AccessParts): Promise<GuardedBackends> {
  const { access, datacenter, nodeName, server, dataDir } = config;
  if (!access.enabled) return { own: backend, asked: backend, access: undefined, guardReads: (reads) => reads };
  const kept = new KeptTokens({ files: platform.files, folder: dataDir, isOn: access.persistTokens });
  // What the configuration says counts before what was set in an earlier life.
  const before = Object.entries(await kept.load()).filter(([name]) => tokens.all[name as keyof typeof tokens.all] === "");
  tokens.set(Object.fromEntries(before));
  const asked = withToken(backend, () => tokens.forRequests);
  return {
    own: withToken(backend, () => tokens.forAgent),
    asked,
    access: new AgentAccess({ config: access, tokens, kept, backend, clock: platform.clock, datacenter, nodeName, isServer: server }),
    guardReads: ({ read, execute, contact }) => ({
      read: (method, request) => read(method, tokened(request, tokens.forRequests)),
      execute: (request) => execute(tokened(request, tokens.forRequests)),
      contact,
      isGuarded: true,
    }),
  };
}
