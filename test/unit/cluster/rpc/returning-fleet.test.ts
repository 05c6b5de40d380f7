import assert from "node:assert/strict";
import { connect } from "node:net";
import { describe, it } from "node:test";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/deadlines.ts";
import { HandshakePacer } from "../../../../src/cluster/rpc/handshake-pacer.ts";
import { type RpcAdmission, RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import * as limits from "../../../../src/cluster/rpc/limits.ts";
import { PSK_SERVER_NAME } from "../../../../src/cluster/rpc/security.ts";
import {
  type Connection,
  type ConnectionHandlers,
  createRealPlatform,
  type Platform,
  PskContext,
  parseAddress,
} from "../../../../src/lib/platform/index.ts";
import { RealNetwork } from "../../../../src/lib/platform/net/network.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { until } from "../../../support/until.ts";
import { testNodeId } from "./helpers.ts";

/** A clock whose event-loop ticks the test runs too. */
class SteppedClock extends ManualClock {
  readonly due: (() => void)[] = [];

  override soon(run: () => void): void {
    this.due.push(run);
  }

  tick(count = 1): void {
    for (let done = 0; done < count; done++) for (const run of this.due.splice(0)) run();
  }
}

function enqueueHandshakes(count: number) {
  const clock = new SteppedClock();
  const pacer = new HandshakePacer(clock, new DeadlineScheduler(clock));
  const started: number[] = [];
  const turns = Array.from({ length: count }, (_, at) => pacer.enqueue(() => started.push(at)));
  return { clock, pacer, started, end: (at: number) => turns.at(at)?.[Symbol.dispose]() };
}

describe("HandshakePacer", () => {
  const MAX = limits.MAX_CONCURRENT_HANDSHAKES;

  it("starts one handshake in each tick, the newest first", () => {
    const { clock, started } = enqueueHandshakes(3);
    assert.deepEqual(started, []);
    clock.tick(2);
    assert.deepEqual(started, [2, 1]);
  });

  it("never starts a handshake whose peer has given up", () => {
    const { clock, started, end } = enqueueHandshakes(3);
    end(1);
    clock.tick(5);
    assert.deepEqual(started, [2, 0]);
  });

  it("starts a handshake beyond the limit when a running one ends", () => {
    const { clock, started, end } = enqueueHandshakes(3 * MAX);
    clock.tick(3 * MAX);
    assert.equal(started.length, MAX);
    end(-1);
    clock.tick(MAX);
    assert.equal(started.length, MAX + 1);
  });

  it("frees the slots of silent peers, and does not free them again when they close", () => {
    const { clock, started, end } = enqueueHandshakes(3 * MAX);
    clock.tick(MAX);
    clock.advanceTo(limits.HANDSHAKE_SLOT_MS);
    end(-1);
    clock.tick(3 * MAX);
    assert.equal(started.length, 2 * MAX);
  });

  it("pauses for a limited time while connections arrive in every tick", () => {
    const { clock, pacer, started } = enqueueHandshakes(MAX);
    for (let now = 0; now < 3 * limits.MAX_HANDSHAKE_PAUSE_MS; now++) {
      clock.advanceTo(now);
      pacer.recordAccept();
      clock.tick();
    }
    assert.equal(started.length, 2);
  });
});

const KEY = new PskContext([{ id: "key", secret: Buffer.alloc(32, 1) }]);
const KEY_ADMISSION: RpcAdmission = {
  getAcceptedKeys: () => KEY,
  selectKey: () => KEY,
  proveKey: () => undefined,
  verifyKeyProof: () => undefined,
  findOwnerRefusal: () => undefined,
  findRefusal: () => undefined,
};

async function startAgent(
  scope: Scope,
  number: number,
  bind: string,
  overrides: Partial<Platform> = {},
): Promise<RpcTransport> {
  const real = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
  const identity = { id: testNodeId(number), name: `n${number}`, datacenter: "dc1" };
  const options = { ...identity, bind, advertise: bind, admission: KEY_ADMISSION };
  return scope.use(await RpcTransport.start({ ...options, platform: { ...real, ...overrides } }));
}

/** Delivers the first byte of each read separately, and counts the dials. */
class SplittingNetwork extends RealNetwork {
  dials = 0;

  override connect(...args: Parameters<RealNetwork["connect"]>): Promise<Connection> {
    this.dials += 1;
    return super.connect(...args);
  }

  override listen(address: string, accept: (connection: Connection) => ConnectionHandlers) {
    return super.listen(address, (connection) => {
      const { onData, onClose } = accept(connection);
      const split = (bytes: Buffer): void => {
        onData(bytes.subarray(0, 1));
        onData(bytes.subarray(1));
      };
      return { onData: split, onClose };
    });
  }
}

describe("a server with waiting handshakes", () => {
  it("serves the address of a server at once, and a client in its turn", async () => {
    await using scope = new Scope();
    const clock = new SteppedClock();
    const server = await startAgent(scope, 1, "127.0.0.1:0", { clock });
    const client = await startAgent(scope, 2, "");
    const peer = await startAgent(scope, 3, "127.0.0.1:0");
    let isGreeted = false;
    const greeting = client.greet(server.address).finally(() => (isGreeted = true));
    await until("the client's handshake waits", () => clock.due.length > 0);

    server.located(peer.self.id, peer.address);
    assert.equal((await peer.greet(server.address)).id, server.self.id);
    assert.equal(isGreeted, false);

    clock.tick(2);
    assert.equal((await greeting).id, server.self.id);
  });

  it("completes a handshake whose first message has arrived in parts", async () => {
    await using scope = new Scope();
    const server = await startAgent(scope, 1, "127.0.0.1:0", { network: new SplittingNetwork() });
    const client = await startAgent(scope, 2, "");
    assert.equal((await client.greet(server.address)).id, server.self.id);
  });

  it("closes a connection whose peer gives up during the handshake", async () => {
    await using scope = new Scope();
    const clock = new SteppedClock();
    const server = await startAgent(scope, 1, "127.0.0.1:0", { clock });
    server.located(testNodeId(2), "127.0.0.1:8300");
    const socket = connect(parseAddress(server.address)).on("error", () => undefined);
    // This is the start of a TLS record. The server's clock never reaches its timeout.
    const recordHeader = Buffer.of(0x16, 3, 1, 1, 0);
    socket.resume().end(Buffer.concat([recordHeader, Buffer.from(PSK_SERVER_NAME)]));
    await until("the server closes the connection", () => socket.closed);
  });

  it("closes a connection that keeps sending while it waits", async () => {
    await using scope = new Scope();
    const server = await startAgent(scope, 1, "127.0.0.1:0", { clock: new SteppedClock() });
    const socket = connect(parseAddress(server.address)).on("error", () => undefined);
    socket.resume().write(Buffer.alloc(4 * limits.MAX_WAITING_HANDSHAKE_BYTES, 0x16));
    await until("the server closes the connection", () => socket.closed);
  });
});

describe("a server with its maximum of connections", () => {
  it("refuses another client, but accepts a server [slow]", async () => {
    await using scope = new Scope();
    let accept: (connection: Connection) => unknown = () => undefined;
    const network = new RealNetwork();
    network.listen = async (address, onConnection) => {
      accept = onConnection;
      return { address, [Symbol.asyncDispose]: async () => undefined };
    };
    const server = await startAgent(scope, 1, "10.0.0.1:8300", { network });
    server.located(testNodeId(2), "10.0.0.2:8300");
    const isRefused = (remote: string): boolean => {
      let isDestroyed = false;
      const destroy = (): void => {
        isDestroyed = true;
      };
      accept({ remote, destroy } as Connection);
      return isDestroyed;
    };
    for (let port = 1; port <= limits.MAX_RPC_CONNECTIONS; port++)
      assert.equal(isRefused(`10.0.0.20:${port}`), false);
    assert.equal(isRefused("10.0.0.21:1"), true);
    assert.equal(isRefused("10.0.0.2:1"), false);
  });
});

describe("a client whose dial has failed", () => {
  async function failToDial(scope: Scope, members: number) {
    const clock = new ManualClock();
    const network = new SplittingNetwork();
    const random = { int: (below: number) => below - 1 } as Platform["random"];
    const client = await startAgent(scope, 2, "", { clock, network, random });
    client.spreadRedials(() => members);
    const server = await startAgent(scope, 1, "127.0.0.1:0");
    // A dial of the wrong datacenter fails without a closed port, which another test could take.
    const dial = () =>
      client.call({ address: server.address, datacenter: "dc2" }, "Status.Server", {});
    const fail = () => assert.rejects(dial(), { code: "unavailable", message: /not "dc2"/ });
    await fail();
    return { clock, network, client, fail };
  }

  it("repeats the error without a dial, for a time that grows with its pool", async () => {
    await using scope = new Scope();
    const { clock, network, fail } = await failToDial(scope, 1_000);
    const spreadMs = 1_000 * limits.REDIAL_SPREAD_PER_MEMBER_MS;
    clock.advanceTo(spreadMs - 2);
    await fail();
    assert.equal(network.dials, 1);
    clock.advanceTo(spreadMs);
    await fail();
    assert.equal(network.dials, 2);
  });

  it("dials another server at once", async () => {
    await using scope = new Scope();
    const { client } = await failToDial(scope, 1_000);
    const other = await startAgent(scope, 3, "127.0.0.1:0");
    assert.equal((await client.greet(other.address)).id, other.self.id);
  });

  it("dials again at once in a small pool", async () => {
    await using scope = new Scope();
    const { network, fail } = await failToDial(scope, 30);
    await fail();
    assert.equal(network.dials, 2);
  });
});
