import type { IncomingMessage } from "node:http";
import { createServer, type Server } from "node:https";
import type { Socket } from "node:net";
import { issue, sign } from "../../lib/pki/index.ts";
import { type Logger, type Platform, parseAddress } from "../../lib/platform/index.ts";
import { passBugs } from "../../lib/util/assert.ts";
import { collectBytes } from "../../lib/util/byte-collector.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { type Admission, agentAuthorityOf, type ClusterRow } from "../../model/index.ts";
import { followTables } from "../../orchestrator/index.ts";
import { certificateOf, issuedBy, type RunningNode, SWARM_DOMAIN, shownIn } from "../roles/index.ts";
import type { JoinGrant } from "./join-grant.ts";
import { CERTIFICATE_DAYS, maxAdmissionBytes, REQUEST_MS } from "./limits.ts";
import { serversIn } from "./servers.ts";

export interface JoinListenerOptions {
  readonly agent: RunningNode;
  readonly nodeId: string;
  /** `ip:port` to listen at, and how others reach it. */
  readonly listen: string;
  readonly advertise: string;
  readonly platform: Platform;
  /** Whether nodes of this cluster speak TLS with certificates that it gives them. */
  readonly secured: () => boolean;
  /** Ends the wait for the cluster's authority. */
  readonly signal: AbortSignal;
}

const WRITE = { datacenter: "", token: "" } as const;
const DAY_MS = 86_400_000;
/** Newcomers show no certificate. Without this Node would read all public authorities, for 40 ms. */
const NO_AUTHORITIES = { ca: [] };

/** Takes new nodes in, if it can: a manager without this port is one all the same. */
export async function takeNewNodes(options: JoinListenerOptions, logger: Logger): Promise<AsyncDisposable | undefined> {
  try {
    const listener = await listen(options);
    logger.info("Accepting new nodes", { address: options.listen });
    return listener;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    if (!options.signal.aborted) logger.warn("No node can join through this manager", { error: error.message });
    return undefined;
  }
}

/** Shows new nodes by TLS which authority the cluster has, and lets the leader look at their secret. Rejects with `unavailable`. */
async function listen(options: JoinListenerOptions): Promise<AsyncDisposable> {
  const { agent, signal } = options;
  const cluster = await clusterOf(agent, signal);
  const server = createServer(NO_AUTHORITIES, (request, response) => {
    answer(options, request)
      .catch((error: unknown) => ({ code: error instanceof KvorumError ? error.code : "internal", message: messageOf(error) }))
      .then((body) => response.writeHead("nodeId" in body ? 200 : 403, { "Content-Type": "application/json" }).end(JSON.stringify(body)))
      .catch(() => response.destroy());
  });
  server.requestTimeout = REQUEST_MS;
  beforeHandshake(server, certifier(options, cluster, server));
  await listening(server, options.listen);
  return {
    [Symbol.asyncDispose]: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/** Each connection waits for `prepare`, and is closed when that fails. */
function beforeHandshake(server: Server, prepare: () => Promise<void>): void {
  const accept = server.listeners("connection");
  server.removeAllListeners("connection");
  server.on("connection", (socket: Socket) => {
    socket.on("error", () => socket.destroy());
    prepare().then(
      () => {
        if (socket.destroyed || !server.listening) socket.destroy();
        else for (const listener of accept) listener.call(server, socket);
      },
      (error: unknown) => {
        passBugs(error);
        socket.destroy();
      },
    );
  });
}

/** A new manager copies the store first, and with it the cluster's row. Rejects with `unavailable` when the signal is given before. */
function clusterOf({ state }: RunningNode, signal: AbortSignal): Promise<ClusterRow> {
  const there = state.swarm.view().cluster;
  if (there !== undefined) return Promise.resolve(there);
  return new Promise((resolve, reject) => {
    const end = (): void => {
      following[Symbol.dispose]();
      reject(new KvorumError("unavailable", "The agent is stopping"));
    };
    const following = followTables(state, ["clusters"], ({ cluster }) => {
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
 * Gives a function that makes sure the server has a certificate of the cluster's present authority, with half of its life ahead. A manager that nobody joins
 * through never issues one.
 */
function certifier(options: JoinListenerOptions, first: ClusterRow, server: Server): () => Promise<void> {
  const { agent, platform } = options;
  let issued: { readonly authority: string; readonly renewAt: number; readonly credentials: Promise<Credentials> } | undefined;
  let inUse: Credentials | undefined;
  return async () => {
    const cluster = agent.state.swarm.view().cluster ?? first;
    const now = platform.clock.wall();
    if (issued?.authority !== cluster.authority.certificate || now >= issued.renewAt)
      issued = { authority: cluster.authority.certificate, renewAt: now + (CERTIFICATE_DAYS / 2) * DAY_MS, credentials: credentials(options, cluster) };
    try {
      const present = await issued.credentials;
      if (present !== inUse) server.setSecureContext({ ...present, ...NO_AUTHORITIES });
      inUse = present;
    } catch (error) {
      issued = undefined;
      platform.log.logger.named("swarm").warn("Cannot issue the certificate for nodes that join", { error: messageOf(error) });
      throw error;
    }
  };
}

async function credentials({ nodeId, advertise, platform }: JoinListenerOptions, { id, authority }: ClusterRow): Promise<Credentials> {
  const { certificate, key } = await issue(authority, {
    subject: { commonName: nodeId, unit: "swarm-manager", organization: id },
    addresses: [advertise.slice(0, advertise.lastIndexOf(":")).replace(/^\[|\]$/g, ""), "swarm-manager"],
    now: platform.clock.wall(),
    lifeMs: CERTIFICATE_DAYS * DAY_MS,
  });
  return { key, cert: certificate + authority.certificate };
}

function listening(server: Server, listen: string): Promise<void> {
  const { host, port } = parseAddress(listen);
  return new Promise((resolve, reject) => {
    server.once("error", (error) => reject(new KvorumError("unavailable", `Cannot listen on ${listen}: ${messageOf(error)}`, { cause: error })));
    server.listen({ host, port }, resolve);
  });
}

async function answer(options: JoinListenerOptions, request: IncomingMessage): Promise<JoinGrant> {
  const { agent } = options;
  const given = JSON.parse(await textOf(request)) as Readonly<Record<string, unknown>>;
  const admission = admissionOf(given);
  const { nodeId, role, datacenter, access } = await agent.ownBackend.call("Swarm.Admit", { admission, options: WRITE });
  const { lan } = agent.pools ?? {};
  return {
    nodeId,
    role,
    datacenter,
    servers: serversIn(lan?.members() ?? []),
    gossipKey: lan?.primaryKey ?? "",
    access,
    signed: await signedFor(options, given["certificateRequest"], { role, agentId: admission.agentId }),
  };
}

/** An older agent asks for no certificate. */
async function signedFor(
  { agent, platform, secured }: JoinListenerOptions,
  request: unknown,
  { role, agentId }: Pick<JoinGrant, "role"> & Pick<Admission, "agentId">,
): Promise<JoinGrant["signed"]> {
  const { cluster } = agent.state.swarm.view();
  if (!secured() || typeof request !== "string" || cluster === undefined) return undefined;
  const { datacenter } = agent;
  const about = certificateOf({ agentId, role, ...issuedBy(cluster), datacenter, domain: SWARM_DOMAIN, now: platform.clock.wall() });
  return shownIn(cluster, await sign(agentAuthorityOf(cluster), request, about));
}

/** Takes over texts only, and no empty secret: that is for members, and this listener is for newcomers. */
function admissionOf(given: Readonly<Record<string, unknown>>): Admission {
  const field = (name: keyof Admission): string => String(given[name] ?? "");
  if (field("secret") === "") throw new KvorumError("permission-denied", "A valid join token is necessary to join this cluster");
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

async function textOf(request: IncomingMessage): Promise<string> {
  const body = await collectBytes(request, maxAdmissionBytes, () => new KvorumError("too-large", "The request is too large"));
  return body.toString("utf8");
}
