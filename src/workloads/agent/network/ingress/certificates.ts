import { X509Certificate } from "node:crypto";
import { Socket } from "node:net";
import {
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  TLSSocket,
} from "node:tls";
import { type CertificateKeyPair, createSelfSigned } from "../../../../lib/pki/index.ts";
import type { Logger } from "../../../../lib/platform/index.ts";
import type { IngressCertificate, IngressProxyConfig } from "../../../../model/workload/index.ts";
import { listHostPatterns } from "./route-matcher.ts";

export const ALPN_PROTOCOLS = ["h2", "http/1.1"];
const SELF_SIGNED_NAME = "Kvorum default certificate";
/** The ciphers for TLS 1.2, with those for ECDSA keys first. */
const CIPHERS = [
  "ECDHE-ECDSA-AES128-GCM-SHA256",
  "ECDHE+aECDSA+AESGCM",
  "ECDHE+aECDSA+AES",
  "ECDHE-RSA-AES128-GCM-SHA256",
  "ECDHE+AESGCM",
  "HIGH:!aNULL:!eNULL:!MD5:!PSK:!SRP:!CAMELLIA",
].join(":");

interface LoadedCertificate extends CertificateKeyPair {
  readonly context: SecureContext;
  readonly leaf: X509Certificate;
}

/**
 * Selects a certificate by server name (SNI). A name without a certificate gets a self-signed one.
 *
 * Node.js adds the selected certificate beside the server's own, and OpenSSL chooses between the
 * two if their key types differ (nodejs/node#54235). So the server prefers other keys to RSA, and
 * its own key is RSA unless all keys have the same type.
 */
export class CertificateStore {
  readonly #logger: Logger;
  #selfSigned: Promise<readonly [ec: LoadedCertificate, rsa: LoadedCertificate]> | undefined;
  #placeholder: LoadedCertificate | undefined;
  /** The certificate for clients that send no server name. */
  #own: LoadedCertificate | undefined;
  /** The certificates in use by their PEM text, so that an update parses only new ones. */
  #loaded = new Map<string, LoadedCertificate>();
  #byHost = new Map<string, LoadedCertificate>();
  #routedHosts: ReadonlySet<string> = new Set();
  /** The names that get no wildcard's certificate, because it belongs to another tenant. */
  #excepted: ReadonlySet<string> = new Set();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** The options for the TLS server's own context. They change with each `configure` call. */
  get serverOptions(): SecureContextOptions {
    const own = this.#own && { cert: this.#own.certificate, key: this.#own.key };
    return { ...own, ciphers: CIPHERS, honorCipherOrder: true };
  }

  /** Replaces the certificates, and skips invalid ones with a warning. */
  async configure({ routes, certificates, needsTls }: IngressProxyConfig): Promise<void> {
    if (certificates.length > 0 || needsTls === true)
      this.#selfSigned ??= Promise.all([loadSelfSigned("ec"), loadSelfSigned("rsa")]);
    const previous = this.#loaded;
    this.#loaded = new Map();
    this.#byHost = new Map();
    for (const entry of certificates) {
      const pem = entry.certificate + entry.key;
      const loaded = this.#loaded.get(pem) ?? previous.get(pem) ?? this.#load(entry);
      if (loaded === undefined) continue;
      this.#loaded.set(pem, loaded);
      for (const host of entry.hosts) if (!this.#byHost.has(host)) this.#byHost.set(host, loaded);
    }
    this.#routedHosts = new Set(routes.map(({ host }) => host));
    this.#excepted = new Set(certificates.flatMap(({ except = [] }) => except));
    // The HTTP port is serving meanwhile, and needs `covers` to be current.
    const [ec, rsa] = (await this.#selfSigned) ?? [];
    this.#placeholder = ec;
    this.#own = this.#findHarmlessDefault() ?? rsa;
  }

  find(serverName: string): SecureContext | undefined {
    return (this.#findConfigured(serverName) ?? this.#placeholder)?.context;
  }

  /** Reports whether a name gets a certificate other than the self-signed one. */
  covers(serverName: string): boolean {
    return this.#findConfigured(serverName) !== undefined;
  }

  #findConfigured(serverName: string): LoadedCertificate | undefined {
    const name = serverName.toLowerCase();
    const patterns = this.#excepted.has(name)
      ? [name]
      : listHostPatterns(name).filter((pattern) => pattern !== "");
    const named = patterns.map((pattern) => this.#byHost.get(pattern)).find(Boolean);
    if (named !== undefined) return named;
    // The certificate without a host may belong to another tenant than the name's routes.
    const unnamed = this.#byHost.get("");
    const isRouted = patterns.some((pattern) => this.#routedHosts.has(pattern));
    const applies = !isRouted || unnamed?.leaf.checkHost(name) !== undefined;
    return applies ? unnamed : undefined;
  }

  /** Returns the certificate without a host, unless OpenSSL would prefer it to a selected one. */
  #findHarmlessDefault(): LoadedCertificate | undefined {
    const unnamed = this.#byHost.get("");
    if (unnamed === undefined || getKeyType(unnamed) === "rsa") return unnamed;
    if ([...this.#byHost.values()].every((each) => getKeyType(each) === "ec")) return unnamed;
    this.#logger.warn(
      "Clients that send no server name get a self-signed certificate, because the certificates have different key types; use an RSA key for the one without a host",
    );
    return undefined;
  }

  #load(entry: IngressCertificate): LoadedCertificate | undefined {
    try {
      return loadCertificate(entry);
    } catch (error) {
      this.#logger.warn("Ignoring a secret with an invalid certificate or key", {
        secret: entry.name,
        error,
      });
      return undefined;
    }
  }
}

function getKeyType({ leaf }: LoadedCertificate): string | undefined {
  return leaf.publicKey.asymmetricKeyType;
}

function loadCertificate({ certificate, key }: CertificateKeyPair): LoadedCertificate {
  const context = createSecureContext({ cert: certificate, key });
  // After a HelloRetryRequest, OpenSSL negotiates ALPN with the context that SNI selected. Node
  // enables ALPN on a context only when it creates a server socket from it.
  const options = { isServer: true, secureContext: context, ALPNProtocols: ALPN_PROTOCOLS };
  new TLSSocket(new Socket(), options).destroy();
  return { certificate, key, context, leaf: new X509Certificate(certificate) };
}

async function loadSelfSigned(keyType: "ec" | "rsa"): Promise<LoadedCertificate> {
  return loadCertificate(await createSelfSigned(SELF_SIGNED_NAME, keyType));
}
