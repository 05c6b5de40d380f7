import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Clock, Logger } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import type { ReceiverRow, ReceiverSpec, ReportedProblem } from "../../../../src/model/index.ts";
import { Courier, type Delivery } from "../../../../src/server/notify/courier.ts";
import { MAX_NOTICES_PER_RECEIVER } from "../../../../src/server/notify/limits.ts";
import { type Notice, NoticePlanner } from "../../../../src/server/notify/planner.ts";
import { listSightings, type Sighting } from "../../../../src/server/notify/sightings.ts";
import { isSilenceActive, matchesProblem } from "../../../../src/server/notify/silences.ts";

const START = Date.UTC(2030, 0);
const DAY_S = 86_400;
const ignore = (): void => undefined;

/** One receiver with a delay of a minute, on a clock that advances by one scan at a time. */
class Bench {
  readonly notices = new Map<string, Notice>();
  /** Accepted messages, such as `60 +web -db` for a start and an end at second 60. */
  readonly messages: string[] = [];
  readonly attempts: number[] = [];
  spec: ReceiverSpec = {
    type: "webhook",
    url: "",
    delayMs: 60_000,
    severity: "warning",
    uiUrl: "",
  };
  silences: string[] = [];
  unavailable = new Set<string>();
  updating = new Set<string>();
  restarting = new Set<string>();
  failure: string | undefined;
  isReachable = true;
  isWritable = true;
  onSend = ignore;
  respond: (parts: readonly string[]) => Partial<Delivery> = () => ({});
  wallOffsetMs = 0;
  #now = 0;
  #courier = this.#createCourier();

  changeLeader(): void {
    this.#courier = this.#createCourier();
  }

  async run(seconds: number, sightings: readonly Sighting[] = [], stepS = 5): Promise<void> {
    for (const end = this.#now + seconds * 1_000; this.#now < end; this.#now += stepS * 1_000) {
      const failure = this.failure && { since: START, error: this.failure };
      const receiver = { id: "ops", spec: this.spec, failure } as ReceiverRow;
      const wall = START + this.#now + this.wallOffsetMs;
      await this.#courier
        .advance(receiver, {
          now: this.#now,
          wall,
          sightings,
          silences: this.silences,
          unavailable: this.unavailable,
          updating: this.updating,
          restarting: this.restarting,
        })
        .catch((error: unknown) => assert.ok(!this.isWritable, String(error)));
    }
  }

  #createCourier(): Courier {
    return new Courier({
      clock: { now: () => this.#now, soon: (run) => queueMicrotask(run) } as Clock,
      logger: { info: ignore, warn: ignore } as unknown as Logger,
      listNotices: () => [...this.notices.values()],
      writeNotices: async (_, changes) => {
        if (!this.isWritable) throw new KvorumError("unavailable", "cannot write");
        for (const { phase, problem } of changes)
          if (phase === "deleted") this.notices.delete(problem.id);
          else this.notices.set(problem.id, { phase, problem });
      },
      recordFailure: async (_, error) => {
        this.failure = error;
      },
      send: async (_, notices) => {
        this.attempts.push(this.#now / 1_000);
        this.onSend();
        const parts = notices.map(
          (one) => (one.phase === "ending" ? "-" : "+") + one.problem.subject,
        );
        const result = { Delivered: this.isReachable, Response: "503", ...this.respond(parts) };
        if (result.Delivered) this.messages.push([this.#now / 1_000, ...parts].join(" "));
        return result;
      },
    });
  }
}

function sight(subject: string, severity: "critical" | "warning" = "critical"): Sighting {
  const text = { headline: subject, details: [], path: "" };
  const id = `service/${subject}/failing`;
  return { isActive: true, problem: { id, code: "", severity, since: START, subject, ...text } };
}
const FACTS = { Severity: "critical", Service: "web", Node: "", Message: "", Count: 1 } as const;
const WEB = sight("web");

function sightFailure(fields: Partial<ReportedProblem> = {}): readonly Sighting[] {
  const facts = { ID: WEB.problem.id, Since: START, Service: "web", Node: "", Message: "" };
  const steps = listSightings([
    { ...facts, Code: "task-failed", Severity: "critical", Count: 1, ...fields },
  ]);
  return runAllSteps(steps);
}

describe("the messages to a receiver", () => {
  it("report a problem once after the delay, and its end once after another delay", async () => {
    const bench = new Bench();
    await bench.run(300, [WEB]);
    await bench.run(300);
    assert.deepEqual(bench.messages, ["60 +web", "355 -web"]);
    assert.equal(bench.notices.size, 0);
  });

  it("wait for as long as Retry-After says, but at most an hour", async () => {
    const bench = new Bench();
    const delaysMs = [60_000, 1e12];
    bench.respond = () => ({
      Delivered: delaysMs.length === 0,
      retryAfterMs: delaysMs.shift() ?? 0,
    });
    await bench.run(4_000, [WEB], 10);
    assert.deepEqual(bench.attempts, [60, 120, 3_720]);
  });

  it("make a long Retry-After a failure, and resume after a successful test", async () => {
    const bench = new Bench();
    bench.respond = () => ({ Delivered: false, Response: "429", retryAfterMs: 3_600_000 });
    await bench.run(200, [WEB]);
    assert.equal(bench.failure, "429");

    bench.respond = () => ({});
    bench.failure = undefined;
    await bench.run(100, [WEB]);
    assert.deepEqual(bench.messages, ["200 +web"]);
  });

  it("deliver the other problems if the receiver refuses one", async () => {
    const names = ["a", "b", "c", "d", "e"];
    for (const bad of names) {
      const bench = new Bench();
      bench.respond = (parts) =>
        parts.includes(`+${bad}`) ? { Delivered: false, isRefused: true } : {};
      await bench.run(
        600,
        names.map((name) => sight(name)),
      );
      await bench.run(
        200,
        [...names, "f"].map((name) => sight(name)),
      );
      assert.deepEqual(
        bench.messages.join().match(/[a-f]/g)?.sort(),
        [...names, "f"].filter((name) => name !== bad),
      );
    }
  });

  it("report a refused recipient, and are not repeated for the others", async () => {
    const bench = new Bench();
    bench.respond = () => ({ isPartial: true, Response: "451" });
    await bench.run(300, [WEB]);
    assert.deepEqual([bench.messages, bench.failure], [["60 +web"], "451"]);
  });

  it("omit problems that are shorter than the delay and far apart", async () => {
    const bench = new Bench();
    for (let round = 0; round < 5; round++) {
      await bench.run(50, [WEB]);
      await bench.run(70);
    }
    assert.deepEqual(bench.messages, []);
  });

  it("report a flapping problem once", async () => {
    const bench = new Bench();
    for (let round = 0; round < 30; round++) {
      await bench.run(20, [WEB]);
      await bench.run(20);
    }
    await bench.run(100);
    assert.deepEqual(bench.messages, ["135 +web", "1235 -web"]);
  });

  it("group problems that start close together, and keep a gap between messages", async () => {
    const bench = new Bench();
    await bench.run(20, [WEB]);
    await bench.run(20, [WEB, sight("db")]);
    await bench.run(200, [WEB, sight("db"), sight("late")]);
    assert.deepEqual(bench.messages, ["60 +web +db", "120 +late"]);
  });

  for (const [outcome, later, message] of [
    ["is repaired", [], "165 -late"],
    ["returns", [sight("late")], "140 +late"],
  ] as const)
    it(`hold back a queued problem that is absent, and then ${outcome}`, async () => {
      const bench = new Bench();
      await bench.run(40, [WEB]);
      await bench.run(70, [WEB, sight("late")]);
      await bench.run(30, [WEB]);
      await bench.run(200, [WEB, ...later]);
      assert.deepEqual(bench.messages, ["60 +web", message]);
    });

  it("repeat a warning that has become critical, but not the reverse", async () => {
    const bench = new Bench();
    for (const severity of ["warning", "critical", "warning", "critical"] as const)
      await bench.run(200, [sight("web", severity)]);
    assert.deepEqual(bench.messages, ["60 +web", "255 +web"]);
  });

  it("omit warnings for a receiver of critical problems", async () => {
    const bench = new Bench();
    bench.spec = { ...bench.spec, severity: "critical" };
    await bench.run(200, [WEB, sight("db", "warning")]);
    assert.deepEqual(bench.messages, ["60 +web"]);
  });

  it("report the end of a failure that the overview still lists as recovered", async () => {
    const bench = new Bench();
    await bench.run(100, sightFailure());
    await bench.run(100, sightFailure({ Recovered: true }));
    assert.deepEqual(bench.messages, ["60 +web", "155 -web"]);
  });

  it("do not call a problem critical when it has become a warning", async () => {
    const bench = new Bench();
    await bench.run(40, [WEB]);
    await bench.run(200, [sight("web", "warning"), sight("db")]);
    assert.deepEqual(bench.messages, ["60 +web", "120 +db"]);
    assert.equal(bench.notices.get(WEB.problem.id)?.problem.severity, "warning");
  });

  for (const [first, second] of [
    ["node/n1/engine-down", "node/n1/node-down"],
    ["node/n1/disk-pressure", "node/n1/node-down"],
    ["service/web/failing", "service/web/unschedulable"],
    ["service/web/image-pull-failed", "service/web/failing"],
  ] as const)
    it(`do not end ${first} while ${second} hides it, even under a new leader`, async () => {
      const bench = new Bench();
      await bench.run(100, sightFailure({ ID: first, Service: "first" }));
      const successor = sightFailure({ ID: second, Service: "second" });
      await bench.run(100, successor);
      bench.changeLeader();
      await bench.run(100, successor);
      await bench.run(100);
      assert.deepEqual(bench.messages, ["60 +first", "160 +second", "355 -first -second"]);
    });

  it("do not end an outage until a redeployed service has a ready task", async () => {
    const bench = new Bench();
    bench.unavailable.add("web");
    await bench.run(100, [WEB]);
    await bench.run(200);
    bench.unavailable.clear();
    await bench.run(100);
    assert.deepEqual(bench.messages, ["60 +web", "300 -web"]);
  });

  for (const [cause, Severity, state] of [
    ["workload-invalid", "critical", "unavailable"],
    ["update-stalled", "warning", "updating"],
    ["update-paused", "warning", "updating"],
    ["rollback-paused", "warning", "updating"],
    ["failing", "warning", "updating"],
  ] as const)
    it(`do not end ${cause} while the service is ${state}`, async () => {
      const bench = new Bench();
      await bench.run(100, sightFailure({ ID: `service/web/${cause}`, Severity }));
      bench[state].add("web");
      await bench.run(200);
      bench[state].clear();
      await bench.run(100);
      assert.deepEqual(bench.messages, ["60 +web", "300 -web"]);
    });

  it("end an outage although the rollout that repaired it continues", async () => {
    const bench = new Bench();
    await bench.run(100, [WEB]);
    bench.updating.add("web");
    await bench.run(100);
    assert.deepEqual(bench.messages, ["60 +web", "155 -web"]);
  });

  it("end an outage although a warning or an unrelated problem remains", async () => {
    const bench = new Bench();
    await bench.run(100, [WEB]);
    await bench.run(60, [
      ...sightFailure({ ID: "service/web/unschedulable", Severity: "warning" }),
      ...sightFailure({ ID: "service/web/update-rolled-back" }),
      sight("db"),
    ]);
    assert.deepEqual(bench.messages, ["60 +web", "155 -web"]);
  });

  it("count the time of a paused update from the failure that caused it", async () => {
    const bench = new Bench();
    await bench.run(40, sightFailure({ Effects: [{ ...FACTS, Code: "update-paused" }] }));
    await bench.run(40, sightFailure({ ID: "service/web/update-paused" }));
    assert.deepEqual(bench.messages, ["60 +web"]);
  });

  it("report a check that fails on a live node although it also fails on a dead one", async () => {
    const bench = new Bench();
    const check = { ...FACTS, Code: "check-failing", Since: START } as const;
    const outage = { ...check, Code: "node-down", Service: "", Node: "n1" } as const;
    const steps = listSightings([
      { ...outage, ID: "node/n1/node-down", Effects: [check] },
      { ...check, ID: "service/web/check-failing" },
    ]);
    await bench.run(100, runAllSteps(steps));
    assert.deepEqual(bench.messages, ["60 +n1 +web"]);
  });

  for (const [Code, endS] of [
    ["backup-failing", 1_000],
    ["port-closed", 220],
  ] as const)
    it(`end ${Code} late only if a new leader has not seen it`, async () => {
      const sightings = sightFailure({ ID: `cluster/${Code}`, Code });
      for (const isSeen of [false, true]) {
        const bench = new Bench();
        await bench.run(100, sightings);
        bench.changeLeader();
        await bench.run(10);
        await bench.run(5, isSeen ? sightings : []);
        await bench.run(1_000);
        assert.deepEqual(bench.messages, ["60 +web", `${isSeen ? 170 : endS} -web`]);
      }
    });

  for (const Code of ["check-failing", "unschedulable", "stop-stuck"] as const)
    it(`do not end a service's ${Code} while a node restarts`, async () => {
      const bench = new Bench();
      await bench.run(100, sightFailure({ ID: `service/web/${Code}`, Code }));
      bench.restarting.add("n1");
      await bench.run(200);
      bench.restarting.clear();
      await bench.run(100);
      assert.deepEqual(bench.messages, ["60 +web", "300 -web"]);
    });

  it("repeat a node outage once when it affects another service", async () => {
    const bench = new Bench();
    const outage = { ID: "node/n1/node-down", Code: "node-down", Service: "", Node: "n1" } as const;
    const spread = sightFailure({ ...outage, Effects: [{ ...FACTS, Code: "unschedulable" }] });
    await bench.run(100, sightFailure(outage));
    await bench.run(300, spread);
    bench.changeLeader();
    await bench.run(300, spread);
    assert.deepEqual(bench.messages, ["60 +n1", "160 +n1"]);
  });

  it("do not end a node's problem while the node restarts", async () => {
    const bench = new Bench();
    await bench.run(100, sightFailure({ ID: "node/n1/disk-pressure", Service: "", Node: "n1" }));
    bench.restarting.add("n1");
    await bench.run(200);
    bench.restarting.clear();
    await bench.run(100);
    assert.deepEqual(bench.messages, ["60 +n1", "300 -n1"]);
  });

  it("neither start nor end a problem that is inactive", async () => {
    const bench = new Bench();
    await bench.run(100, [WEB]);
    await bench.run(
      300,
      [WEB, sight("db")].map((one) => ({ ...one, isActive: false })),
    );
    assert.deepEqual(bench.messages, ["60 +web"]);
  });

  it("report a silenced problem when the silence ends, and never hold back an end", async () => {
    const bench = new Bench();
    bench.silences = ["web"];
    await bench.run(200, [WEB]);
    bench.silences = [];
    await bench.run(100, [WEB]);
    bench.silences = ["all"];
    await bench.run(100);
    assert.deepEqual(bench.messages, ["200 +web", "355 -web"]);
  });

  it("are retried with backoff, and include a problem that ended meanwhile", async () => {
    const bench = new Bench();
    bench.isReachable = false;
    await bench.run(100, [WEB], 1);
    assert.deepEqual(bench.attempts, [60, 62, 66, 74, 90]);
    assert.equal(bench.failure, "503");
    await bench.run(200);
    bench.isReachable = true;
    await bench.run(400);
    assert.deepEqual(bench.messages, ["355 -web"]);
    assert.equal(bench.failure, undefined);
  });

  it("are given up a day after the problem has ended", async () => {
    const bench = new Bench();
    bench.isReachable = false;
    await bench.run(100, [WEB]);
    await bench.run(DAY_S, [], 300);
    assert.equal(bench.notices.size, 1);
    await bench.run(1_200, [], 300);
    assert.equal(bench.notices.size, 0);
  });

  it("go at once to a receiver that has been corrected", async () => {
    const bench = new Bench();
    bench.isReachable = false;
    await bench.run(1_000, [WEB]);
    bench.isReachable = true;
    bench.spec = { ...bench.spec, url: "corrected" };
    await bench.run(5, [WEB]);
    assert.deepEqual(bench.messages, ["1000 +web"]);
  });

  it("are not repeated while their delivery cannot be stored", async () => {
    const bench = new Bench();
    bench.onSend = () => {
      bench.isWritable = false;
    };
    await bench.run(600, [WEB]);
    bench.isWritable = true;
    await bench.run(600, [WEB]);
    assert.deepEqual(bench.messages, ["60 +web"]);
  });

  it("are sent once although the leader changes more often than the delay", async () => {
    const bench = new Bench();
    for (let term = 0; term < 20; term++) {
      await bench.run(20, [WEB]);
      bench.changeLeader();
    }
    assert.deepEqual(bench.messages, ["70 +web"]);
  });

  for (const days of [-400, 400])
    it(`are sent once if the clock is wrong by ${days} days`, async () => {
      const bench = new Bench();
      await bench.run(5);
      await bench.run(30, [WEB]);
      bench.wallOffsetMs = days * DAY_S * 1_000;
      await bench.run(100, [WEB]);
      bench.changeLeader();
      await bench.run(100, [WEB]);
      assert.deepEqual(bench.messages, ["65 +web"]);
    });

  it("leave room for critical problems in a flood of warnings", async () => {
    const bench = new Bench();
    const warnings = Array.from({ length: 600 }, (_, at) => sight(`w${at}`, "warning"));
    await bench.run(90, warnings, 30);
    await bench.run(120, [...warnings, WEB], 30);
    assert.equal(bench.notices.size, MAX_NOTICES_PER_RECEIVER / 2 + 1);
    assert.deepEqual(bench.messages.slice(1), ["150 +web"]);
  });

  it("are empty and regular for a heartbeat", async () => {
    const bench = new Bench();
    bench.spec = { ...bench.spec, type: "heartbeat", delayMs: 120_000 };
    await bench.run(300);
    assert.deepEqual(bench.messages, ["0", "120", "240"]);
  });
});

describe("a silence", () => {
  it("matches a subject, or whole leading parts of an ID", () => {
    const patterns = "all web service service/web service/web/failing we service/we node".split(
      " ",
    );
    const matching = patterns.filter((match) => matchesProblem(match, WEB));
    assert.deepEqual(matching, patterns.slice(0, 5));
  });

  it("matches a project, and the namespace, name and service of a Kubernetes object", () => {
    const listMatches = (fields: Partial<ReportedProblem>): string[] =>
      ["shop", "dump", "web", "sho"].filter((match) =>
        sightFailure(fields).some((sighting) => matchesProblem(match, sighting)),
      );
    assert.deepEqual(listMatches({ Namespace: "shop" }), ["shop", "web"]);
    assert.deepEqual(listMatches({ Resource: "CronJob shop/dump" }), ["shop", "dump", "web"]);
  });

  it("matches a Kubernetes object by NAMESPACE/NAME", () => {
    const [sighting = assert.fail("no sighting")] = sightFailure({ Resource: "CronJob shop/dump" });
    assert.ok(matchesProblem("shop/dump", sighting));
    assert.ok(!matchesProblem("other/dump", sighting));
  });

  it("does not apply if a wrong clock has dated it in the future", () => {
    const row = { id: "all", comment: "", createIndex: 1, modifyIndex: 1, createdAt: START };
    const silence = { ...row, updatedAt: START, durationMs: 60_000 };
    const offsets = [-DAY_S * 1_000, 0, 59_999, 60_000];
    const states = offsets.map((offset) => isSilenceActive(silence, START + offset));
    assert.deepEqual(states, [false, true, true, false]);
  });
});

describe("the notice planner", () => {
  it("yields while it processes a scan with many problems", () => {
    const problem = {
      code: "claim-unbound",
      severity: "warning",
      since: 0,
      subject: "",
      headline: "",
      details: [],
      path: "",
    } as const;
    const read = new Set<number>();
    const sightings = Array.from({ length: 1_000 }, (_, at) => ({
      isActive: true,
      get problem() {
        read.add(at);
        return { ...problem, id: `claim${at}` };
      },
    }));
    const scan = { now: 0, wall: START, sightings, silences: [] };
    const policy = { delayMs: 60_000, severity: "warning" } as const;
    const planner = new NoticePlanner();
    for (const steps of [
      planner.observe(scan, policy),
      planner.plan(scan, policy, []),
      planner.confirm(scan, [{ phase: "starting", problem: { ...problem, id: "claim0" } }]),
    ])
      for (let isDone = false; !isDone; read.clear()) {
        isDone = steps.next().done === true;
        assert.ok(read.size < sightings.length / 2);
      }
  });
});
