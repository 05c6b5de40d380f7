import { join } from "node:path";
import { splitJoinAddress } from "../../cluster/gossip/index.ts";
import { Rpc, type SigningRequest } from "../../cluster/rpc/index.ts";
import { createRequest, isOver } from "../../lib/pki/index.ts";
import { type Files, formatAddress, pause } from "../../lib/platform/index.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import { decodeText } from "../../lib/util/text-file.ts";
import type { Definition } from "../config/index.ts";
import { type AgentIdentity, AgentSecurity } from "./agent-security.ts";
import { agentIdOf } from "./identity.ts";
import { INTRODUCTION_AGAIN_MAX_MS, INTRODUCTION_AGAIN_MS } from "./limits.ts";
import type { NodeOptions, NodePlatform } from "./options.ts";
import { StartEnded } from "./stopping.ts";

const FILE = "auto-config.json";
const SERVER_PORT = 8300;

/** What the servers gave to an agent that came with a signed token. */
export interface Introduced {
  /** Counts more than the agent's own files. */
  readonly settings: Definition;
  readonly identity: AgentIdentity;
}

export interface IntroductionOptions extends Pick<NodeOptions, "config" | "platform" | "encryption"> {
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * `auto_config` of a client: what the servers gave it before, as long as that certificate is good, or what they give it now. Tries until one of them does. Rejects
 * with `config` without a token, and with `StartEnded` when a signal comes meanwhile.
 */
export async function introduce(options: IntroductionOptions): Promise<Introduced> {
  const { config, platform } = options;
  const kept = await readKept(platform.files, config.dataDir);
  if (kept !== undefined && !isOver(kept.identity.certificate, platform.clock.wall())) return kept;
  await using scope = new Scope();
  const ended = endedBySignal(platform, scope);
  const id = await agentIdOf(options, scope);
  // Without a certificate of its own, as a client with `auto_encrypt` is.
  const security = await AgentSecurity.open({ ...config, tls: { ...config.tls, autoEncrypt: true } }, platform.files);
  const rpc = scope.use(
    await Rpc.start({ platform, id, name: config.nodeName, datacenter: config.datacenter, bind: "", advertise: "", security: security.current }),
  );
  const logger = platform.log.logger.named("auto_config");
  for (let pauseMs = INTRODUCTION_AGAIN_MS; ; pauseMs = Math.min(2 * pauseMs, INTRODUCTION_AGAIN_MAX_MS)) {
    const introduction = { node: config.nodeName, token: await tokenOf(options) };
    for (const address of await addressesOf(options)) {
      try {
        const introduced = await ask(rpc, { address, introduction, id });
        await keepIntroduced(platform.files, config.dataDir, introduced);
        logger.info("Got settings from the servers", { server: address });
        return introduced;
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        logger.error("No settings from server", { server: address, error: messageOf(error) });
      }
      if (ended.reason !== undefined) throw new StartEnded(ended.reason);
    }
    await pause(platform.clock, pauseMs, ended.signal);
    if (ended.reason !== undefined) throw new StartEnded(ended.reason);
  }
}

/** Keeps the certificate that took the place of the one before. */
export async function keepRenewedIdentity(files: Files, dataDir: string, identity: AgentIdentity): Promise<void> {
  const kept = await readKept(files, dataDir);
  if (kept !== undefined) await keepIntroduced(files, dataDir, { ...kept, identity });
}

interface Asked {
  readonly address: string;
  readonly introduction: NonNullable<SigningRequest["introduction"]>;
  readonly id: string;
}

async function ask(rpc: Rpc, { address, introduction, id }: Asked): Promise<Introduced> {
  const { request, key } = await createRequest();
  const { settings = {}, ...signed } = await rpc.requestCertificate(address, request, introduction);
  return { settings: { ...(settings as Definition), node_id: id }, identity: { ...signed, key } };
}

/** The setting, else its file, else the environment. */
async function tokenOf({ config: { autoConfig }, platform, env }: IntroductionOptions): Promise<string> {
  const given = autoConfig.introToken || env["CONSUL_INTRO_TOKEN"];
  if (given) return given;
  const file = autoConfig.introTokenFile || env["CONSUL_INTRO_TOKEN_FILE"];
  if (!file) {
    const ways = "auto_config.intro_token, auto_config.intro_token_file or the CONSUL_INTRO_TOKEN environment variable";
    throw new KvorumError("config", `One of ${ways} must be set to enable auto_config`);
  }
  const token = decodeText((await platform.files.read(file)) ?? Buffer.alloc(0), file).trim();
  if (token === "") throw new KvorumError("config", `auto_config.intro_token_file ${JSON.stringify(file)} has no token`);
  return token;
}

async function addressesOf({ config, platform }: IntroductionOptions): Promise<readonly string[]> {
  const logger = platform.log.logger.named("auto_config");
  const each = config.autoConfig.serverAddresses.map(async (text) => {
    const { host, port } = splitJoinAddress(text, SERVER_PORT);
    try {
      return (await platform.network.resolve(host)).map((ip) => formatAddress(ip, port));
    } catch (error) {
      logger.warn("Cannot find server", { server: text, error: messageOf(error) });
      return [];
    }
  });
  return [...new Set((await Promise.all(each)).flat())];
}

async function readKept(files: Files, dataDir: string): Promise<Introduced | undefined> {
  const text = dataDir === "" ? undefined : (await files.read(join(dataDir, FILE)))?.toString("utf8");
  try {
    const kept = text === undefined ? undefined : (JSON.parse(text) as Partial<Introduced>);
    // Consul has a file of this name too, with other things in it.
    return kept?.settings === undefined || kept.identity === undefined ? undefined : { settings: kept.settings, identity: kept.identity };
  } catch {
    return undefined; // the servers are asked again
  }
}

async function keepIntroduced(files: Files, dataDir: string, introduced: Introduced): Promise<void> {
  if (dataDir !== "") await files.replace(join(dataDir, FILE), Buffer.from(`${JSON.stringify(introduced, undefined, 2)}\n`));
}

function endedBySignal({ signals }: NodePlatform, scope: Scope): { readonly signal: AbortSignal; readonly reason: "interrupt" | "terminate" | undefined } {
  const end = new AbortController();
  let reason: "interrupt" | "terminate" | undefined;
  const watch = signals?.onSignal((signal) => {
    if (signal === "SIGHUP") return;
    reason = signal === "SIGINT" ? "interrupt" : "terminate";
    end.abort();
  });
  if (watch !== undefined) scope.use(watch);
  return {
    signal: end.signal,
    get reason() {
      return reason;
    },
  };
}
