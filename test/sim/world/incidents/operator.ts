import assert from "node:assert/strict";
import {
  askAgent,
  type RecoveryRequest,
  recoverStoppedServer,
} from "../../../../src/daemon/recovery/index.ts";
import { defineCases } from "../cases.ts";
import type { World, WorldAgent } from "../interfaces.ts";
import { DisasterSite } from "../storage/disaster-site.ts";
import {
  type RecoverCommand,
  type RecoverResult,
  runRecover,
} from "../storage/recovery-operator.ts";
import { endUpgradeHold } from "../store/held-upgrade.ts";
import { readMark } from "./marks.ts";
import { BACKUP_DIRECTORY } from "./shared-backup.ts";

const RULE = "the recovered state";
const countRecovery = defineCases(RULE, ["recoveries"]);

/** How long the operator waits for a replaced server to join by itself. */
const REJOIN_MS = 4_000;
const MAX_REJOIN_ATTEMPTS = 30;

type Flags = Partial<RecoveryRequest>;

/** An operator who resolves one incident, and never lets two timelines serve clients at once. */
export class IncidentOperator {
  readonly site: DisasterSite;
  readonly #world: World;
  /** The epoch of the cluster's log before the incident. */
  #epoch = "";
  #hasHeldUpgrade = false;

  constructor(world: World) {
    this.#world = world;
    this.site = new DisasterSite(world, "incident");
  }

  /** Waits until the cluster has recovered from the preceding faults. */
  async prepare(): Promise<void> {
    await this.site.untilAllConnected();
    await this.site.untilAllVote();
    this.#epoch = getLogEpoch(this.site.servers[0]);
  }

  /** Runs `kvorum recover`. If that asks for a timeline, chooses the one that the cluster had. */
  async run(via: WorldAgent, flags: Flags): Promise<RecoverResult> {
    const result = await this.#runOnce(via, flags);
    if (result.outcome !== "refused") return result;
    const choices = Array.from(result.output.matchAll(/-keep=(\S+) \(/g), ([, name]) => name);
    const keep = choices.find((name) => result.output.includes(`\n${name},${this.#epoch},`));
    return keep === undefined ? result : this.#runOnce(via, { ...flags, keep });
  }

  /** Runs the command with `-yes`, and adds `-force` if it asks for that. */
  async insist(via: WorldAgent, flags: Flags = {}): Promise<RecoverResult> {
    const confirmed = { ...flags, isConfirmed: true };
    const result = await this.run(via, confirmed);
    const needsForce = result.outcome === "refused" && result.output.includes("-force");
    return needsForce ? this.run(via, { ...confirmed, isForced: true }) : result;
  }

  /**
   * Recovers the cluster, and tells the checkers. Writes that began after `savedMs` must be undone.
   * If the command says that no write is missing, the checkers excuse no loss.
   */
  async recover(via: WorldAgent, flags: Flags = {}, savedMs?: number): Promise<RecoverResult> {
    const { scheduler, recoveries } = this.#world;
    const fromMs = scheduler.now;
    recoveries.push({ fromMs, toMs: Number.POSITIVE_INFINITY, savedMs: fromMs, isCertain: false });
    const result = await this.insist(via, flags);
    recoveries.pop();
    if (result.outcome !== "done") return result;
    this.#hasHeldUpgrade = result.output.includes("finalize-upgrade");
    const toMs = scheduler.now;
    const isLossless = result.output.includes("No acknowledged write is missing");
    recoveries.push({
      fromMs,
      toMs,
      savedMs: savedMs ?? toMs,
      isCertain: true,
      isRecovery: true,
      isLossless,
    });
    return result;
  }

  /** Checks that a recovery has succeeded, and has returned to the expected mark. */
  async expectMark(
    via: WorldAgent,
    { outcome, output }: RecoverResult,
    mark: string,
  ): Promise<void> {
    assert.equal(outcome, "done", output);
    const found = await readMark(this.#world, via);
    countRecovery();
    if (found !== mark)
      this.#world.scheduler.fail(RULE, `it has "${found}" instead of "${mark}", after:\n${output}`);
  }

  /**
   * Lets all servers join a recovered one. They start one at a time, because a majority of them
   * could continue the replaced timeline until it learns of the recovery.
   */
  async rejoin(recovered: WorldAgent): Promise<void> {
    const epoch = getLogEpoch(recovered);
    for (const agent of this.site.servers) {
      agent.start();
      const hasJoined = (): boolean => getLogEpoch(agent) === epoch;
      for (let attempt = 0; !(await this.#world.until(hasJoined, REJOIN_MS)); attempt++) {
        assert.ok(attempt < MAX_REJOIN_ATTEMPTS, `${agent.name} does not join ${recovered.name}`);
        if (agent.server?.raft.fault?.kind !== "replaced") continue;
        const { output } = await this.#runOnce(recovered, {
          keep: recovered.name,
          isConfirmed: true,
        });
        assert.equal(getLogEpoch(recovered), epoch, `-keep interrupted the cluster:\n${output}`);
      }
    }
    if (this.#hasHeldUpgrade && !this.#world.has("held-upgrade")) await endUpgradeHold(this.#world);
  }

  #runOnce(via: WorldAgent, flags: Flags): Promise<RecoverResult> {
    return runRecover(this.#world, via, flags, this.#createCommand(via));
  }

  #createCommand(via: WorldAgent): RecoverCommand {
    const world = this.#world;
    const directory = via.disk.dataDir;
    if (via.run !== undefined) {
      // The disk stays with the agent's process, so that a later crash ends its pending writes.
      const platform = { ...world.createOperatorPlatform([]), clock: via.run.process };
      return (...args) => askAgent(platform, directory, ...args);
    }
    const platform = world.createOperatorPlatform([via]);
    const location = world.has("shared-backup") ? BACKUP_DIRECTORY : "";
    const access = { ...platform, masters: [], env: {}, backup: { location, datacenter: "dc1" } };
    const options = { platform, access, directory, keyFile: "", address: "" };
    return (...args) => recoverStoppedServer(options, ...args);
  }
}

function getLogEpoch(agent: WorldAgent | undefined): string {
  return agent?.server?.raft.status().configuration.epoch ?? "";
}
