import type { CertificateKeyPair } from "../../../../src/lib/pki/index.ts";
import type { SimRandom } from "../../engine/random.ts";
import { defineExemption } from "../cases.ts";
import type { AgentRun, Feature, SavedSnapshot, World, WorldAgent } from "../interfaces.ts";
import { Applications } from "./applications.ts";
import { DiscoveryRule } from "./discovery-rule.ts";
import { Revocations } from "./revocations.ts";
import { Site } from "./site.ts";
import { inspectSwarm } from "./swarm.ts";
import { Tokens } from "./tokens.ts";

const countStranded = defineExemption("an instance that returns without a valid token");

/** A routine task. `share` is the fraction of the eligible years in which it occurs. */
export interface Operation extends Pick<Feature, "name" | "share" | "requires" | "excludes"> {
  /** Does the task as the manual says. Resolves with false if it is not possible now. */
  perform(year: Year): Promise<boolean>;
}

/** The state that the operations of one year share. */
export class Year {
  readonly site: Site;
  readonly revocations: Revocations;
  readonly tokens: Tokens;
  readonly applications: Applications;
  readonly discovery: DiscoveryRule;
  readonly backups: SavedSnapshot[] = [];
  /** A certificate of the swarm's previous CA, which is trusted until the rotation has ended. */
  expiringCertificate: CertificateKeyPair | undefined;
  /** The processes whose instances have been in the catalog since the last restore. */
  syncedRuns = new Set<AgentRun | undefined>();

  constructor(world: World, random: SimRandom) {
    this.site = new Site(world, random);
    this.revocations = new Revocations(this.site);
    this.tokens = new Tokens(this.site, this.revocations);
    this.applications = new Applications(this.site, this.tokens);
    this.discovery = new DiscoveryRule(this.site, this.applications);
  }

  /** Changes the applications' health, and checks all invariants once the cluster has settled. */
  async settle(after: string): Promise<void> {
    this.applications.changeHealth();
    await this.expectDiscovery(after);
    await this.#finishCaRotation();
    await this.tokens.observeNodeTokens();
    await this.revocations.expectRefused(after);
  }

  /**
   * Waits until discovery is right. Only its own token can add an instance to the catalog. If that
   * was revoked and the program is silent, `status` must ask for another registration.
   */
  async expectDiscovery(after: string): Promise<void> {
    const { site, applications, discovery } = this;
    const stranded = [...applications.instances].filter(
      ([agent, { id, kind, token }]) =>
        kind === "http" && this.revocations.tokens.has(token.secret) && this.#isLost(agent, id),
    );
    if (stranded.length > 0) await discovery.expectRightOrReported(after);
    for (const [agent, instance] of stranded) {
      countStranded();
      await applications.register(agent, instance);
    }
    await discovery.expectRight(after);
    this.syncedRuns = new Set(site.running.map(({ run }) => run));
  }

  /** Returns whether the catalog lacks an instance after a start of its agent or a restore. */
  #isLost({ name, run }: WorldAgent, id: string): boolean {
    if (run === undefined || this.syncedRuns.has(run)) return false;
    const entry = this.site.world.leader()?.server?.state.catalog.nodeServices(name).value;
    return !entry?.services.some((service) => service.id === id);
  }

  async saveBackup(): Promise<void> {
    const { world, random, running } = this.site;
    const snapshot = await world.saveSnapshot(random.pick(running));
    if (snapshot === undefined) this.site.fail("routine command", "a snapshot cannot be saved");
    this.backups.push(snapshot);
  }

  async #finishCaRotation(): Promise<void> {
    const { site, expiringCertificate } = this;
    if (expiringCertificate === undefined || site.absent !== undefined) return;
    const trustsOneCa = ({ running }: WorldAgent): boolean =>
      running?.identity?.authorities.length === 1;
    await site.waitFor("all nodes drop the previous CA", () => site.running.every(trustsOneCa));
    await site.waitFor(
      "the CA rotation ends",
      async () => !(await inspectSwarm(site)).RootRotationInProgress,
    );
    this.revocations.certificates.set(expiringCertificate, "a CA rotation");
    this.expiringCertificate = undefined;
  }
}
