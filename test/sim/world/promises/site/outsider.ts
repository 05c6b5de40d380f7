// Presents credentials to the simulated agents, as a machine outside the cluster would.

import { encodeDatagram } from "../../../../../src/cluster/gossip/wire/envelope.ts";
import { encodeMessage } from "../../../../../src/cluster/gossip/wire/memberlist.ts";
import { RpcTransport } from "../../../../../src/cluster/rpc/index.ts";
import {
  type CertificateKeyPair,
  createCsr,
  type JoinToken,
} from "../../../../../src/lib/pki/index.ts";
import { TlsContext } from "../../../../../src/lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../../../../src/lib/util/errors.ts";
import { asNodeId } from "../../../../../src/lib/util/ids.ts";
import { generateUuid } from "../../../../../src/server/index.ts";
import { requestJoin } from "../../../../../src/workloads/daemon/joining/join.ts";
import { SimProcess } from "../../../engine/process.ts";
import { NO_METRICS, simLog } from "../../../platform/log.ts";
import type { WorldAgent } from "../../interfaces.ts";
import { readTlsFile, type Site } from "./site.ts";

const OUTSIDE_HOST = "10.0.2.1";
const GOSSIP_PORT = 8301;
const RPC_PORT = 8300;
/** Many round trips of the simulated network. */
const REPLY_WITHIN_MS = 100;
const NONCE_BYTES = 12;
/** ACLs only filter this read, so an error shows that the server refuses the peer itself. */
const READ_OPTIONS = {
  datacenter: "dc1",
  token: "",
  consistency: "default",
  maxStaleMs: undefined,
  minIndex: 0,
  maxWaitMs: 0,
  filter: "",
} as const;

/** Returns whether an agent answers a ping that is encrypted with the key. */
export async function acceptsGossipKey(
  site: Site,
  agent: WorldAgent,
  key: string,
): Promise<boolean> {
  const { scheduler, internet } = site.world;
  const network = internet.network(new SimProcess(scheduler, "outsider", 0), OUTSIDE_HOST);
  let isAnswered = false;
  await using socket = await network.bindDatagrams(`${OUTSIDE_HOST}:0`, {
    onMessage: () => (isAnswered = true),
    onSendFailed: () => undefined,
  });
  const source = { sourceAddr: undefined, sourcePort: 0, sourceNode: "" };
  const ping = encodeMessage({ kind: "ping", seqNo: 1, node: "", ...source });
  const sealing = { key: Buffer.from(key, "base64"), nonce: () => site.random.bytes(NONCE_BYTES) };
  const datagram = encodeDatagram([ping], { compress: false, crc: false, sealing });
  socket.send(datagram, { host: agent.host, port: GOSSIP_PORT });
  await scheduler.sleep(REPLY_WITHIN_MS);
  return isAnswered;
}

/** Returns whether a server answers a client agent that has the certificate. */
export async function acceptsCertificate(
  site: Site,
  server: WorldAgent,
  { certificate, key }: CertificateKeyPair,
): Promise<boolean> {
  const trustedCas = server.running?.identity?.authorities ?? [readTlsFile(server, "ca")];
  const context = new TlsContext({
    authorities: trustedCas.map((pem) => Buffer.from(pem)),
    own: { cert: Buffer.from(certificate), key: Buffer.from(key) },
    minVersion: "TLSv1.2",
    ciphers: "",
    preferOurCiphers: false,
  });
  const refusal = await callAsStranger(site, server, {
    context,
    verifyIncoming: false,
    verifyOutgoing: true,
    verifyServerHostname: false,
    domain: "consul",
    givesCertificates: false,
  });
  return refusal === undefined;
}

/** Calls a server as a client agent. Returns the error, or `undefined` if the server answers. */
export async function callAsStranger(
  { world, random }: Site,
  server: WorldAgent,
  security?: Parameters<typeof RpcTransport.start>[0]["security"],
): Promise<KvorumError | undefined> {
  const { scheduler, internet } = world;
  const clock = new SimProcess(scheduler, "outsider", 0);
  const network = internet.network(clock, OUTSIDE_HOST);
  await using rpc = await RpcTransport.start({
    platform: { clock, random, network, log: simLog(scheduler, clock), metrics: NO_METRICS },
    id: asNodeId(generateUuid(random)),
    name: "outsider",
    datacenter: "dc1",
    bind: "",
    advertise: "",
    ...(security && { security }),
  });
  try {
    const address = `${server.host}:${RPC_PORT}`;
    await rpc.call({ address }, "Catalog.Nodes", { nodeMeta: {}, near: "", options: READ_OPTIONS });
    return undefined;
  } catch (error) {
    if (error instanceof KvorumError) return error;
    throw error;
  }
}

/** A node that a manager has admitted. No agent runs for it. */
interface Admission extends CertificateKeyPair {
  readonly nodeId: string;
}

/** Each request needs one, and it is expensive to make. */
const signingRequests = new WeakMap<Site, ReturnType<typeof createCsr>>();

/** Asks a manager to admit a new machine. Returns the message of a refusal as a string. */
export async function tryJoin(
  site: Site,
  address: string,
  token: JoinToken,
): Promise<Admission | string> {
  const signing = signingRequests.get(site) ?? createCsr();
  signingRequests.set(site, signing);
  const { request: certificateRequest, key } = await signing;
  const request = {
    agentName: `outsider-${site.random.int(1e9)}`,
    agentId: generateUuid(site.random),
    address: OUTSIDE_HOST,
    managerAddress: `${OUTSIDE_HOST}:2377`,
    availability: "active",
    certificateRequest,
  } as const;
  return requestJoin(address, token, request).then(
    ({ nodeId, signed }) => ({ nodeId, certificate: signed?.certificate ?? "", key }),
    getErrorMessage,
  );
}
