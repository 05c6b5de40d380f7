export { AddressBook, type AddressSource } from "./address-book.ts";
export { type Deadline, Deadlines } from "./deadlines.ts";
export type { ConnectionPurpose, Hello } from "./hello.ts";
export type { RpcCallOptions, RpcOptions, RpcTarget } from "./options.ts";
export { ConnectionLostError } from "./remote-error.ts";
export { Rpc } from "./rpc.ts";
export type { PeerGuard, RpcPeer, RpcSecurity } from "./security.ts";
export type { CertificateSigner, SignedCertificate, SigningRequest } from "./signing.ts";
