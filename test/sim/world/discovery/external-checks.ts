import type { Check } from "../../../../src/model/index.ts";
import type { SimRandom } from "../../engine/random.ts";
import { mayBeRestoredSince } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun, World } from "../interfaces.ts";
import { addCheckTargets, CHECK_DEFINITIONS } from "./targets.ts";

const countEdit = defineCases("external checks", ["external-checks"]);

const NODE = "outside";
const TARGETS = 6;

interface Target {
  readonly id: string;
  isHealthy: boolean;
  /** The notes of the last registration, or `undefined` after a deregistration. */
  notes: string | undefined;
  editedMs: number;
  /** False once an edit has had an unknown outcome. */
  isCertain: boolean;
}

/** Edits external checks while agents run them. Every edit lasts, and every status becomes true. */
export const externalChecksFeature: Feature = {
  name: "external-checks",
  share: 0.3,
  excludes: ["quota"],
  create: createExternalChecks,
};

function createExternalChecks(world: World, random: SimRandom): FeatureRun {
  const { scheduler } = world;
  const targets = Array.from(
    { length: TARGETS },
    (_, at): Target => ({
      id: `outside-${at}`,
      isHealthy: true,
      notes: undefined,
      editedMs: 0,
      isCertain: true,
    }),
  );
  const findCheck = ({ id }: Target): Check | undefined =>
    world.leader()?.server?.state.health.findCheck(NODE, id);

  async function edit(target: Target, action: "register" | "deregister"): Promise<void> {
    const { id: CheckID } = target;
    target.editedMs = scheduler.now;
    target.notes = action === "register" ? `at ${scheduler.now}` : undefined;
    const Definition = CHECK_DEFINITIONS[random.pick(["http", "tcp"] as const)](CheckID);
    const Check = { CheckID, Notes: target.notes, Definition };
    const registration = { Address: "10.9.9.8", NodeMeta: { "external-node": "true" }, Check };
    const body = { Node: NODE, ...(action === "register" ? registration : { CheckID }) };
    const { status } = await random
      .pick(world.agents)
      .http("PUT", `/v1/catalog/${action}`, { body });
    if (status !== 200) target.isCertain = false;
  }

  return {
    settings: () => ({
      enable_external_checks: true,
      acl: { tokens: { external_checks: world.managementToken } },
    }),
    extendPlatform: ({ agent }, platform) =>
      addCheckTargets(
        platform,
        agent.host,
        (text) => targets.find(({ id }) => text.includes(id))?.isHealthy,
      ),
    async setUp() {
      for (const target of targets) await edit(target, "register");
    },
    async run(signal) {
      for (; !signal.aborted; await scheduler.sleep(random.exponential(300))) {
        const target = random.pick(targets);
        target.isHealthy = !target.isHealthy;
        if (random.chance(0.3))
          await edit(target, random.pick(["register", "deregister"] as const));
      }
    },
    findDivergence() {
      for (const target of targets) {
        const { id, notes, isCertain, editedMs, isHealthy } = target;
        const check = findCheck(target);
        const isKnown = isCertain && !mayBeRestoredSince(world, editedMs);
        if (isKnown) countEdit();
        if (isKnown && check?.notes !== notes)
          return `${id} has the registration ${check?.notes} instead of ${notes}`;
        if (check !== undefined && check.status !== (isHealthy ? "passing" : "critical"))
          return `${id} is ${check.status}`;
      }
      return undefined;
    },
  };
}
