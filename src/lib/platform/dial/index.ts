export { formatAddress, type HostPort, parseAddress } from "./address.ts";
export { checkCertificateTrust } from "./certificate-errors.ts";
export { type ConnectOptions, connectTo } from "./connect.ts";
export { dial, dialSecure } from "./dial.ts";
export { dialUrl, getUrlEndpoint, type UrlConnection } from "./dial-url.ts";
export {
  describeDialError,
  describeHandshakeError,
  describeTlsError,
  getRootCause,
  getSystemErrorCode,
} from "./go-errors.ts";
export { systemResolver } from "./names/resolver.ts";
export { getProxyForUrl, proxyCredentials } from "./proxy.ts";
export { DialError, type DialLimits, type TlsDialTarget } from "./target.ts";
export { createTimeoutSignal, Timer } from "./timer.ts";
export type { TlsIdentity } from "./tls-identity.ts";
export { withSecurityLevelZero } from "./trust.ts";
