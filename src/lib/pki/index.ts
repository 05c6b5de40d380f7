export type {
  AgentCaRequest,
  AgentCertificateRequest,
  CertificateUsage,
} from "./agent-certificates.ts";
export {
  createAgentCa,
  createCa,
  createCsr,
  crossSign,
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
export { BACKDATED_MS } from "./limits.ts";
export { isCertificateExpired, isRenewalDue, lifetimeMs } from "./renewal.ts";
export type {
  CaInfo,
  CertificateAuthority,
  CertificateKeyPair,
  CertificateRequest,
  IssueRequest,
} from "./types.ts";
