export { getSystemErrorCode } from "../../util/errors.ts";
export { formatAddress, type HostPort, parseAddress } from "./address.ts";
export { checkCertificateTrust } from "./certificate-errors.ts";
export { connectToHost } from "./connect.ts";
export { dial, dialTls } from "./dial.ts";
export { dialUrl, getUrlEndpoint, type UrlConnection } from "./dial-url.ts";
export {
  describeDialError,
  describeHandshakeError,
  describeTlsError,
  getRootCause,
} from "./go-errors.ts";
export { systemResolver } from "./names/resolver.ts";
export { describeOwnProcess } from "./process-identity.ts";
export { appendProxyHint, buildBasicAuthorization, getProxyForUrl } from "./proxy.ts";
export { stopListening } from "./stop-listening.ts";
export { loadSystemCas } from "./system-cas.ts";
export { DialError, type DialTimeoutOptions, type TlsDialTarget } from "./target.ts";
export { createTimeoutSignal, Timer } from "./timer.ts";
export { getOutboundIdentity, type TlsIdentity } from "./tls-identity.ts";
export { withSecurityLevelZero } from "./trust.ts";
export { emitWarning } from "./warning.ts";
