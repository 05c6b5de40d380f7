// This module is the lazily loaded entry point for all code that uses the X.509 library. It imports
// the reflect-metadata polyfill first, so that the bundler places the polyfill before the library.
import "./reflection.ts";

export { createAgentCa, issueAgentCertificate } from "./agent-certificates.ts";
export { createSelfSigned } from "./self-signed.ts";
export {
  createCa,
  createCsr,
  createPrivateKey,
  crossSign,
  getRenewalId,
  issueCertificate,
  parseCaInfo,
  signCsr,
} from "./x509.ts";
