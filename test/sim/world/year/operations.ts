import * as keys from "./key-operations.ts";
import * as machines from "./machine-operations.ts";
import * as tokens from "./token-operations.ts";
import type { Operation } from "./year.ts";

const FROM_INIT = { requires: ["swarm"] };
const FROM_FILES = { excludes: ["swarm"] };

/** The operations that a year draws from. Their names work in `--with` and `--without`. */
export const OPERATIONS: readonly Operation[] = [
  { name: "agent-restarts", share: 0.9, perform: machines.restart },
  { name: "reloads", share: 0.5, perform: machines.reload },
  { name: "deployments", share: 0.7, perform: machines.redeploy },
  { name: "new-addresses", share: 0.5, perform: machines.changeAddress },
  { name: "new-names", share: 0.4, perform: machines.changeName },
  { name: "worker-replacements", share: 0.3, perform: machines.replaceWorker, ...FROM_INIT },
  { name: "absences", share: 0.7, perform: machines.switchOff },
  { name: "lost-routes", share: 0.3, perform: machines.loseMachineAndRoute },
  { name: "application-token-rotations", share: 0.6, perform: tokens.rotateApplicationToken },
  { name: "application-token-expiries", share: 0.3, perform: tokens.expireApplicationToken },
  { name: "agent-token-rotations", share: 0.6, perform: tokens.rotateAgentToken, ...FROM_FILES },
  { name: "agent-token-expiries", share: 0.2, perform: tokens.expireAgentToken, ...FROM_FILES },
  { name: "dns-token-rotations", share: 0.6, perform: tokens.rotateDnsToken },
  { name: "dns-token-expiries", share: 0.2, perform: tokens.expireDnsToken },
  { name: "management-token-rotations", share: 0.4, perform: tokens.rotateManagementToken },
  { name: "snapshot-restores", share: 0.5, perform: tokens.restoreSnapshot },
  { name: "gossip-key-rotations", share: 0.6, perform: keys.rotateGossipKey },
  { name: "ca-rotations", share: 0.5, perform: keys.rotateCa },
  { name: "join-token-rotations", share: 0.6, perform: keys.rotateJoinToken, ...FROM_INIT },
  { name: "certificate-renewals", share: 0.5, perform: keys.renewCertificates },
];
