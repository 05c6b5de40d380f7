import { getCertificateValidity } from "../../lib/platform/index.ts";
import type { HttpOptions } from "./interfaces.ts";

/** Reports the remaining lifetime of the HTTPS certificate as `agent.tls.cert.expiry`. */
export class CertificateExpiryMetric implements Disposable {
  readonly #platform: HttpOptions["platform"];
  #subscription: Disposable | undefined;

  constructor(platform: HttpOptions["platform"]) {
    this.#platform = platform;
  }

  /**
   * Starts reporting the expiry of this PEM certificate, and stops reporting the previous
   * certificate.
   */
  track(certificate: string | Uint8Array): void {
    // An `auto_encrypt` client has no certificate until the servers issue one.
    if (certificate.length === 0) return;
    const { metrics, clock } = this.#platform;
    const { expiresAt, lifetimeMs } = getCertificateValidity(certificate);
    metrics
      .gauge("agent.tls.cert.lifetime", "Validity period of the HTTPS certificate in seconds")
      .set(Math.floor(lifetimeMs / 1000));
    const gauge = metrics.gauge(
      "agent.tls.cert.expiry",
      "Seconds until the HTTPS certificate expires",
    );
    this.#subscription?.[Symbol.dispose]();
    this.#subscription = metrics.beforeReading?.(() =>
      gauge.set(Math.floor((expiresAt - clock.wall()) / 1000)),
    );
  }

  [Symbol.dispose](): void {
    this.#subscription?.[Symbol.dispose]();
  }
}
