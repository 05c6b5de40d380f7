import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { calculateJwkThumbprint, exportJWK, FlattenedSign } from "jose";
import { getRenewalId } from "../../../lib/pki/index.ts";
import {
  getOutboundIdentity,
  getRetryAfterMs,
  type HttpClientRequest,
  type OutboundHttpClient,
  type Platform,
  parseJsonTime,
} from "../../../lib/platform/index.ts";
import { decodeText } from "../../../lib/util/encoding/text-file.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  asString,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";
import type { AcmeSettings } from "../../../model/workload/index.ts";
import {
  AcmeError,
  type AcmeSession,
  type OrderProgress,
  type PendingChallenge,
  type RenewalWindow,
} from "./authority.ts";
import {
  DOMAIN_WINDOW_MS,
  MAX_NONCE_RETRIES,
  MAX_RESPONSE_BYTES,
  REQUEST_TIMEOUT_MS,
} from "./limits.ts";

interface AcmePlatform extends Pick<Platform, "clock" | "files"> {
  readonly web?: OutboundHttpClient | undefined;
}
type Connection = Pick<HttpClientRequest, "identity" | "signal">;

interface Reply {
  readonly text: string;
  /** Empty unless the body is a JSON object. */
  readonly json: JsonObject;
  readonly location: string;
  readonly retryAfterMs: number;
}

/** Implements `AcmeSessionOpener` with the agent's outbound HTTP client. */
export async function openAcmeSession(
  platform: AcmePlatform,
  { email, directory, caFile }: AcmeSettings,
  accountKey: string,
  signal: AbortSignal,
): Promise<AcmeSession> {
  const content = caFile === "" ? undefined : await platform.files.read(caFile);
  const ca = content === undefined ? "" : decodeText(content, caFile, { lossy: true });
  if (caFile !== "" && !ca) throw new Error(`acme.ca_file ${caFile} is missing or empty`);
  const identity = getOutboundIdentity(ca);
  const session = new HttpSession(platform, { identity, signal }, createPrivateKey(accountKey));
  await session.register(directory, email);
  return session;
}

/**
 * The package `acme-client` 5.4 cannot replace this class. It has no renewal information (RFC 9773),
 * which `getRenewalWindow` reads, and adds 960 KiB to the bundle after minification.
 */
class HttpSession implements AcmeSession {
  readonly #platform: AcmePlatform;
  readonly #connection: Connection;
  readonly #key: KeyObject;
  #directory: JsonObject = {};
  #accountUrl = "";
  /** The nonce of the last response, or empty if it had none. */
  #nonce = "";

  constructor(platform: AcmePlatform, connection: Connection, key: KeyObject) {
    this.#platform = platform;
    this.#connection = connection;
    this.#key = key;
  }

  /** Creates the key's account, or finds it and updates its contact. */
  async register(directoryUrl: string, email: string): Promise<void> {
    this.#directory = (await this.#send("GET", directoryUrl)).json;
    const { newAccount } = this.#directory;
    if (newAccount === undefined) throw new Error("acme.directory is not an ACME directory");
    const contact = [`mailto:${email}`];
    const account = await this.#post(newAccount, { termsOfServiceAgreed: true, contact });
    this.#accountUrl = account.location;
    // Let's Encrypt keeps no contacts.
    const { contact: stored = contact } = account.json;
    if (String(stored) !== String(contact)) await this.#post(this.#accountUrl, { contact });
  }

  async createOrder(host: string, replaced?: string): Promise<string> {
    const { newOrder, renewalInfo } = this.#directory;
    const identifiers = [{ type: "dns", value: host }];
    const replaces = renewalInfo && replaced ? await getRenewalId(replaced) : undefined;
    try {
      const { location } = await this.#post(newOrder, { identifiers, replaces });
      if (location === "") throw new Error("the CA returned no URL for the order");
      return location;
    } catch (error) {
      // The CA may not know the certificate, or may count an earlier order as its replacement.
      if (replaces && error instanceof AcmeError && error.retryAfterMs === 0)
        return this.createOrder(host);
      throw error;
    }
  }

  async getProgress(orderUrl: string): Promise<OrderProgress> {
    const { json: order, retryAfterMs } = await this.#post(orderUrl);
    const { status, certificate, authorizations } = order;
    if (status === "ready") return { status };
    if (status === "processing") return { status, retryAfterMs };
    if (status === "valid") return { status, certificate: (await this.#post(certificate)).text };

    const authorization = await this.#post([authorizations].flat()[0]);
    const { status: validation, challenges } = authorization.json;
    const offer = asJsonObjects(challenges).find(({ type }) => type === "http-01");
    const problem = offer?.["error"] ?? order["error"];
    const failure = problem ? { error: toAcmeError(problem, "the validation failed") } : {};
    if (status !== "pending" || validation === "invalid" || offer?.["status"] === "invalid")
      return { status: "invalid", ...failure };
    if (validation !== "pending") return { status };
    if (offer === undefined) throw new AcmeError("", "the CA offers no HTTP-01 challenge");
    if (offer["status"] !== "pending")
      return { status, ...failure, retryAfterMs: authorization.retryAfterMs };

    const [url, token] = [asString(offer["url"]), asString(offer["token"])];
    const keyAuthorization = `${token}.${await calculateJwkThumbprint(createPublicKey(this.#key))}`;
    return { status, ...failure, challenge: { url, token, keyAuthorization } };
  }

  async requestValidation({ url }: PendingChallenge): Promise<void> {
    await this.#post(url, {});
  }

  async finalize(orderUrl: string, csr: string): Promise<void> {
    const { finalize } = (await this.#post(orderUrl)).json;
    const der = Buffer.from(csr.replace(/-----.*?-----/g, ""), "base64");
    await this.#post(finalize, { csr: der.toString("base64url") });
  }

  async getRenewalWindow(certificate: string): Promise<RenewalWindow | undefined> {
    const base = asString(this.#directory["renewalInfo"]).replace(/\/$/, "");
    const id = base && (await getRenewalId(certificate));
    if (!id) return undefined;
    const { json, retryAfterMs } = await this.#send("GET", `${base}/${id}`);
    const window = asJsonObject(json["suggestedWindow"]);
    const readTime = (name: string): number => parseJsonTime(asString(window[name]));
    return { start: readTime("start"), end: readTime("end"), retryAfterMs };
  }

  /** Sends a signed request. Without a payload, it reads the resource (RFC 8555 §6.3). */
  async #post(target: JsonValue | undefined, payload?: object): Promise<Reply> {
    const url = asString(target);
    const signer = this.#accountUrl
      ? { kid: this.#accountUrl }
      : { jwk: await exportJWK(createPublicKey(this.#key)) };
    for (let retries = 0; ; retries++) {
      if (this.#nonce === "") await this.#send("HEAD", asString(this.#directory["newNonce"]));
      const signed = await new FlattenedSign(Buffer.from(payload ? JSON.stringify(payload) : ""))
        .setProtectedHeader({ alg: "ES256", url, nonce: this.#nonce, ...signer })
        .sign(this.#key);
      try {
        return await this.#send("POST", url, Buffer.from(JSON.stringify(signed)));
      } catch (error) {
        const isBadNonce = error instanceof AcmeError && error.code === "badNonce";
        if (!isBadNonce || retries === MAX_NONCE_RETRIES) throw error;
      }
    }
  }

  async #send(method: string, url: string, body?: Buffer): Promise<Reply> {
    const { web, clock } = this.#platform;
    if (web === undefined) throw new Error("this agent has no HTTP client");
    const headers: [string, string][] = [["User-Agent", "Kvorum"]];
    if (body !== undefined)
      headers.push(["Content-Type", "application/jose+json"], ["Content-Length", `${body.length}`]);
    const limits = { timeoutMs: REQUEST_TIMEOUT_MS, keepBytes: MAX_RESPONSE_BYTES };
    const response = await web
      .request({ method, url, headers, ...(body && { body }), ...limits, ...this.#connection })
      .catch((cause: unknown) => {
        // To the callers, a `KvorumError` means that the store has failed.
        throw new Error(getErrorMessage(cause), { cause });
      });
    if (response.body.totalBytes > MAX_RESPONSE_BYTES)
      throw new Error(`the CA's response exceeds ${MAX_RESPONSE_BYTES} bytes`);
    const { location = "", "replay-nonce": nonce } = response.headers;
    this.#nonce = asString(nonce);
    const text = response.body.retained.toString();
    const json = text.trimStart().startsWith("{") ? asJsonObject(JSON.parse(text)) : {};
    const retryAfterMs = Math.min(
      getRetryAfterMs(response.headers, clock.wall()),
      DOMAIN_WINDOW_MS,
    );
    if (response.status >= 400) throw toAcmeError(json, `status ${response.status}`, retryAfterMs);
    return { text, json, location, retryAfterMs };
  }
}

/** Decodes a problem document. `fallback` describes a failure that has none. */
function toAcmeError(problem: JsonValue, fallback: string, retryAfterMs = 0): AcmeError {
  const { type, detail } = asJsonObject(problem);
  const code = asString(type).replace("urn:ietf:params:acme:error:", "");
  return new AcmeError(code, asString(detail) || fallback, retryAfterMs);
}
