import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { describe, it } from "node:test";
import type { AgentIdentity } from "../../src/daemon/roles/agent-security.ts";
import { getCertificateGracePeriodMs } from "../../src/daemon/roles/certificates/certificate-expiry.ts";
import { createCertificateSigner } from "../../src/daemon/roles/certificates/certificate-signer.ts";
import { createCa, createCsr, isCertificateExpired } from "../../src/lib/pki/index.ts";
import { JobSupervisor } from "../../src/lib/platform/index.ts";
import { KvorumError } from "../../src/lib/util/errors.ts";
import type { WorkloadStateView } from "../../src/server/state/index.ts";
import { runNodeCertificateRenewal } from "../../src/workloads/daemon/identity.ts";
import { SimProcess } from "./engine/process.ts";
import { SimRandom } from "./engine/random.ts";
import { Scheduler } from "./engine/scheduler.ts";
import { simLog } from "./platform/log.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const authority = await createCa("swarm-ca", Date.UTC(2029, 0));
const { request, key } = await createCsr();

/** Simulates a worker and the manager that signs its certificates. */
class CertificateWorld {
  readonly scheduler = new Scheduler();
  readonly worker = new SimProcess(this.scheduler, "worker", 1);
  lifetimeMs: number;
  isManagerUp = true;
  issued = 0;
  #identity: AgentIdentity | undefined;
  /**
   * The pending signing operation. Signing runs on real threads, so virtual time is paused until it
   * completes.
   */
  #signing: Promise<unknown> | undefined;

  private constructor(lifetimeMs: number) {
    this.lifetimeMs = lifetimeMs;
  }

  static async start(lifetimeMs: number): Promise<CertificateWorld> {
    const world = new CertificateWorld(lifetimeMs);
    const { scheduler, worker } = world;
    await world.#sign();
    const renew = (): Promise<void> => {
      const signed = world.#sign();
      world.#signing = Promise.allSettled([signed]);
      return signed;
    };
    const options = {
      identity: () => world.#identity,
      renew,
      clock: worker,
      jobs: new JobSupervisor(worker),
      logger: simLog(scheduler, worker).logger,
    };
    runNodeCertificateRenewal(options, new AbortController().signal).catch((error: unknown) =>
      scheduler.fail("renewal", String(error)),
    );
    return world;
  }

  get isExpired(): boolean {
    return isCertificateExpired(this.#identity?.certificate ?? "", this.worker.wall());
  }

  async run(ms: number): Promise<void> {
    const end = this.scheduler.now + ms;
    while (this.scheduler.now < end) {
      await this.scheduler.run(end - this.scheduler.now, () => this.#signing !== undefined);
      await this.#signing;
      this.#signing = undefined;
    }
  }

  async #sign(): Promise<void> {
    if (!this.isManagerUp) throw new KvorumError("unavailable", "No server is known");
    const cluster = {
      id: "c",
      authority,
      spec: { CAConfig: { NodeCertExpiry: this.lifetimeMs * 1e6 } },
    };
    const nodes = new Map([["n", { agentId: "a", spec: { Role: "worker" } }]]);
    const sign = createCertificateSigner({
      view: () => ({ cluster, nodes }) as unknown as WorkloadStateView,
      clock: this.worker,
      datacenter: "dc1",
      domain: "consul",
      allowsClientRequests: () => false,
      autoConfigServer: undefined,
      authorities: () => [],
    });
    this.#identity = {
      ...(await sign(
        { request, agentId: "a" },
        { name: "a", verifyError: this.#handshakeFault(), isFor: () => true },
      )),
      key,
    };
    this.issued++;
  }

  #handshakeFault(): string | undefined {
    if (this.#identity === undefined) return undefined;
    const shown = new X509Certificate(this.#identity.certificate);
    return this.worker.wall() <
      Date.parse(shown.validTo) + getCertificateGracePeriodMs(shown, this.worker.wall())
      ? undefined
      : "certificate has expired";
  }
}

describe("certificates in virtual time", () => {
  it("are renewed at half their lifetime, and a change to --cert-expiry applies at the next renewal [slow]", async () => {
    const world = await CertificateWorld.start(4 * HOUR_MS);
    world.lifetimeMs = HOUR_MS;
    for (const [minutes, issued] of [
      [118, 1],
      [4, 2],
      [26, 2],
      [5, 3],
    ] as const) {
      await world.run(minutes * MINUTE_MS);
      assert.equal(world.issued, issued);
    }
  });

  for (let seed = 1; seed <= 4; seed++)
    it(`never expire while outages are shorter than half their lifetime, seed=${seed} [slow]`, async () => {
      const random = new SimRandom(seed);
      const world = await CertificateWorld.start(HOUR_MS);
      while (world.scheduler.now < 12 * HOUR_MS) {
        world.isManagerUp = !world.isManagerUp;
        await world.run((2 + random.int(26)) * MINUTE_MS);
        assert.equal(world.isExpired, false, `after ${world.scheduler.now} ms`);
      }
    });

  for (const [days, comesBack] of [
    [170, true],
    [190, false],
  ] as const)
    it(`${comesBack ? "are" : "are not"} renewed for a worker that was suspended for ${days} days`, async () => {
      const world = await CertificateWorld.start(90 * 24 * HOUR_MS);
      world.worker.stall(days * 24 * HOUR_MS + MINUTE_MS);
      await world.run(days * 24 * HOUR_MS);
      assert.equal(world.isExpired, true);
      await world.run(3 * MINUTE_MS);
      assert.equal(world.isExpired, !comesBack);
    });
});
