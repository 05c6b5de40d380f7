import {
  createPrivateKey,
  KeyObject,
  X509Certificate as SystemCertificate,
  webcrypto,
} from "node:crypto";
import { KvorumError } from "../util/errors.ts";
import type { CertificateAuthority, CertificateKeyPair } from "./types.ts";
import { generateKeyPair, generateSerialNumber, signCertificate } from "./x509.ts";
import * as x509 from "./x509-package.ts";

const DAY_MS = 86_400_000;

export interface AgentCaRequest {
  readonly days: number;
  /** Unix time in milliseconds. */
  readonly now: number;
  /**
   * DNS domains, including their subdomains, that the CA may sign for. Empty means no restriction.
   */
  readonly permittedDomains: readonly string[];
}

/** The certificate's extended key usage: server or client authentication. */
export type CertificateUsage = "server" | "client";

export interface AgentCertificateRequest {
  readonly commonName: string;
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly usages: readonly CertificateUsage[];
  readonly days: number;
  readonly now: number;
}

/** Creates a CA for a cluster's agents (`tls ca create`). */
export async function createAgentCa({
  days,
  now,
  permittedDomains,
}: AgentCaRequest): Promise<CertificateAuthority> {
  const keys = await generateKeyPair();
  const serialNumber = generateSerialNumber();
  const subject = [{ CN: [`Kvorum Agent CA ${BigInt(`0x${serialNumber}`)}`] }];
  const certificate = await signCertificate({
    serialNumber,
    subject,
    issuer: subject,
    notBefore: new Date(now),
    notAfter: new Date(now + days * DAY_MS),
    publicKey: keys.publicKey,
    signingKey: keys.privateKey,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.digitalSignature |
          x509.KeyUsageFlags.keyCertSign |
          x509.KeyUsageFlags.cRLSign,
        true,
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ...(permittedDomains.length === 0
        ? []
        : [new x509.Extension(NAME_CONSTRAINTS, true, encodeNameConstraints(permittedDomains))]),
    ],
  });
  return { certificate, key: exportSec1(keys.privateKey) };
}

/**
 * Issues an agent certificate (`tls cert create`). The CA key may be EC or RSA, in any PEM format.
 * Rejects with code `config` if it does not match the CA certificate.
 */
export async function issueAgentCertificate(
  ca: CertificateAuthority,
  request: AgentCertificateRequest,
): Promise<CertificateKeyPair> {
  const keys = await generateKeyPair();
  const signer = loadSigningKey(ca);
  const issuer = new x509.X509Certificate(ca.certificate);
  // Copy the key identifier from the CA certificate. It cannot be recomputed, because the hash
  // algorithm that produced it is unknown.
  const issuerKeyId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const algorithm = getSigningAlgorithm(signer);
  const certificate = await signCertificate({
    subject: [{ CN: [request.commonName] }],
    issuer: issuer.subjectName,
    notBefore: new Date(request.now),
    notAfter: new Date(request.now + request.days * DAY_MS),
    signingAlgorithm: algorithm,
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey(
      "pkcs8",
      signer.export({ format: "der", type: "pkcs8" }),
      algorithm,
      false,
      ["sign"],
    ),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.digitalSignature | x509.KeyUsageFlags.keyEncipherment,
        true,
      ),
      ...(request.usages.length === 0
        ? []
        : [
            new x509.ExtendedKeyUsageExtension(
              request.usages.map(
                (usage) => x509.ExtendedKeyUsage[usage === "server" ? "serverAuth" : "clientAuth"],
              ),
            ),
          ]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      issuerKeyId === undefined
        ? await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey)
        : new x509.AuthorityKeyIdentifierExtension(issuerKeyId),
      new x509.SubjectAlternativeNameExtension([
        ...request.dnsNames.map((value) => ({ type: "dns" as const, value })),
        ...request.ipAddresses.map((value) => ({ type: "ip" as const, value })),
      ]),
    ],
  });
  return { certificate, key: exportSec1(keys.privateKey) };
}

const CURVES: Readonly<Record<string, string>> = {
  prime256v1: "P-256",
  secp384r1: "P-384",
  secp521r1: "P-521",
};
/** OID of the name constraints extension (RFC 5280 §4.2.1.10). */
const NAME_CONSTRAINTS = "2.5.29.30";

function loadSigningKey({ certificate, key }: CertificateAuthority): KeyObject {
  const signer = createPrivateKey(key);
  if (new SystemCertificate(certificate).checkPrivateKey(signer)) return signer;
  throw new KvorumError("config", "The private key does not match the CA certificate");
}

interface SigningAlgorithm {
  readonly name: string;
  readonly hash: string;
  readonly namedCurve?: string;
}

function getSigningAlgorithm({
  asymmetricKeyType: type,
  asymmetricKeyDetails: details,
}: KeyObject): SigningAlgorithm {
  if (type === "rsa") return { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };
  const namedCurve = type === "ec" ? CURVES[details?.namedCurve ?? ""] : undefined;
  if (namedCurve === undefined)
    throw new KvorumError(
      "config",
      `Cannot sign with a key of type ${details?.namedCurve ?? type}: use an EC or RSA key`,
    );
  return { name: "ECDSA", namedCurve, hash: "SHA-256" };
}

/** Exports a key as a SEC 1 `EC PRIVATE KEY` PEM block, as Consul does. */
function exportSec1(key: webcrypto.CryptoKey): string {
  return KeyObject.from(key).export({ format: "pem", type: "sec1" }).toString();
}

/** Encodes a name constraints extension with the permitted DNS names, in DER. */
function encodeNameConstraints(names: readonly string[]): Buffer {
  const wrap = (tag: number, content: Buffer): Buffer => {
    const { length } = content;
    return Buffer.concat([
      Buffer.from(length < 128 ? [tag, length] : [tag, 0x82, length >> 8, length & 0xff]),
      content,
    ]);
  };
  return wrap(
    0x30,
    wrap(
      0xa0,
      Buffer.concat(names.map((name) => wrap(0x30, wrap(0x82, Buffer.from(name, "latin1"))))),
    ),
  );
}
