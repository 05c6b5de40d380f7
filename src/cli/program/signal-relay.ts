import { constants } from "node:os";
import {
  getInheritedState,
  type NativeCalls,
  onRealtimeSignal,
  REALTIME_SIGNALS,
  realClock,
  SignalWitness,
} from "../../lib/platform/index.ts";
import type { Terminal } from "../command.ts";
import { isSighupIgnored } from "../signals.ts";

/** The signals that `Terminal.onInterrupt` reports. */
export const INTERRUPTS: readonly NodeJS.Signals[] = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM"];
/** The signals that suspend this process, so that a shell sees its job stop. */
const SUSPENSIONS: readonly NodeJS.Signals[] = ["SIGTSTP", "SIGTTIN", "SIGTTOU"];
/** The other signals, except those that report a fault or an event of the receiver itself. */
const OTHER_SIGNALS: readonly NodeJS.Signals[] = [
  ...(["SIGABRT", "SIGALRM", "SIGCONT", "SIGIO", "SIGPROF", "SIGPWR", "SIGSTKFLT"] as const),
  ...(["SIGURG", "SIGUSR1", "SIGUSR2", "SIGVTALRM", "SIGWINCH"] as const),
];
/** Further signals are dropped, as the kernel drops those that are already pending. */
const MAX_PENDING_SIGNALS = 1_024;

/** Acts on a signal. `isBroadcast` is true if the whole process group has received it. */
export type Delivery = (isBroadcast: boolean) => Promise<void>;

/** Receives the command's signals, and finds out whether its program has received them too. */
export class SignalRelay implements Disposable {
  readonly #subscriptions: Disposable[] = [];
  readonly #onSignal: (signal: number) => Delivery | undefined;
  #signals: readonly number[];
  #witness: SignalWitness | undefined;
  #deliveries: Promise<void> = Promise.resolve();
  #pendingCount = 0;

  /** Calls `onSignal` at once for each signal, and the deliveries that it returns in order. */
  constructor(
    terminal: Terminal,
    extraSignals: readonly NodeJS.Signals[],
    onSignal: (signal: number) => Delivery | undefined,
  ) {
    this.#onSignal = onSignal;
    const { ignoredSignals } = getInheritedState();
    const ignoredSuspensions = SUSPENSIONS.filter((name) =>
      ignoredSignals.includes(constants.signals[name]),
    );
    const names = new Set([
      ...INTERRUPTS,
      ...OTHER_SIGNALS,
      ...ignoredSuspensions,
      ...extraSignals,
    ]);
    const available = [...names].filter((name) => name in constants.signals);
    this.#signals = available.map((name) => constants.signals[name]);
    this.#subscriptions.push(
      terminal.onInterrupt((name) => this.#receive(constants.signals[name])),
    );
    for (const name of available) {
      // The terminal omits an ignored SIGHUP, but the program may have installed a handler.
      if (INTERRUPTS.includes(name) && !(name === "SIGHUP" && isSighupIgnored)) continue;
      const listener = (): void => this.#receive(constants.signals[name]);
      process.on(name, listener);
      this.#subscriptions.push({ [Symbol.dispose]: () => void process.off(name, listener) });
    }
  }

  /** The numbers of the signals that the relay receives. */
  get signals(): readonly number[] {
    return this.#signals;
  }

  /** Starts to receive real-time signals and to detect broadcasts. Later calls do nothing. */
  prepare(calls: NativeCalls | undefined): void {
    if (this.#witness !== undefined) return;
    if (calls !== undefined) {
      this.#subscriptions.push(onRealtimeSignal(calls, (signal) => this.#receive(signal)));
      this.#signals = [...this.#signals, ...REALTIME_SIGNALS];
    }
    this.#witness = new SignalWitness(this.#signals);
    this.#subscriptions.push(this.#witness);
  }

  /** Waits until each signal that has been sent so far is delivered. */
  async settle(): Promise<void> {
    await this.#witness?.catchUp();
    while (this.#pendingCount > 0) await this.#deliveries;
  }

  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions.splice(0)) subscription[Symbol.dispose]();
  }

  #receive(signal: number): void {
    const deliver = this.#onSignal(signal);
    if (deliver === undefined || this.#pendingCount >= MAX_PENDING_SIGNALS) return;
    const receivedAt = realClock.now();
    this.#pendingCount++;
    this.#deliveries = this.#deliveries.then(async () => {
      await deliver((await this.#witness?.isBroadcast(signal, receivedAt)) ?? false);
      this.#pendingCount--;
    });
  }
}
