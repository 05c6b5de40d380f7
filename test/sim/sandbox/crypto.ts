import crypto, { type JsonWebKey, type KeyObject } from "node:crypto";

/** The order of the curve P-256, the only one that the product generates keys for. */
const ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
const SCALAR_BYTES = 32;

type Bytes = ArrayBuffer | Uint8Array;

interface ByteSource {
  bytes(count: number): Uint8Array;
}

class CryptoKey {
  readonly [Symbol.toStringTag] = "CryptoKey";
  readonly algorithm = { name: "ECDSA", namedCurve: "P-256" };
  readonly extractable = true;
  readonly usages = ["sign", "verify"];
  readonly type: string;
  readonly key: KeyObject;

  constructor(key: KeyObject) {
    this.key = key;
    this.type = key.type;
  }
}

/**
 * Creates a `node:crypto` whose keys and signatures follow from the seed, and which uses no
 * threads. The signatures are valid, so certificates are verified as in production.
 */
export function createCrypto(random: ByteSource) {
  const randomBytes = (count: number): Buffer => Buffer.from(random.bytes(count));
  const subtle = {
    async generateKey() {
      const parts = Object.entries(generatePoint(random));
      const encoded = parts.map(([name, bytes]) => [name, bytes.toString("base64url")]);
      const jwk = { kty: "EC", crv: "P-256", ...Object.fromEntries(encoded) };
      const key = crypto.createPrivateKey({ format: "jwk", key: jwk });
      const publicKey = new CryptoKey(crypto.createPublicKey(key));
      return { privateKey: new CryptoKey(key), publicKey };
    },
    async importKey(type: "pkcs8" | "spki" | "jwk", data: Bytes & JsonWebKey) {
      if (type === "jwk") return new CryptoKey(crypto.createPublicKey({ format: type, key: data }));
      const der = { key: toBuffer(data), format: "der" } as const;
      return new CryptoKey(
        type === "spki"
          ? crypto.createPublicKey({ ...der, type })
          : crypto.createPrivateKey({ ...der, type }),
      );
    },
    exportKey: async (type: "pkcs8" | "spki", { key }: CryptoKey) =>
      toArrayBuffer(key.export({ format: "der", type })),
    digest: async (algorithm: string, data: Bytes) => toArrayBuffer(hash(algorithm, data)),
    sign: async (_: unknown, { key }: CryptoKey, data: Bytes) =>
      toArrayBuffer(sign(key, data, random)),
    verify: async (
      _: unknown,
      key: CryptoKey | crypto.webcrypto.CryptoKey,
      signature: Bytes,
      data: Bytes,
    ) =>
      crypto.verify(
        "sha256",
        toBuffer(data),
        { key: toKeyObject(key), dsaEncoding: "ieee-p1363" },
        toBuffer(signature),
      ),
  };
  return {
    randomBytes,
    randomUUID: () =>
      randomBytes(16)
        .toString("hex")
        .replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"),
    randomFillSync: (target: Uint8Array) => target.set(random.bytes(target.length)),
    scrypt: (
      secret: string,
      salt: string,
      size: number,
      done: (error: null, key: Buffer) => void,
    ) => queueMicrotask(() => done(null, crypto.scryptSync(secret, salt, size, { cost: 2 }))),
    sign: (_: string, data: Bytes, { key }: { key: KeyObject }) => sign(key, data, random),
    KeyObject: new Proxy(crypto.KeyObject, {
      get: (target, name) => (name === "from" ? toKeyObject : Reflect.get(target, name)),
    }),
    webcrypto: { subtle },
  };
}

/** Also accepts a real key, which jose creates without `importKey` after Node 20. */
function toKeyObject(key: CryptoKey | crypto.webcrypto.CryptoKey): KeyObject {
  return "key" in key ? key.key : crypto.KeyObject.from(key);
}

/** Returns a random scalar `d` and the coordinates of the generator multiplied by it. */
function generatePoint(random: ByteSource): Record<"d" | "x" | "y", Buffer> {
  const d = fromInteger(1n + (toInteger(random.bytes(SCALAR_BYTES)) % (ORDER - 1n)));
  const curve = crypto.createECDH("prime256v1");
  curve.setPrivateKey(d);
  const point = curve.getPublicKey().subarray(1);
  return { d, x: point.subarray(0, SCALAR_BYTES), y: point.subarray(SCALAR_BYTES) };
}

/** Computes an ECDSA signature with SHA-256. OpenSSL would choose its own random nonce. */
function sign(key: KeyObject, data: Bytes, random: ByteSource): Buffer {
  const secret = toInteger(Buffer.from(key.export({ format: "jwk" }).d ?? "", "base64url"));
  const nonce = generatePoint(random);
  const r = toInteger(nonce.x) % ORDER;
  const s = (invert(toInteger(nonce.d)) * (toInteger(hash("sha256", data)) + r * secret)) % ORDER;
  return Buffer.concat([fromInteger(r), fromInteger(s)]);
}

/** Returns the inverse modulo `ORDER`, by Fermat's little theorem. */
function invert(value: bigint): bigint {
  let result = 1n;
  for (const bit of (ORDER - 2n).toString(2))
    result = (result * result * (bit === "1" ? value : 1n)) % ORDER;
  return result;
}

function hash(algorithm: string, data: Bytes): Buffer {
  return crypto.createHash(algorithm).update(toBuffer(data)).digest();
}

function toInteger(bytes: Uint8Array): bigint {
  return BigInt(`0x${Buffer.from(bytes).toString("hex")}`);
}

function fromInteger(value: bigint): Buffer {
  return Buffer.from(value.toString(16).padStart(2 * SCALAR_BYTES, "0"), "hex");
}

function toBuffer(bytes: Bytes): Buffer {
  return Buffer.from(bytes instanceof Uint8Array ? bytes : new Uint8Array(bytes));
}

function toArrayBuffer(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer;
}
