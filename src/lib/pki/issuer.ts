// The only lazily loaded entry point for code that uses the X.509 library. The polyfill must run
// before the library, and the bundler keeps that order only if the entry point imports it.
import "./reflection.ts";

export { createAgentCa, issueAgentCertificate } from "./agent-certificates.ts";
export { createCa, createCsr, crossSign, issueCertificate, parseCaInfo, signCsr } from "./x509.ts";
