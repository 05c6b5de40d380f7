// Controllers cannot wait for I/O, so this file signs with Node's synchronous functions.
import {
  createECDH,
  createHash,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  sign,
  verify,
} from "node:crypto";
import { LruCache } from "../../../lib/util/collections/lru-cache.ts";

export const TOKEN_ISSUER = "https://kubernetes.default.svc.cluster.local";
/** The audience of the tokens that the Kubernetes API accepts. */
export const API_AUDIENCE = TOKEN_ISSUER;

/** Verifying a signature takes about 0.1 ms, and a client sends the same token many times. */
const MAX_VERIFIED_CHARACTERS = 4 * 1024 * 1024;
const COORDINATE_BYTES = 32;
const SIGNATURE_FORMAT = { dsaEncoding: "ieee-p1363" } as const;

/** Signs and verifies JSON Web Tokens with ES256. */
export class SigningKey {
  readonly secret: string;
  /** The public key as a JSON Web Key. */
  readonly publicJwk: object;
  readonly #privateKey: KeyObject;
  readonly #publicKey: KeyObject;
  readonly #header: string;
  readonly #verified = new LruCache<string, object>(MAX_VERIFIED_CHARACTERS);

  /** `secret` is a private P-256 key: 32 random bytes in base64url. */
  constructor(secret: string) {
    const curve = createECDH("prime256v1");
    curve.setPrivateKey(secret, "base64url");
    const point = curve.getPublicKey().subarray(1);
    const x = point.subarray(0, COORDINATE_BYTES).toString("base64url");
    const y = point.subarray(COORDINATE_BYTES).toString("base64url");
    const jwk = { kty: "EC", crv: "P-256", x, y };
    const kid = createHash("sha256").update(point).digest("base64url");
    this.secret = secret;
    this.publicJwk = { use: "sig", alg: "ES256", kid, ...jwk };
    this.#privateKey = createPrivateKey({ format: "jwk", key: { ...jwk, d: secret } });
    this.#publicKey = createPublicKey(this.#privateKey);
    this.#header = encodePart({ alg: "ES256", kid });
  }

  sign(claims: object): string {
    const signed = `${this.#header}.${encodePart(claims)}`;
    const key = { key: this.#privateKey, ...SIGNATURE_FORMAT };
    return `${signed}.${sign("sha256", Buffer.from(signed), key).toString("base64url")}`;
  }

  /** Returns the claims of a token that this key has signed, or `undefined` for any other text. */
  verify(token: string): object | undefined {
    const known = this.#verified.get(token);
    if (known !== undefined) return known;
    const [header, payload = "", signature = "", excess] = token.split(".", 4);
    if (header !== this.#header || excess !== undefined) return undefined;
    const key = { key: this.#publicKey, ...SIGNATURE_FORMAT };
    const signed = Buffer.from(`${header}.${payload}`);
    if (!verify("sha256", signed, key, Buffer.from(signature, "base64url"))) return undefined;
    const claims: object = JSON.parse(Buffer.from(payload, "base64url").toString());
    this.#verified.set(token, claims, { size: token.length });
    return claims;
  }
}

let latest: SigningKey | undefined;

/** Returns the key for a secret. Consecutive calls share the key and its cache. */
export function getSigningKey(secret: string): SigningKey {
  if (latest?.secret !== secret) latest = new SigningKey(secret);
  return latest;
}

function encodePart(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString("base64url");
}
