import { randomBytes, webcrypto } from "node:crypto";
import { KvorumError } from "../util/errors.ts";
import { EARLIEST_PLAUSIBLE_TIME_MS } from "../util/wall-time.ts";
import { CA_LIFETIME_YEARS, CA_VALID_FROM_MS, CERTIFICATE_BACKDATE_MS } from "./limits.ts";
import type {
  CaInfo,
  CertificateAuthority,
  CertificateIssueRequest,
  CertificateKeyPair,
  CertificateRequest,
} from "./types.ts";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  Pkcs10CertificateRequest,
  Pkcs10CertificateRequestGenerator,
  type PublicKey,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  type X509CertificateCreateWithKeyParams,
  X509CertificateGenerator,
} from "./x509-package.ts";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const YEAR_MS = 365.25 * 86_400_000;

/**
 * Signs a certificate and returns it as PEM. Defaults to a random serial number and ECDSA P-256.
 */
export async function signCertificate(
  template: X509CertificateCreateWithKeyParams,
): Promise<string> {
  const certificate = await X509CertificateGenerator.create({
    serialNumber: generateSerialNumber(),
    signingAlgorithm: ALGORITHM,
    ...template,
  });
  return `${certificate.toString("pem").trim()}\n`;
}

export async function createCa(name: string, now: number): Promise<CertificateAuthority> {
  const keys = await generateKeyPair();
  const subject = [{ CN: [name] }];
  const certificate = await signCertificate({
    subject,
    issuer: subject,
    notBefore: new Date(CA_VALID_FROM_MS),
    notAfter: new Date(Math.max(now, EARLIEST_PLAUSIBLE_TIME_MS) + CA_LIFETIME_YEARS * YEAR_MS),
    publicKey: keys.publicKey,
    signingKey: keys.privateKey,
    extensions: [
      ...buildCaExtensions(1),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate, key: await keyPem(keys) };
}

export async function crossSign(
  { certificate, key }: CertificateAuthority,
  other: CertificateAuthority,
): Promise<string> {
  const [signer, subject] = [
    new X509Certificate(certificate),
    new X509Certificate(other.certificate),
  ];
  return signCertificate({
    subject: subject.subjectName,
    issuer: signer.subjectName,
    notBefore: new Date(CA_VALID_FROM_MS),
    notAfter: signer.notAfter,
    publicKey: await subject.publicKey.export(),
    signingKey: await importSigningKey(key),
    extensions: [...buildCaExtensions(0), ...(await keyIdentifiers(subject.publicKey, signer))],
  });
}

export async function issueCertificate(
  ca: CertificateAuthority,
  request: CertificateIssueRequest,
): Promise<CertificateKeyPair> {
  const keys = await generateKeyPair();
  return { certificate: await certify(ca, keys.publicKey, request), key: await keyPem(keys) };
}

export async function createPrivateKey(): Promise<string> {
  return keyPem(await generateKeyPair());
}

export function getRenewalId(pem: string): string | undefined {
  const certificate = new X509Certificate(pem);
  const keyId = certificate.getExtension(AuthorityKeyIdentifierExtension)?.keyId;
  if (keyId === undefined) return undefined;
  // In DER, a positive integer whose highest bit is set begins with a zero byte.
  const serial = certificate.serialNumber.replace(/^(?=[89a-f])/i, "00");
  return [keyId, serial].map((hex) => Buffer.from(hex, "hex").toString("base64url")).join(".");
}

export async function createCsr(hosts: readonly string[] = []): Promise<CertificateRequest> {
  const names = hosts.map((value) => ({ type: "dns", value }) as const);
  const keys = await generateKeyPair();
  const request = await Pkcs10CertificateRequestGenerator.create({
    name: "",
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: names.length === 0 ? [] : [new SubjectAlternativeNameExtension(names)],
  });
  return { request: request.toString("pem"), key: await keyPem(keys) };
}

export async function signCsr(
  ca: CertificateAuthority,
  text: string,
  request: CertificateIssueRequest,
): Promise<string> {
  let publicKey: webcrypto.CryptoKey | undefined;
  try {
    const csr = new Pkcs10CertificateRequest(text);
    if (await csr.verify()) publicKey = await csr.publicKey.export();
  } catch (error) {
    throw new KvorumError("bad-request", "Failed to parse the certificate request", {
      cause: error,
    });
  }
  if (publicKey === undefined)
    throw new KvorumError("bad-request", "Certificate request is not signed with its own key");
  return certify(ca, publicKey, request);
}

/**
 * Returns the extensions of a CA certificate. `pathLength` is the maximum number of intermediate
 * CAs below it.
 */
function buildCaExtensions(pathLength: number): Extension[] {
  return [
    new BasicConstraintsExtension(true, pathLength, true),
    new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
  ];
}

/**
 * Returns the subject and authority key identifiers (RFC 5280 §4.2.1.1-2). Both are derived from
 * the public keys, so an issuer certificate that lacks the extension works too.
 */
async function keyIdentifiers(
  subjectKey: PublicKey | webcrypto.CryptoKey,
  issuer: X509Certificate,
): Promise<Extension[]> {
  return [
    await SubjectKeyIdentifierExtension.create(subjectKey),
    await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
  ];
}

function importSigningKey(key: string): Promise<webcrypto.CryptoKey> {
  return webcrypto.subtle.importKey("pkcs8", PemConverter.decodeFirst(key), ALGORITHM, false, [
    "sign",
  ]);
}

async function certify(
  ca: CertificateAuthority,
  publicKey: webcrypto.CryptoKey,
  { subject, addresses, now, lifetimeMs }: CertificateIssueRequest,
): Promise<string> {
  const issuer = new X509Certificate(ca.certificate);
  const signingKey = await importSigningKey(ca.key);
  return signCertificate({
    subject: [{ O: [subject.organization] }, { OU: [subject.unit] }, { CN: [subject.commonName] }],
    issuer: issuer.subjectName,
    notBefore: new Date(now - CERTIFICATE_BACKDATE_MS),
    notAfter: new Date(now + lifetimeMs),
    publicKey,
    signingKey,
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
      new SubjectAlternativeNameExtension(
        addresses.map((value) => ({ type: /^[\d.]+$|:/.test(value) ? "ip" : "dns", value })),
      ),
      ...(await keyIdentifiers(publicKey, issuer)),
    ],
  });
}

export function generateKeyPair(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
}

/** Generates a random serial number, which RFC 5280 requires to be positive. */
export function generateSerialNumber(): string {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x01;
  return bytes.toString("hex");
}

async function keyPem({ privateKey }: webcrypto.CryptoKeyPair): Promise<string> {
  return `${PemConverter.encode(await webcrypto.subtle.exportKey("pkcs8", privateKey), PemConverter.PrivateKeyTag).trim()}\n`;
}

export function parseCaInfo(certificate: string): CaInfo {
  const { subjectName, publicKey } = new X509Certificate(certificate);
  const base64 = (bytes: ArrayBuffer): string => Buffer.from(bytes).toString("base64");
  return {
    certificate,
    subject: base64(subjectName.toArrayBuffer()),
    publicKey: base64(publicKey.rawData),
  };
}
