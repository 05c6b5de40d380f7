import { X509Certificate } from "node:crypto";
import type { TlsContextOptions } from "../../../src/lib/platform/net/tls-context.ts";
import type { TlsPeer } from "../../../src/lib/platform/net/tls-handshake.ts";

/** @public The bundle substitutes this module for the product's, so it has the same exports. */
export { getCertificateValidity } from "../../../src/lib/platform/net/tls-context.ts";

/** The extended key usage that a certificate needs on each side of a connection. */
const USAGES = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" } as const;

type Side = keyof typeof USAGES;

/** Identifies the peers of simulated connections by signature, name and usage. It checks no dates. */
export class TlsContext {
  readonly canAccept: boolean;
  readonly #options: TlsContextOptions;
  readonly #peers = {
    server: new WeakMap<TlsContext, TlsPeer>(),
    client: new WeakMap<TlsContext, TlsPeer>(),
  };

  constructor(options: TlsContextOptions) {
    this.#options = options;
    this.canAccept = options.own !== undefined;
  }

  /** Identifies the peer that is on `side` of a connection. */
  identify(other: TlsContext, side: Side): TlsPeer {
    const peer = this.#peers[side].get(other) ?? this.#verify(other.#options.own?.cert, side);
    this.#peers[side].set(other, peer);
    return peer;
  }

  #verify(pem: Uint8Array | undefined, side: Side): TlsPeer {
    const [leaf, ...intermediates] = pem === undefined ? [] : parseChain(pem);
    if (leaf === undefined)
      return { name: "", verifyError: "it shows no certificate", isFor: () => false };
    const roots = this.#options.authorities.flatMap(parseChain);
    const issuers = [...roots, ...intermediates.filter((ca) => isSignedByAny(ca, roots))];
    const hasUsage = leaf.keyUsage?.includes(USAGES[side]) ?? true;
    const usageError = hasUsage ? undefined : "unsupported certificate purpose";
    return {
      name: /^CN=(.*)$/m.exec(leaf.subject)?.[1] ?? "",
      verifyError: isSignedByAny(leaf, issuers) ? usageError : "signed by an unknown authority",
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
