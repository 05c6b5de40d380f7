import { X509Certificate } from "node:crypto";
import type { TlsContextOptions } from "../../../src/lib/platform/net/tls-context.ts";
import type { TlsPeer } from "../../../src/lib/platform/net/tls-handshake.ts";

/** @public The bundle substitutes this module for the product's, so it has the same exports. */
export { getCertificateValidity } from "../../../src/lib/platform/net/tls-context.ts";

/** Identifies the peers of simulated connections. It checks signatures and names, but no dates. */
export class TlsContext {
  readonly canAccept: boolean;
  readonly #options: TlsContextOptions;
  readonly #peers = new WeakMap<TlsContext, TlsPeer>();

  constructor(options: TlsContextOptions) {
    this.#options = options;
    this.canAccept = options.own !== undefined;
  }

  identify(other: TlsContext): TlsPeer {
    const peer = this.#peers.get(other) ?? this.#verify(other.#options.own?.cert);
    this.#peers.set(other, peer);
    return peer;
  }

  #verify(pem: Uint8Array | undefined): TlsPeer {
    const [leaf, ...intermediates] = pem === undefined ? [] : parseChain(pem);
    if (leaf === undefined)
      return { name: "", verifyError: "it shows no certificate", isFor: () => false };
    const roots = this.#options.authorities.flatMap(parseChain);
    const issuers = [...roots, ...intermediates.filter((ca) => isSignedByAny(ca, roots))];
    return {
      name: /^CN=(.*)$/m.exec(leaf.subject)?.[1] ?? "",
      verifyError: isSignedByAny(leaf, issuers) ? undefined : "signed by an unknown authority",
      validFrom: Date.parse(leaf.validFrom),
      isFor: (name) => leaf.checkHost(name) !== undefined,
    };
  }
}

const chains = new Map<string, readonly X509Certificate[]>();

function parseChain(pem: Uint8Array): readonly X509Certificate[] {
  const text = Buffer.from(pem).toString();
  const chain =
    chains.get(text) ?? text.split(/(?=-----BEGIN)/).map((each) => new X509Certificate(each));
  chains.set(text, chain);
  return chain;
}

function isSignedByAny(certificate: X509Certificate, cas: readonly X509Certificate[]): boolean {
  return cas.some(({ publicKey }) => certificate.verify(publicKey));
}
