import type { AgentAuthorityRequest, AgentCertificateRequest } from "./agent-certificates.ts";
import type { Authority, AuthorityFacts, CertificateRequest, Issued, IssueRequest } from "./types.ts";

/** Makes an authority that signs itself, with `name` as its common name; `now` in milliseconds since 1970. */
export async function createAuthority(name: string, now: number): Promise<Authority> {
  return (await library()).createAuthority(name, now);
}

/** Certifies another authority: whoever believes the first one alone then believes what the other one signs, if this certificate is shown along with it. */
export async function crossSign(authority: Authority, other: Authority, now: number): Promise<string> {
  return (await library()).crossSign(authority, other, now);
}

/** Issues a certificate for both ends of TLS. */
export async function issue(authority: Authority, request: IssueRequest): Promise<Issued> {
  return (await library()).issue(authority, request);
}

/** Makes a key, and the request for a certificate of it. */
export async function createRequest(): Promise<CertificateRequest> {
  return (await library()).createRequest();
}

/** Signs a request of somebody else, who keeps the key: what the certificate says is for the authority alone. Rejects with `bad-request`. */
export async function sign(authority: Authority, request: string, about: IssueRequest): Promise<string> {
  return (await library()).sign(authority, request, about);
}

/** Creates a CA with Consul's certificate profile, for `tls ca create`. */
export async function createAgentAuthority(request: AgentAuthorityRequest): Promise<Authority> {
  return (await library()).createAgentAuthority(request);
}

/** Issues a certificate for `tls cert create`. Rejects with `config` if the CA key is unusable. */
export async function issueAgentCertificate(authority: Authority, request: AgentCertificateRequest): Promise<Issued> {
  return (await library()).issueAgentCertificate(authority, request);
}

let last: AuthorityFacts | undefined;

/** Reads the certificate (PEM) of an authority. */
export async function describeAuthority(certificate: string): Promise<AuthorityFacts> {
  // a cluster has one, and is asked for it often
  if (last?.certificate !== certificate) last = (await library()).describe(certificate);
  return last;
}

/** Read when the first certificate is made: most agents start without making one, and should not wait for it. */
function library(): Promise<typeof import("./issuer.ts")> {
  return import("./issuer.ts");
}
