import { createSecureContext, type SecureContext } from "node:tls";
import type { Logger } from "../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { IngressCertificate } from "../../../model/workload/index.ts";
import { listHostPatterns } from "./route-matcher.ts";

/** Selects a certificate by server name (SNI). */
export class CertificateStore {
  /** The certificate for clients that send no known name, or `undefined` if none is valid. */
  readonly fallback: IngressCertificate | undefined;
  readonly #byHost = new Map<string, SecureContext>();

  /** Skips invalid certificates with a warning. */
  constructor(certificates: readonly IngressCertificate[], logger: Logger) {
    const valid: IngressCertificate[] = [];
    for (const entry of certificates) {
      try {
        const context = createSecureContext({ cert: entry.certificate, key: entry.key });
        for (const host of entry.hosts)
          if (!this.#byHost.has(host)) this.#byHost.set(host, context);
        valid.push(entry);
      } catch (error) {
        logger.warn("Ignoring a secret with an invalid certificate or key", {
          secret: entry.name,
          error: getErrorMessage(error),
        });
      }
    }
    this.fallback = valid.find(({ hosts }) => hosts.includes("")) ?? valid[0];
  }

  find(serverName: string): SecureContext | undefined {
    return listHostPatterns(serverName.toLowerCase())
      .map((pattern) => this.#byHost.get(pattern))
      .find(Boolean);
  }
}
