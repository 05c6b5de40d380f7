import {
  fetchWithHostName,
  getUnreachedHost,
  trackConnectErrors,
} from "../../lib/platform/index.ts";

export interface HttpTarget {
  readonly address: string;
  readonly port: number;
}

interface SenderOptions {
  readonly scheme?: string | undefined;
  readonly host?: string | undefined;
}

/**
 * Sends single requests to a service's instances with the global `fetch`. Without the option `host`,
 * a certificate can be for the instance's address or for the service's DNS name.
 */
export class HttpSender {
  readonly #dnsName: string;
  readonly #options: SenderOptions;
  /** The instances whose certificate was last valid for the DNS name, and not for the address. */
  readonly #named = new WeakSet<HttpTarget>();

  constructor(service: string, options: SenderOptions) {
    this.#dnsName = `${service}.service.consul`;
    this.#options = options;
  }

  /** Rejects as `fetch` does. Calls `buildInit` again if the first handshake fails. */
  async send(target: HttpTarget, path: string, buildInit: () => RequestInit): Promise<Response> {
    trackConnectErrors();
    const { scheme = "http", host } = this.#options;
    const url = `${scheme}://${formatHost(target)}${path}`;
    if (host) return fetchWithHostName(url, host, buildInit());
    const send = (usesName: boolean): Promise<Response> =>
      usesName ? fetchWithHostName(url, this.#dnsName, buildInit()) : fetch(url, buildInit());
    const wasNamed = this.#named.has(target);
    try {
      return await send(wasNamed);
    } catch (error) {
      if (!isNameMismatch(error, url)) throw error;
      if (wasNamed) this.#named.delete(target);
      else this.#named.add(target);
      return send(!wasNamed);
    }
  }
}

/** Reports whether the certificate at `url`, and not at a redirect's target, has other names. */
function isNameMismatch(error: unknown, url: string): boolean {
  const { cause } = Object(error);
  if (cause?.code !== "ERR_TLS_CERT_ALTNAME_INVALID") return false;
  return getUnreachedHost(cause) === new URL(url).host;
}

function formatHost({ address, port }: HttpTarget): string {
  const host = address.includes(":") && !address.startsWith("[") ? `[${address}]` : address;
  return port ? `${host}:${port}` : host;
}
