export { type AgentAuthorityRequest, type AgentCertificateRequest, createAgentAuthority, issueAgentCertificate, type Usage } from "./agent-certificates.ts";
export { createAuthority, createRequest, crossSign, describeAuthority, issue, sign } from "./authority.ts";
export { digestOf, formatJoinToken, type JoinToken, parseJoinToken } from "./join-token.ts";
export { BACKDATED_MS } from "./limits.ts";
export { isDue, isOver, lifetimeMs } from "./renewal.ts";
export type { Authority, AuthorityFacts, CertificateRequest, Issued, IssueRequest } from "./types.ts";
