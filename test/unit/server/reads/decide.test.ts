import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { decideRead } from "../../../../src/server/reads/decide.ts";

const APPLIED_INDEX = 10;
const CONTACT_MS = 100;

/** Every input of the decision. The first value of each is that of the normal case. */
const VALUES = {
  replica: ["complete", "partial", "empty", "damaged", "withheld"],
  role: ["follower", "leaderless", "leader"],
  holdsLease: [true, false],
  hasBacklog: [false, true],
  mayReplayToken: [false, true],
  consistency: ["default", "stale", "consistent"],
  maxStaleMs: [undefined, CONTACT_MS, CONTACT_MS - 1],
  minAppliedIndex: [undefined, APPLIED_INDEX, APPLIED_INDEX + 1],
  floorEpoch: [undefined, "own", "other"],
  relayedIndex: [APPLIED_INDEX, APPLIED_INDEX + 1],
  needsData: [true, false],
  origin: ["local", "agent", "server"],
  stage: ["arrived", "waited", "confirmed", "woken", "interrupted"],
} as const;

type Case = { readonly [K in keyof typeof VALUES]: (typeof VALUES)[K][number] };

const DIMENSIONS = Object.entries(VALUES);
const NORMAL = Object.fromEntries(DIMENSIONS.map(([name, values]) => [name, values[0]])) as Case;

function decide(given: Case): string {
  const { replica, holdsLease, hasBacklog, role, relayedIndex, needsData, origin, stage } = given;
  const server = {
    replica,
    holdsLease,
    hasBacklog,
    epoch: "own",
    earlierEpochs: [],
    isLeader: role === "leader",
    knowsLeader: role !== "leaderless",
    lastContactMs: CONTACT_MS,
    hasApplied,
    mayReplayToken,
  };
  const { consistency, maxStaleMs, minAppliedIndex, floorEpoch } = given;
  const token = given.mayReplayToken ? "unapplied" : "";
  const options = { consistency, maxStaleMs, minAppliedIndex, floorEpoch, token };
  const decision = decideRead(server, { options, relayedIndex, needsData, origin, stage });
  return typeof decision === "string" ? decision : decision.refuse;
}

const hasApplied = (index: number): boolean => index <= APPLIED_INDEX;
const mayReplayToken = (secret: string): boolean => secret === "unapplied";

function forEachCase(check: (given: Case) => void, given = { ...NORMAL }, depth = 0): void {
  const dimension = DIMENSIONS[depth];
  if (dimension === undefined) return check(given);
  for (const value of dimension[1]) {
    Reflect.set(given, dimension[0], value);
    forEachCase(check, given, depth + 1);
  }
}

/** Reports whether a decision keeps the guarantees, and brings the read closer to its end. */
function isJustified(given: Case, decision: string): boolean {
  const { replica, role, stage, origin, consistency } = given;
  if (replica === "withheld") return decision === "withheld";
  const isAhead = !hasApplied(given.minAppliedIndex ?? 0);
  const isOtherEpoch = given.floorEpoch === "other";
  const goesBack =
    stage !== "woken" && (isAhead || isOtherEpoch || !hasApplied(given.relayedIndex));
  const hasSnapshot = replica === "partial" || (replica === "empty" && !given.needsData);
  const isUsable =
    replica === "complete" || (hasSnapshot && role === "leaderless" && !given.mayReplayToken);
  const isRecent = given.maxStaleMs !== CONTACT_MS - 1 && stage !== "interrupted";
  const allowsStale = consistency === "stale" && isUsable && isRecent;
  const isConfirmed = role === "leader" && stage === "confirmed";
  const isCurrent =
    role === "leader" && given.holdsLease && (!given.hasBacklog || stage === "woken");
  const isSafe = isConfirmed
    ? !isAhead || isOtherEpoch
    : !goesBack && (allowsStale || (isCurrent && consistency !== "consistent"));
  if (isSafe) return decision === "serve";
  const canMove = origin === "agent" && role === "leaderless" && stage !== "arrived";
  const conditions: Record<string, boolean> = {
    wait: allowsStale && stage === "arrived",
    confirm: role === "leader" && !isConfirmed,
    forward: role !== "leader" && origin !== "server" && !canMove,
    "not-leader": role !== "leader" && origin === "server",
    "no-leader": canMove,
    "unknown-index": isConfirmed,
  };
  return conditions[decision] === true;
}

const STALE = { consistency: "stale" } as const;
const LEADER = { role: "leader" } as const;
const ALONE = { role: "leaderless" } as const;
const AHEAD = { minAppliedIndex: APPLIED_INDEX + 1 } as const;

const EXAMPLES: readonly (readonly [Partial<Case>, string])[] = [
  [{}, "forward"],
  [{ origin: "server" }, "not-leader"],
  [{ stage: "confirmed", origin: "agent" }, "forward"],
  [{ ...ALONE, origin: "agent" }, "forward"],
  [{ ...ALONE, origin: "agent", stage: "interrupted" }, "no-leader"],
  [{ ...ALONE, stage: "interrupted" }, "forward"],
  [LEADER, "serve"],
  [{ ...LEADER, replica: "withheld" }, "withheld"],
  [{ ...LEADER, consistency: "consistent" }, "confirm"],
  [{ ...LEADER, hasBacklog: true }, "confirm"],
  [{ ...LEADER, hasBacklog: true, stage: "woken" }, "serve"],
  [{ ...LEADER, holdsLease: false, stage: "woken" }, "confirm"],
  [{ ...LEADER, floorEpoch: "other" }, "confirm"],
  [{ ...LEADER, stage: "confirmed" }, "serve"],
  [{ ...LEADER, ...AHEAD, stage: "confirmed" }, "unknown-index"],
  [{ ...LEADER, ...AHEAD, stage: "confirmed", floorEpoch: "other" }, "serve"],
  [{ ...STALE, floorEpoch: "own", maxStaleMs: CONTACT_MS }, "serve"],
  [{ ...STALE, maxStaleMs: CONTACT_MS - 1 }, "forward"],
  [{ ...STALE, stage: "interrupted" }, "forward"],
  [{ ...STALE, ...AHEAD }, "wait"],
  [{ ...STALE, relayedIndex: APPLIED_INDEX + 1 }, "wait"],
  [{ ...STALE, floorEpoch: "other", stage: "waited" }, "forward"],
  [{ ...STALE, floorEpoch: "other", stage: "woken" }, "serve"],
  [{ ...STALE, replica: "partial" }, "forward"],
  [{ ...STALE, ...ALONE, replica: "partial" }, "serve"],
  [{ ...STALE, ...ALONE, replica: "partial", mayReplayToken: true }, "forward"],
  [{ ...STALE, ...ALONE, replica: "damaged" }, "forward"],
  [{ ...STALE, ...ALONE, replica: "empty" }, "forward"],
  [{ ...STALE, ...ALONE, replica: "empty", needsData: false }, "serve"],
];

describe("decideRead", () => {
  for (const [changes, expected] of EXAMPLES)
    it(`returns ${expected} for ${JSON.stringify(changes)}`, () => {
      assert.equal(decide({ ...NORMAL, ...changes }), expected);
    });

  it("serves exactly the safe reads, and makes progress with the rest, in every combination [slow]", () => {
    const decisions = new Set<string>();
    forEachCase((given) => {
      const decision = decide(given);
      decisions.add(decision);
      if (!isJustified(given, decision)) assert.fail(`${decision}: ${JSON.stringify(given)}`);
    });
    assert.deepEqual(decisions, new Set(EXAMPLES.map(([, decision]) => decision)));
  });
});
