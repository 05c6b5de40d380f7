export type { CertificateUsage } from "./agent-certificates.ts";
export {
  createAgentCa,
  createCa,
  createCsr,
  createPrivateKey,
  createSelfSigned,
  crossSign,
  getRenewalId,
  issueAgentCertificate,
  issueCertificate,
  parseCaInfo,
  signCsr,
} from "./ca.ts";
export {
  formatJoinToken,
  getCertificateDigest,
  type JoinToken,
  parseJoinToken,
} from "./join-token.ts";
export { CERTIFICATE_BACKDATE_MS } from "./limits.ts";
export {
  getCertificateIssueTime,
  getCertificateLifetimeMs,
  getValidityPeriod,
  isCertificateExpired,
  isRenewalDue,
} from "./renewal.ts";
export type {
  CertificateAuthority,
  CertificateIssueRequest,
  CertificateKeyPair,
} from "./types.ts";
