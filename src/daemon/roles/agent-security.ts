import type { Rpc, RpcSecurity } from "../../cluster/rpc/index.ts";
import { type Files, TlsContext, type TlsContextOptions } from "../../lib/platform/index.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { swarmGraceMs } from "./certificate-expiry.ts";
import { authoritiesOf, certificateOf as certificateFilesOf } from "./https.ts";

/** Certificates of a swarm's nodes are for names below this, whatever `domain` their agents answer DNS for. */
export const SWARM_DOMAIN = "swarm";

/** A certificate that the cluster gave to an agent, with its key and whom to believe. Everything as PEM. */
export interface AgentIdentity {
  readonly authorities: readonly string[];
  readonly certificate: string;
  readonly key: string;
}

type TlsConfig = Pick<RuntimeConfig, "tls" | "dns" | "server"> & Partial<Pick<RuntimeConfig, "autoConfig">>;

/** What an agent goes by, before a context of TLS is made of it. Certificates and keys as PEM. */
interface Plan extends Omit<RpcSecurity, "context"> {
  readonly authorities: readonly string[];
  readonly own: { readonly cert: string; readonly key: string } | undefined;
  readonly minVersion: TlsContextOptions["minVersion"];
  readonly ciphers: string;
  readonly preferOurCiphers: boolean;
  readonly hasGrace: boolean;
}

/**
 * How this agent speaks to others: as its configuration asks with the files named there, or, as a node of a swarm whose configuration asks for nothing, with the
 * certificate that the swarm gave it.
 */
export class AgentSecurity {
  readonly #files: Files;
  #config: TlsConfig;
  #identity: AgentIdentity | undefined;
  /** Of clients that got their certificates from the servers. */
  #clusterAuthorities: readonly string[] = [];
  #plan: Plan;
  #current: RpcSecurity;
  #rpc: Rpc | undefined;

  private constructor({ files, config, identity }: Sources, plan: Plan) {
    this.#files = files;
    this.#config = config;
    this.#identity = identity;
    this.#plan = plan;
    this.#current = securityOf(plan);
  }

  /** Rejects with `config`, in Consul's words where it has them. */
  static async open(config: TlsConfig, files: Files, identity?: AgentIdentity): Promise<AgentSecurity> {
    const sources = { config, files, identity };
    return new AgentSecurity(sources, await planOf(sources));
  }

  get current(): RpcSecurity {
    return this.#current;
  }

  /** The certificate that the cluster gave to this agent, if it did. */
  get identity(): AgentIdentity | undefined {
    return this.#identity;
  }

  /** `auto_encrypt.allow_tls`: clients get certificates without a word about who they are. */
  get givesToEverybody(): boolean {
    return this.#config.tls.givesCertificates && this.#current.givesCertificates;
  }

  /** Whom this agent believes besides the cluster's own authorities, as PEM: those of its configuration. */
  get ownAuthorities(): readonly string[] {
    return this.#plan.domain === SWARM_DOMAIN ? [] : this.#plan.authorities.filter((authority) => !this.#clusterAuthorities.includes(authority));
  }

  /** The connections of this port follow all changes from now on. */
  attach(rpc: Rpc): void {
    this.#rpc = rpc;
  }

  /** Prepares for another configuration; what it gives takes it over. Rejects with `config`. */
  async prepare(config: TlsConfig): Promise<() => void> {
    const plan = await planOf({ config, files: this.#files, identity: this.#identity, clusterAuthorities: this.#clusterAuthorities });
    const next = deepEqual(plan, this.#plan) ? undefined : securityOf(plan);
    return () => {
      this.#config = config;
      if (next === undefined) return;
      this.#plan = plan;
      this.#current = next;
      this.#rpc?.secure(next);
    };
  }

  /** Shows another certificate. Rejects with `config`. */
  async identify(identity: AgentIdentity): Promise<void> {
    this.#identity = identity;
    (await this.prepare(this.#config))();
  }

  /** Believes certificates that the cluster's own authorities signed, where clients may have such. */
  async trust(authorities: readonly string[]): Promise<void> {
    this.#clusterAuthorities = authorities;
    (await this.prepare(this.#config))();
  }
}

interface Sources {
  readonly config: TlsConfig;
  readonly files: Files;
  readonly identity: AgentIdentity | undefined;
  readonly clusterAuthorities?: readonly string[];
}

async function planOf({ config, files, identity, clusterAuthorities = [] }: Sources): Promise<Plan> {
  const { tls, dns, autoConfig } = config;
  const { minVersion, ciphers, preferOurCiphers, verifyIncoming, verifyOutgoing, verifyServerHostname, autoEncrypt } = tls;
  const givesCertificates = tls.givesCertificates || autoConfig?.authorization !== undefined;
  const common = { minVersion, ciphers, preferOurCiphers, domain: dns.domain };
  const given = identity === undefined ? undefined : { cert: identity.certificate, key: identity.key };
  if (identity !== undefined && !autoEncrypt && !verifyIncoming && !verifyOutgoing) {
    const everything = { verifyIncoming: true, verifyOutgoing: true, verifyServerHostname: true, givesCertificates: false };
    return { ...common, ...everything, domain: SWARM_DOMAIN, authorities: identity.authorities, own: given, hasGrace: true };
  }
  const configured = (await authoritiesOf(tls, files)).map(String);
  const fromFiles = await certificateFilesOf(tls, files);
  const own = autoEncrypt && given !== undefined ? given : fromFiles && { cert: String(fromFiles.cert), key: String(fromFiles.key) };
  check(config, { authorities: configured.length, own: own !== undefined });
  const authorities = [...configured, ...(autoEncrypt ? (identity?.authorities ?? []) : []), ...(givesCertificates ? clusterAuthorities : [])];
  const rules = { verifyIncoming, verifyOutgoing: verifyOutgoing || autoEncrypt, verifyServerHostname, givesCertificates };
  return { ...common, ...rules, authorities: [...new Set(authorities)], own, hasGrace: false };
}

/** Throws `config`. */
function check({ tls, server }: TlsConfig, has: { readonly authorities: number; readonly own: boolean }): void {
  const { verifyIncoming, verifyOutgoing, autoEncrypt } = tls;
  const fail = (why: string): never => {
    throw new KvorumError("config", why);
  };
  if (autoEncrypt && server) fail("auto_encrypt.tls can only be used on a client.");
  if (has.authorities === 0 && verifyIncoming) fail("VerifyIncoming set but no CA certificates were provided");
  if (has.authorities === 0 && (verifyOutgoing || autoEncrypt)) fail("VerifyOutgoing set, and no CA certificate provided!");
  if (verifyIncoming && !has.own && !autoEncrypt)
    fail("VerifyIncoming requires either a Cert and Key pair in the configuration file, or auto_encrypt/auto_config be enabled");
}

function securityOf({ authorities, own, minVersion, ciphers, preferOurCiphers, hasGrace, ...rules }: Plan): RpcSecurity {
  if (authorities.length === 0 && own === undefined) return { ...rules, context: undefined };
  const pems = { authorities: authorities.map((pem) => Buffer.from(pem)), own: own && { cert: Buffer.from(own.cert), key: Buffer.from(own.key) } };
  return { ...rules, context: new TlsContext({ ...pems, minVersion, ciphers, preferOurCiphers, graceMs: hasGrace ? swarmGraceMs : undefined }) };
}
