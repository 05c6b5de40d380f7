import type { IncomingMessage } from "node:http";
import { createServer, type Server } from "node:https";
import type { Socket } from "node:net";
import { JOIN_REQUEST_TIMEOUT_MS } from "../../../daemon/lifecycle/limits.ts";
import {
  buildCertificateIssueRequest,
  getCertificateIssuanceSettings,
  type RunningServer,
  SWARM_DOMAIN,
  toSignedCertificate,
} from "../../../daemon/roles/index.ts";
import { issueCertificate, signCsr } from "../../../lib/pki/index.ts";
import {
  detachConnectionHandler,
  type Logger,
  type Platform,
  parseAddress,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { collectBytes } from "../../../lib/util/byte-collector.ts";
import { getErrorMessage, KvorumError, wrapError } from "../../../lib/util/errors.ts";
import { isWithinWindow } from "../../../lib/util/wall-time.ts";
import { LOCAL_WRITE } from "../../../model/index.ts";
import {
  type ClusterRow,
  getAgentCa,
  type NodeAdmissionRequest,
} from "../../../model/workload/index.ts";
import { watchWorkloadTables } from "../../orchestrator/index.ts";
import { getLiveServerAddresses } from "../servers.ts";
import type { SwarmJoinResponse } from "./join-response.ts";

/** Lifetime of the join listener's certificate, which is renewed halfway through. Matches Swarm. */
const JOIN_CERTIFICATE_LIFETIME_DAYS = 90;
/** Maximum size of a join request, which is typically a few hundred bytes. */
const MAX_JOIN_REQUEST_BYTES = 16_384;
/** Delay before another attempt to open a port that is in use. */
const LISTEN_RETRY_MS = 5_000;

export interface JoinListenerOptions {
  readonly agent: RunningServer;
  readonly nodeId: string;
  /** The listen and advertise addresses, as `ip:port`. */
  readonly listen: string;
  readonly advertise: string;
  readonly platform: Platform;
  /** Whether to keep trying a port that is in use. */
  readonly retries: boolean;
  /** Returns whether nodes use TLS with cluster-issued certificates. */
  readonly secured: () => boolean;
  /** Cancels the wait for the cluster's CA. */
  readonly signal: AbortSignal;
}

const DAY_MS = 86_400_000;
/**
 * The listener needs no trusted CAs, because joining nodes present no certificate. Passing an empty
 * list saves the 40 ms that Node would spend loading the public CAs.
 */
const NO_CAS = { ca: [] };

/**
 * Starts the join listener. If that fails for good, logs a warning and returns `undefined`, because
 * a manager can run without the listener.
 */
export async function startJoinListener(
  options: JoinListenerOptions,
  logger: Logger,
): Promise<AsyncDisposable | undefined> {
  const { platform, signal, retries } = options;
  using job = platform.jobs.add({ name: "join listener" });
  for (let attempt = 0; !signal.aborted; attempt++) {
    try {
      const listener = await job.run(() => listen(options));
      logger.info("Accepting new nodes", { address: options.listen });
      return listener;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (attempt === 0 && !signal.aborted)
        logger.warn("No node can join through this manager", { error: error.message });
      if (!retries) break;
      await sleepUnlessAborted(platform.clock, LISTEN_RETRY_MS, signal);
    }
  }
  return undefined;
}

/**
 * Listens for join requests over TLS and presents the cluster's CA certificate to clients. The
 * leader validates the secret in each request. Rejects with code `unavailable`.
 */
async function listen(options: JoinListenerOptions): Promise<AsyncDisposable> {
  const { agent, signal } = options;
  const cluster = await waitForCluster(agent, signal);
  const server = createServer(NO_CAS, (request, response) => {
    handleJoinRequest(options, request)
      .catch((error: unknown) => ({
        code: error instanceof KvorumError ? error.code : "internal",
        message: getErrorMessage(error),
      }))
      .then((body) =>
        response
          .writeHead("nodeId" in body ? 200 : 403, { "Content-Type": "application/json" })
          .end(JSON.stringify(body)),
      )
      .catch(() => response.destroy());
  });
  server.requestTimeout = JOIN_REQUEST_TIMEOUT_MS;
  beforeHandshake(server, createCertificateRefresher(options, cluster, server));
  await bindServer(server, options.listen);
  return {
    [Symbol.asyncDispose]: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/**
 * Delays each connection's handshake until `prepare` resolves, and closes the connection if it
 * rejects.
 */
function beforeHandshake(server: Server, prepare: () => Promise<void>): void {
  const accept = detachConnectionHandler(server, "connection");
  server.on("connection", (socket: Socket) => {
    socket.on("error", () => socket.destroy());
    prepare().then(
      () => {
        if (socket.destroyed || !server.listening) socket.destroy();
        else accept(socket);
      },
      (error: unknown) => {
        crashOnBug(error);
        socket.destroy();
      },
    );
  });
}

/**
 * Waits until the cluster record is in the local state store. A new manager must first receive the
 * record through replication. Rejects with code `unavailable` if the signal aborts.
 */
function waitForCluster({ state }: RunningServer, signal: AbortSignal): Promise<ClusterRow> {
  const existing = state.workloads.view().cluster;
  if (existing !== undefined) return Promise.resolve(existing);
  return new Promise((resolve, reject) => {
    const end = (): void => {
      following[Symbol.dispose]();
      reject(new KvorumError("unavailable", "The agent is stopping"));
    };
    const following = watchWorkloadTables(state, ["clusters"], ({ cluster }) => {
      if (cluster === undefined) return;
      following[Symbol.dispose]();
      signal.removeEventListener("abort", end);
      resolve(cluster);
    });
    signal.addEventListener("abort", end, { once: true });
  });
}

interface Credentials {
  readonly key: string;
  readonly cert: string;
}

/**
 * Returns a function that ensures the listener has a certificate from the current CA with at least
 * half its lifetime left. Certificates are issued lazily, on the first connection.
 */
function createCertificateRefresher(
  options: JoinListenerOptions,
  first: ClusterRow,
  server: Server,
): () => Promise<void> {
  const { agent, platform } = options;
  let issued:
    | {
        readonly authority: string;
        readonly issuedAt: number;
        readonly credentials: Promise<Credentials>;
      }
    | undefined;
  let inUse: Credentials | undefined;
  return async () => {
    const cluster = agent.state.workloads.view().cluster ?? first;
    const now = platform.clock.wall();
    const maxAgeMs = (JOIN_CERTIFICATE_LIFETIME_DAYS / 2) * DAY_MS;
    if (
      issued?.authority !== cluster.authority.certificate ||
      !isWithinWindow(issued.issuedAt, maxAgeMs, now)
    )
      issued = {
        authority: cluster.authority.certificate,
        issuedAt: now,
        credentials: issueListenerCredentials(options, cluster),
      };
    try {
      const present = await issued.credentials;
      if (present !== inUse) server.setSecureContext({ ...present, ...NO_CAS });
      inUse = present;
    } catch (error) {
      issued = undefined;
      platform.log.logger
        .named("swarm")
        .warn("Failed to issue the join listener's certificate", { error: getErrorMessage(error) });
      throw error;
    }
  };
}

async function issueListenerCredentials(
  { nodeId, advertise, platform }: JoinListenerOptions,
  { id, authority }: ClusterRow,
): Promise<Credentials> {
  const { certificate, key } = await issueCertificate(authority, {
    subject: { commonName: nodeId, unit: "swarm-manager", organization: id },
    addresses: [
      advertise.slice(0, advertise.lastIndexOf(":")).replace(/^\[|\]$/g, ""),
      "swarm-manager",
    ],
    now: platform.clock.wall(),
    lifetimeMs: JOIN_CERTIFICATE_LIFETIME_DAYS * DAY_MS,
  });
  return { key, cert: certificate + authority.certificate };
}

function bindServer(server: Server, listen: string): Promise<void> {
  const { host, port } = parseAddress(listen);
  return new Promise((resolve, reject) => {
    server.once("error", (error) =>
      reject(wrapError("unavailable", `Cannot listen on ${listen}`, error)),
    );
    server.listen({ host, port }, resolve);
  });
}

async function handleJoinRequest(
  options: JoinListenerOptions,
  request: IncomingMessage,
): Promise<SwarmJoinResponse> {
  const { agent } = options;
  const body = JSON.parse(await readBody(request)) as Readonly<Record<string, unknown>>;
  const admission = parseAdmission(body);
  const { certificateRequest } = body;
  if (typeof certificateRequest !== "string")
    throw new KvorumError(
      "bad-request",
      "The join request has no certificate request; upgrade the joining agent",
    );
  const { nodeId, role, datacenter, access } = await agent.ownBackend.call("Swarm.Admit", {
    admission,
    options: LOCAL_WRITE,
  });
  const { lan } = agent.pools ?? {};
  return {
    nodeId,
    role,
    datacenter,
    servers: getLiveServerAddresses(lan?.members() ?? []),
    gossipKey: lan?.primaryKey ?? "",
    access,
    signed: await signJoinCertificate(options, certificateRequest, {
      role,
      agentId: admission.agentId,
    }),
  };
}

/** Signs the joining node's certificate request. */
async function signJoinCertificate(
  { agent, platform, secured }: JoinListenerOptions,
  request: string,
  { role, agentId }: Pick<SwarmJoinResponse, "role"> & Pick<NodeAdmissionRequest, "agentId">,
): Promise<SwarmJoinResponse["signed"]> {
  const { cluster } = agent.state.workloads.view();
  if (!secured() || cluster === undefined) return undefined;
  const { datacenter } = agent;
  const fields = buildCertificateIssueRequest({
    agentId,
    role,
    ...getCertificateIssuanceSettings(cluster, agentId, platform.clock.wall()),
    datacenter,
    domain: SWARM_DOMAIN,
  });
  return toSignedCertificate(cluster, await signCsr(getAgentCa(cluster), request, fields));
}

/**
 * Parses a join request and coerces its fields to strings. Rejects a request without a join secret,
 * because only existing members may omit the secret.
 */
function parseAdmission(body: Readonly<Record<string, unknown>>): NodeAdmissionRequest {
  const field = (name: keyof NodeAdmissionRequest): string => String(body[name] ?? "");
  if (field("secret") === "")
    throw new KvorumError(
      "permission-denied",
      "A valid join token is necessary to join this cluster",
    );
  const availability = field("availability");
  return {
    secret: field("secret"),
    agentName: field("agentName"),
    agentId: field("agentId"),
    address: field("address"),
    managerAddress: field("managerAddress"),
    availability: availability === "pause" || availability === "drain" ? availability : "active",
  };
}

async function readBody(request: IncomingMessage): Promise<string> {
  const body = await collectBytes(
    request,
    MAX_JOIN_REQUEST_BYTES,
    () => new KvorumError("too-large", "The request is too large"),
  );
  return body.toString("utf8");
}
