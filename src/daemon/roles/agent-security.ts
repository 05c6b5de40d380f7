import type { RpcTlsConfig, RpcTransport } from "../../cluster/rpc/index.ts";
import type { CertificateKeyPair } from "../../lib/pki/index.ts";
import { type FileSystem, TlsContext, type TlsContextOptions } from "../../lib/platform/index.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { getCertificateGracePeriodMs } from "./certificates/certificate-expiry.ts";
import { loadKeyPair as certificateFilesOf, loadCaCertificates } from "./https.ts";

/**
 * The domain used for the DNS names in swarm node certificates. It does not depend on the `domain`
 * setting.
 */
export const SWARM_DOMAIN = "swarm";

/**
 * A certificate that the cluster issued to an agent, with its key and the CAs to trust, all in PEM
 * format.
 */
export interface AgentIdentity {
  readonly authorities: readonly string[];
  readonly certificate: string;
  readonly key: string;
}

type TlsConfig = Pick<RuntimeConfig, "tls" | "dns" | "server"> &
  Partial<Pick<RuntimeConfig, "autoConfig">>;

/**
 * The resolved TLS settings from which a TLS context is built. Certificates and keys are in PEM
 * format.
 */
interface ResolvedTls extends Omit<RpcTlsConfig, "context"> {
  readonly authorities: readonly string[];
  readonly own: { readonly cert: string; readonly key: string } | undefined;
  readonly minVersion: TlsContextOptions["minVersion"];
  readonly ciphers: string;
  readonly preferOurCiphers: boolean;
  readonly hasGrace: boolean;
  /** The subset of `authorities` that belongs to the cluster. */
  readonly clusterCas: readonly string[];
}

/**
 * Manages TLS for this agent's RPC connections. Uses the configured certificate files or, on a
 * swarm node without TLS settings, the certificate issued by the swarm.
 */
export class AgentTlsManager {
  /** The PEM certificate of the HTTPS listener, if it comes from a file. */
  httpsCertificate: string | undefined;
  /** The HTTPS certificate of a server that issues its own. */
  ownHttpsCertificate: CertificateKeyPair | undefined;
  readonly #files: FileSystem;
  #config: TlsConfig;
  #identity: AgentIdentity | undefined;
  /** The cluster's CAs, which sign the certificates that servers issue to clients. */
  #clusterCas: readonly string[] = [];
  #resolved: ResolvedTls;
  #current: RpcTlsConfig;
  #rpc: RpcTransport | undefined;

  private constructor({ files, config, identity }: Sources, resolved: ResolvedTls) {
    this.#files = files;
    this.#config = config;
    this.#identity = identity;
    this.#resolved = resolved;
    this.#current = buildRpcSecurity(resolved);
  }

  /**
   * Loads the TLS settings. Rejects with code `config`, using Consul's message where there is one.
   */
  static async open(
    config: TlsConfig,
    files: FileSystem,
    identity?: AgentIdentity,
  ): Promise<AgentTlsManager> {
    const sources = { config, files, identity };
    return new AgentTlsManager(sources, await resolveTls(sources));
  }

  get current(): RpcTlsConfig {
    return this.#current;
  }

  /** The certificate that the cluster issued to this agent, if any. */
  get identity(): AgentIdentity | undefined {
    return this.#identity;
  }

  /** The certificate that HTTPS uses in the absence of certificate files, if there is one. */
  get issuedForHttps(): CertificateKeyPair | undefined {
    return this.#config.tls.autoEncrypt ? this.#identity : this.ownHttpsCertificate;
  }

  /** The PEM certificate that this agent presents to other agents, if any. */
  get certificate(): string | undefined {
    return this.#resolved.own?.cert;
  }

  /** The current TLS settings, including reloaded ones. */
  get settings(): RuntimeConfig["tls"] {
    return this.#config.tls;
  }

  /**
   * The CAs that issue `auto_encrypt` certificates, in PEM format. Empty if `auto_encrypt` is
   * disabled.
   */
  get issuingCas(): readonly string[] {
    if (this.#config.tls.autoEncrypt) return this.#identity?.authorities ?? [];
    return this.#current.givesCertificates ? this.#clusterCas : [];
  }

  /** Whether unauthenticated clients can obtain certificates (`auto_encrypt.allow_tls`). */
  get allowsAutoEncrypt(): boolean {
    return this.#config.tls.givesCertificates && this.#current.givesCertificates;
  }

  /** Additional trusted CA certificates from the agent's configuration, in PEM format. */
  get configuredCas(): readonly string[] {
    return this.#resolved.domain === SWARM_DOMAIN
      ? []
      : this.#resolved.authorities.filter((ca) => !this.#clusterCas.includes(ca));
  }

  /** Registers an RPC transport to receive all future changes to the TLS settings. */
  attach(rpc: RpcTransport): void {
    this.#rpc = rpc;
  }

  /**
   * Validates a new configuration and returns a function that applies it. Rejects with code
   * `config`.
   */
  async prepare(config: TlsConfig): Promise<() => void> {
    const resolved = await resolveTls({
      config,
      files: this.#files,
      identity: this.#identity,
      clusterCaCertificates: this.#clusterCas,
    });
    const next = deepEqual(resolved, this.#resolved) ? undefined : buildRpcSecurity(resolved);
    return () => {
      this.#config = config;
      if (next === undefined) return;
      this.#resolved = resolved;
      this.#current = next;
      this.#rpc?.secure(next);
    };
  }

  /** Switches to a new certificate. Rejects with code `config`. */
  async identify(identity: AgentIdentity): Promise<void> {
    this.#identity = identity;
    (await this.prepare(this.#config))();
  }

  /** Trusts the cluster's own CAs, if this server issues certificates to clients. */
  async trust(authorities: readonly string[]): Promise<void> {
    this.#clusterCas = authorities;
    (await this.prepare(this.#config))();
  }
}

interface Sources {
  readonly config: TlsConfig;
  readonly files: FileSystem;
  readonly identity: AgentIdentity | undefined;
  readonly clusterCaCertificates?: readonly string[];
}

async function resolveTls({
  config,
  files,
  identity,
  clusterCaCertificates = [],
}: Sources): Promise<ResolvedTls> {
  const { tls, dns, autoConfig } = config;
  const {
    minVersion,
    ciphers,
    preferOurCiphers,
    verifyIncoming,
    verifyOutgoing,
    verifyServerHostname,
    autoEncrypt,
  } = tls;
  const givesCertificates = tls.givesCertificates || autoConfig?.authorization !== undefined;
  const common = { minVersion, ciphers, preferOurCiphers, domain: dns.domain };
  const issued =
    identity === undefined ? undefined : { cert: identity.certificate, key: identity.key };
  if (identity !== undefined && !autoEncrypt && !verifyIncoming && !verifyOutgoing) {
    const verifyAll = {
      verifyIncoming: true,
      verifyOutgoing: true,
      verifyServerHostname: true,
      givesCertificates: false,
    };
    return {
      ...common,
      ...verifyAll,
      domain: SWARM_DOMAIN,
      authorities: identity.authorities,
      own: issued,
      hasGrace: true,
      clusterCas: identity.authorities,
    };
  }
  const configured = (await loadCaCertificates(tls, files)).map(String);
  const fromFiles = await certificateFilesOf(tls, files);
  const own =
    autoEncrypt && issued !== undefined
      ? issued
      : fromFiles && { cert: String(fromFiles.cert), key: String(fromFiles.key) };
  validateTlsConfig(config, { authorities: configured.length, own: own !== undefined });
  const authorities = [
    ...configured,
    ...(autoEncrypt ? (identity?.authorities ?? []) : []),
    ...(givesCertificates ? clusterCaCertificates : []),
  ];
  const rules = {
    verifyIncoming,
    verifyOutgoing: verifyOutgoing || autoEncrypt,
    verifyServerHostname,
    givesCertificates,
  };
  return {
    ...common,
    ...rules,
    authorities: [...new Set(authorities)],
    own,
    hasGrace: false,
    clusterCas: givesCertificates ? clusterCaCertificates : [],
  };
}

/** Throws a `config` error if the TLS settings are inconsistent. */
function validateTlsConfig(
  { tls, server }: TlsConfig,
  has: { readonly authorities: number; readonly own: boolean },
): void {
  const { verifyIncoming, verifyOutgoing, autoEncrypt } = tls;
  const fail = (reason: string): never => {
    throw new KvorumError("config", reason);
  };
  if (autoEncrypt && server) fail("auto_encrypt.tls can only be used on a client.");
  if (has.authorities === 0 && verifyIncoming)
    fail("VerifyIncoming set but no CA certificates were provided");
  if (has.authorities === 0 && (verifyOutgoing || autoEncrypt))
    fail("VerifyOutgoing set, and no CA certificate provided!");
  if (verifyIncoming && !has.own && !autoEncrypt)
    fail(
      "VerifyIncoming requires either a Cert and Key pair in the configuration file, or auto_encrypt/auto_config be enabled",
    );
}

function buildRpcSecurity({
  authorities,
  own,
  minVersion,
  ciphers,
  preferOurCiphers,
  hasGrace,
  clusterCas,
  ...rules
}: ResolvedTls): RpcTlsConfig {
  if (authorities.length === 0 && own === undefined) return { ...rules, context: undefined };
  const pems = {
    authorities: authorities.map((pem) => Buffer.from(pem)),
    own: own && { cert: Buffer.from(own.cert), key: Buffer.from(own.key) },
  };
  return {
    ...rules,
    context: new TlsContext({
      ...pems,
      minVersion,
      ciphers,
      preferOurCiphers,
      graceMs: hasGrace ? getCertificateGracePeriodMs : undefined,
      clusterAuthorities: clusterCas.map((pem) => Buffer.from(pem)),
    }),
  };
}
