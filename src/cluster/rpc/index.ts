export { type Deadline, DeadlineScheduler } from "./deadlines.ts";
export type { DialTarget } from "./hello.ts";
export { PageTurns } from "./page-turns.ts";
export { ConnectionLostError } from "./remote-error.ts";
export { RpcTransport } from "./rpc.ts";
export type {
  AdmissionRequest,
  PeerAuthorizer,
  RpcAdmission,
  RpcPeer,
  RpcTlsConfig,
} from "./security.ts";
export { getServerCertificateName } from "./security.ts";
export type { CertificateSigner, SignedCertificate, SigningRequest } from "./signing.ts";
