export type { AgentAuthorityRequest, AgentCertificateRequest, Usage } from "./agent-certificates.ts";
export { createAgentAuthority, createAuthority, createRequest, crossSign, describeAuthority, issue, issueAgentCertificate, sign } from "./authority.ts";
export { digestOf, formatJoinToken, type JoinToken, parseJoinToken } from "./join-token.ts";
export { BACKDATED_MS } from "./limits.ts";
export { isDue, isOver, lifetimeMs } from "./renewal.ts";
export type { Authority, AuthorityFacts, CertificateRequest, Issued, IssueRequest } from "./types.ts";
