// All code that uses the X.509 library is loaded lazily through this module. The polyfill must run
// before the library, and the bundler preserves that order only if this module imports the
// polyfill.
import "./reflection.ts";

export { createAgentCa, issueAgentCertificate } from "./agent-certificates.ts";
export { createCa, createCsr, crossSign, issueCertificate, parseCaInfo, signCsr } from "./x509.ts";
