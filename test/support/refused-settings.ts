import type { START_CHECKS } from "../../src/daemon/roles/start-checks.ts";

interface RefusedSettings {
  /** What is added to the settings of a client that is open to other machines. */
  readonly settings: Readonly<Record<string, unknown>>;
  readonly error: RegExp;
}

const MISSING_FILES = { cert_file: "/missing.pem", key_file: "/missing.key" };
const MISSING_FILE_ERROR = /cert_file: open \/missing.pem: no such file/;

/** A configuration that each check of a start refuses. The type demands one for a new check. */
export const REFUSED_SETTINGS: Readonly<Record<keyof typeof START_CHECKS, RefusedSettings>> = {
  watches: {
    settings: { watches: [{ type: "key", key: "a" }] },
    error: /Must define a watch handler/,
  },
  definitions: {
    settings: { checks: [{ name: "disk", args: ["true"], interval: "10s" }] },
    error: /Scripts are disabled on this agent/,
  },
  gossipPort: {
    settings: { ports: { serf_lan: -1 } },
    error: /ports.serf_lan cannot be off/,
  },
  rpcCertificates: {
    settings: { verify_outgoing: true },
    error: /VerifyOutgoing set, and no CA certificate/,
  },
  httpsCertificate: {
    settings: { ports: { https: 8501 }, tls: { https: MISSING_FILES } },
    error: MISSING_FILE_ERROR,
  },
  admission: {
    settings: { acl: { enabled: true, default_policy: "deny" }, retry_join: ["127.0.0.1:1"] },
    error: /ACLs deny by default, but any machine could join.*gossip key/,
  },
};
