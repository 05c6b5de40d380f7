import { createServer, type Server } from "node:net";

const TRIES = 50;
/**
 * An optional loopback prefix of two octets, such as `127.27`. Users of a shared machine can set
 * different prefixes to avoid address conflicts.
 */
const LOOPBACK_PREFIX = process.env["KVORUM_TEST_LOOPBACK"];
/**
 * An otherwise unused port that acts as a lock. A process reserves the range 127.a.b.0/24 by
 * listening on this port at 127.a.b.254.
 */
const CLAIM_PORT = 8299;
/**
 * The listeners that reserve address ranges for this process. They stay open until the process
 * exits, so that a restarted agent can bind its addresses again.
 */
const claims: Server[] = [];

/**
 * Reserves and returns a loopback prefix `127.a.b` on which Consul's ports are free. A cluster's
 * servers use 127.a.b.1 and up. Concurrent test files never get the same prefix.
 */
export async function freeLoopback(): Promise<string> {
  for (let tries = 0; tries < TRIES; tries++) {
    const prefix = `${LOOPBACK_PREFIX ?? `127.${20 + Math.floor(Math.random() * 200)}`}.${1 + Math.floor(Math.random() * 254)}`;
    const claim = await tryListen(`${prefix}.254`, CLAIM_PORT);
    if (claim === undefined) continue;
    if ((await isFree(`${prefix}.1`, 8300)) && (await isFree(`${prefix}.1`, 8500))) {
      claims.push(claim.unref());
      return prefix;
    }
    claim.close();
  }
  throw new Error(`Found no free loopback addresses in ${TRIES} tries`);
}

async function isFree(host: string, port: number): Promise<boolean> {
  const server = await tryListen(host, port);
  if (server === undefined) return false;
  await new Promise((resolve) => server.close(resolve));
  return true;
}

/** Listens on an address. Resolves with `undefined` if it is in use. */
function tryListen(host: string, port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(undefined));
    server.listen({ host, port, exclusive: true }, () => resolve(server));
  });
}
