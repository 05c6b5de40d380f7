import type { Environment } from "../../api/client/index.ts";
import {
  type ConsumerStatus,
  type InputVersion,
  listConsumerInputs,
} from "../../api/mirror/index.ts";
import { type Clock, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { Backoff } from "../../lib/util/async/backoff.ts";
import type { ConsumerProblem, RolloutState } from "../../lib/util/consumers.ts";
import type { ProgramExit, SupervisedProgram } from "../program/supervised-program.ts";
import { ProgramTrial, type TrialRules } from "./program-trial.ts";
import { listChangedNames, type Variables } from "./variables.ts";

/** Continual changes delay a restart by at most this many quiet periods, unless a limit is given. */
const MAX_WAIT_PERIODS = 4;
/** How long a start waits for a turn to try the stored settings, before it uses the saved ones. */
const FIRST_TURN_WAIT_MS = 2_000;
/** The first copy replaces nothing, so it need not wait for the whole trial. */
const FIRST_SAVE_MS = 5_000;
/** How long a program that does not exit keeps its turn. Even SIGKILL can fail to end it. */
const EXIT_TIMEOUT_MS = 300_000;
const MIN_RETRY_MS = 60_000;
const MAX_RETRY_MS = 3_600_000;
const MAX_LOGGED_NAMES = 10;
const STUCK_PROBLEM: ConsumerProblem = {
  Cause: "reload",
  Message: `The program has not exited ${EXIT_TIMEOUT_MS / 1_000} s after it was told to`,
};

export interface ProgramSettings {
  readonly variables: Variables;
  /** Empty for a saved copy. */
  readonly versions: readonly InputVersion[];
}

export interface TrialOptions extends TrialRules {
  readonly program: Pick<SupervisedProgram, "runOnce" | "refresh" | "isStopping" | "stopped">;
  readonly clock: Clock;
  /** Returns the program's complete environment, including the inherited variables. */
  readonly buildEnvironment: (variables: Variables) => Environment;
  /** How long the variables must stay unchanged before a restart. */
  readonly waitMs: number;
  /** The longest time for which continual changes delay a restart. */
  readonly maxWaitMs?: number | undefined;
  /** If set, each restart for a change waits for `takeTurn`. */
  readonly turns: { readonly batch?: number | undefined } | undefined;
  readonly log: (message: string) => void;
  /** Receives the variables with which the program has passed its trial, or has exited with 0. */
  readonly onConfirmed: (variables: Variables) => void;
  /** Runs whenever the result of `getStatus` may have changed. */
  readonly onStatus: () => void;
}

/** One start of the program. */
interface Start {
  settings: ProgramSettings;
  /** The settings to return to if the program fails. Set only during the trial of a change. */
  fallback: ProgramSettings | undefined;
  /** `turn` and `first` try settings. `saved` and `reverted` use settings that have worked. */
  readonly cause: "first" | "saved" | "turn" | "reverted";
  phase: RolloutState["Phase"];
  /** Set if a change has ended the previous program. */
  readonly isRestart?: true;
  /** Set once the program has been told to exit. */
  ending?: Ending;
  /** Set if the program has not exited in time after `ending` was set. */
  isStuck?: boolean;
}

type Ending =
  | { readonly kind: "turn"; readonly next: ProgramSettings }
  | { readonly kind: "failure"; readonly reason: string };

interface Rejection {
  readonly message: string;
  /** The pause until the next attempt, or `undefined` once that is due. */
  pause: Disposable | undefined;
}

/**
 * Decides with which variables a program runs. It restarts the program for a change when that is
 * its turn, undoes a change with which it fails, and tries that change again later.
 */
export class SettingsTrial implements Disposable {
  readonly #options: TrialOptions;
  readonly #retryBackoff = new Backoff(MIN_RETRY_MS, MAX_RETRY_MS);
  #start: Start | undefined;
  #latest: ProgramSettings = { variables: new Map(), versions: [] };
  #rejection: Rejection | undefined;
  #quietPeriod: { readonly timer: Disposable; readonly deadline: number } | undefined;
  /** Set while the first start waits for a turn, and aborted if it gets one. */
  #firstTurn: AbortController | undefined;
  #exitDeadline: Disposable | undefined;
  #wantsTurn = false;
  #request = 0;

  constructor(options: TrialOptions) {
    this.#options = options;
  }

  /** `seen` has the newest versions that were read, even if they are invalid. */
  getStatus(seen: readonly InputVersion[]): ConsumerStatus {
    const { settings, phase = "starting", cause, ending, isStuck } = this.#start ?? {};
    const { turns } = this.#options;
    const isUnfinished = phase === "starting" || phase === "trial";
    const isTrying = ending?.kind === "turn" || (cause === "turn" && isUnfinished);
    const rejection: ConsumerProblem | undefined = this.#rejection && {
      Cause: "rejected",
      Message: this.#rejection.message,
    };
    const endingPhase = isStuck ? "unready" : "starting";
    return {
      Inputs: listConsumerInputs(settings?.versions ?? [], seen),
      Problem: isStuck ? STUCK_PROBLEM : rejection,
      Rollout: turns && {
        Phase: ending === undefined ? phase : endingPhase,
        HasTurn: isTrying && !isStuck,
        WantsTurn: this.#wantsTurn,
        HasRejected: rejection !== undefined,
        Request: this.#request,
        Batch: turns.batch,
      },
    };
  }

  /**
   * Returns the program's exit code, once it has ended and no further start is due. `saved` has the
   * variables that worked in an earlier run.
   */
  async run(stored: ProgramSettings, saved?: Variables): Promise<number> {
    const { program, clock, buildEnvironment, onConfirmed } = this.#options;
    this.#latest = stored;
    let start = await this.#chooseFirstStart(saved);
    const first = start;
    using _firstSave = saved
      ? undefined
      : clock.after(FIRST_SAVE_MS, () => {
          if (this.#start === first && !program.isStopping) onConfirmed(first.settings.variables);
        });
    for (;;) {
      this.#start = start;
      this.#review();
      let exit: ProgramExit;
      {
        using _trial = this.#startTrial(start);
        exit = await program.runOnce(buildEnvironment(start.settings.variables));
      }
      this.#exitDeadline?.[Symbol.dispose]();
      const next = this.#chooseNextStart(start, exit);
      if (next === undefined) return exit.exitCode;
      start = next;
    }
  }

  /** Records new settings, and requests a turn to restart after a debounce of `waitMs`. */
  update(settings: ProgramSettings): void {
    const { clock, waitMs, maxWaitMs = MAX_WAIT_PERIODS * waitMs } = this.#options;
    const hasChanged = differ(this.#latest.variables, settings.variables);
    this.#latest = settings;
    if (hasChanged) {
      this.#forgetRejection();
      const deadline = this.#quietPeriod?.deadline ?? clock.now() + maxWaitMs;
      this.#quietPeriod?.timer[Symbol.dispose]();
      const timer = clock.after(Math.max(0, Math.min(waitMs, deadline - clock.now())), () => {
        this.#quietPeriod = undefined;
        this.#review();
      });
      this.#quietPeriod = { deadline, timer };
    }
    this.#review();
  }

  /** Restarts the program with the newest settings, unless the turn is for an earlier request. */
  takeTurn(request: number): void {
    if (request !== this.#request) return;
    const start = this.#start;
    if (start === undefined) return this.#firstTurn?.abort();
    if (!this.#canRestart(start) || !(this.#wantsTurn || this.#rejection)) return;
    const names = formatNames(listChangedNames(start.settings.variables, this.#latest.variables));
    this.#options.log(`Restarting the program for a change of ${names}`);
    this.#rejection?.pause?.[Symbol.dispose]();
    this.#request++;
    this.#endProgram(start, { kind: "turn", next: this.#latest });
    this.#review();
  }

  [Symbol.dispose](): void {
    this.#quietPeriod?.timer[Symbol.dispose]();
    this.#rejection?.pause?.[Symbol.dispose]();
    this.#exitDeadline?.[Symbol.dispose]();
  }

  #endProgram(start: Start, ending: Ending): void {
    const { program, clock, log } = this.#options;
    start.ending = ending;
    this.#exitDeadline = clock.after(EXIT_TIMEOUT_MS, () => {
      log(STUCK_PROBLEM.Message);
      start.isStuck = true;
      this.#review();
    });
    program.refresh();
  }

  /** Instances that start together must not all try settings that none of them has run. */
  async #chooseFirstStart(variables: Variables | undefined): Promise<Start> {
    const { clock, turns, log } = this.#options;
    const phase = "starting";
    if (variables === undefined || !differ(variables, this.#latest.variables))
      return { settings: this.#latest, fallback: undefined, cause: "first", phase };
    const saved = { variables, versions: [] };
    this.#firstTurn = new AbortController();
    const { signal } = this.#firstTurn;
    this.#review();
    if (turns !== undefined) await sleepUnlessAborted(clock, FIRST_TURN_WAIT_MS, signal);
    this.#firstTurn = undefined;
    if (signal.aborted) return { settings: this.#latest, fallback: saved, cause: "turn", phase };
    log(
      "Starting with the saved settings, because this instance has no turn to try the stored ones",
    );
    return { settings: saved, fallback: undefined, cause: "saved", phase };
  }

  /** Returns `undefined` if the command should end with its program. */
  #chooseNextStart(start: Start, exit: ProgramExit): Start | undefined {
    const { settings, fallback, cause, ending } = start;
    const { program, turns, log, onConfirmed } = this.#options;
    const phase = "starting";
    if (program.stopped.aborted) return undefined;
    const hasChange = differ(settings.variables, this.#latest.variables);
    if (exit.isRestartDue && ending?.kind !== "failure") {
      // A change that has arrived since the turn needs its own, or a whole batch would try it.
      const next = turns && ending && hasChange ? ending.next : this.#latest;
      return {
        settings: next,
        fallback: fallback ?? settings,
        cause: "turn",
        phase,
        isRestart: true,
      };
    }
    // A job may end at any time, but a program that was restarted or that has a probe must stay up.
    const isService = start.isRestart === true || this.#options.createProbe !== undefined;
    const isTooEarly = turns !== undefined && isService && start.phase !== "proved";
    if (exit.kind === "done" && ending?.kind !== "failure" && !isTooEarly) {
      onConfirmed(settings.variables);
      return undefined;
    }
    const exitReason = exit.kind === "done" ? "exit status 0" : exit.reason;
    const reason = ending?.kind === "failure" ? ending.reason : exitReason;
    if (cause === "saved" && start.phase !== "proved" && hasChange) {
      log(`The program failed with the saved settings (${reason}). Using the stored ones`);
      return { settings: this.#latest, fallback: undefined, cause: "first", phase };
    }
    if (fallback === undefined || !differ(fallback.variables, settings.variables)) {
      // After a reboot, this is all that tells the other instances not to try the settings.
      if (turns && start.phase !== "proved" && !hasChange && this.#rejection === undefined)
        this.#reject(`The program failed before it had proved its settings (${reason})`);
      return undefined;
    }
    const names = formatNames(listChangedNames(fallback.variables, settings.variables));
    const message = `The program failed after a change of ${names} (${reason})`;
    log(`${message}. Using the previous settings`);
    // A further change may have arrived during the trial.
    if (!hasChange) this.#reject(message);
    return { settings: fallback, fallback: undefined, cause: "reverted", phase };
  }

  #startTrial(start: Start): ProgramTrial {
    const { program, clock, onConfirmed } = this.#options;
    return new ProgramTrial(clock, this.#options, {
      onPhase: (phase) => {
        if (program.isStopping || start.ending !== undefined) return;
        // Settings that have worked before need no second trial.
        start.phase = start.cause === "reverted" ? "proved" : phase;
        if (start.phase === "proved") {
          start.fallback = undefined;
          if (start.cause === "turn") this.#forgetRejection();
          onConfirmed(start.settings.variables);
        }
        this.#review();
      },
      onTimeout: (failure) => {
        const { fallback, settings } = start;
        const canRevert = fallback !== undefined && differ(fallback.variables, settings.variables);
        if (program.isStopping || start.ending !== undefined) return;
        if (!canRevert) {
          // Nothing is known to work better, and the other instances must not wait for this one.
          this.#options.log(`The program is ${failure}`);
          start.phase = "unready";
        } else this.#endProgram(start, { kind: "failure", reason: failure });
        this.#review();
      },
    });
  }

  #reject(message: string): void {
    const pause = this.#options.clock.after(this.#retryBackoff.nextMs(), () => {
      rejection.pause = undefined;
      this.#review();
    });
    const rejection: Rejection = { message, pause };
    this.#rejection = rejection;
    this.#request++;
  }

  #forgetRejection(): void {
    this.#retryBackoff.reset();
    if (this.#rejection === undefined) return;
    this.#rejection.pause?.[Symbol.dispose]();
    this.#rejection = undefined;
    this.#request++;
  }

  #canRestart({ settings, ending }: Start): boolean {
    if (ending !== undefined || this.#options.program.isStopping) return false;
    return differ(settings.variables, this.#latest.variables);
  }

  /** Recomputes whether to request a turn, and reports that. Call it after every state change. */
  #review(): void {
    const { turns, onConfirmed, onStatus } = this.#options;
    const start = this.#start;
    if (
      start &&
      start.settings !== this.#latest &&
      !differ(start.settings.variables, this.#latest.variables)
    ) {
      // The stored settings are new, although they give the same variables.
      start.settings = this.#latest;
      if (start.phase === "proved") onConfirmed(start.settings.variables);
    }
    const isDue = this.#quietPeriod === undefined && this.#rejection?.pause === undefined;
    const wantsTurn = start ? isDue && this.#canRestart(start) : this.#firstTurn !== undefined;
    if (this.#wantsTurn && !wantsTurn) this.#request++;
    this.#wantsTurn = wantsTurn;
    onStatus();
    if (wantsTurn && turns === undefined) this.takeTurn(this.#request);
  }
}

function differ(a: Variables, b: Variables): boolean {
  return a !== b && listChangedNames(a, b).length > 0;
}

function formatNames(names: readonly string[]): string {
  const shown = names.slice(0, MAX_LOGGED_NAMES).join(", ");
  const omitted = names.length - MAX_LOGGED_NAMES;
  return omitted > 0 ? `${shown} and ${omitted} more` : shown;
}
