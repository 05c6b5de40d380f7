import type { Scope } from "../lib/util/scope.ts";
import type { ServerContext } from "./context.ts";
import type { NotificationOptions } from "./interfaces.ts";
import type { Notifier } from "./notify/notifier.ts";
import { WatchSet } from "./state/index.ts";
import type { OrchestratorService } from "./workloads/orchestrator-service.ts";

/** Loads the code in `notify/` only when the cluster has a receiver or a request needs it. */
export class OnDemandNotifier {
  readonly #context: ServerContext;
  readonly #create: () => Promise<Notifier>;
  #loading: Promise<Notifier> | undefined;

  constructor(
    context: ServerContext,
    orchestrator: OrchestratorService | undefined,
    options: NotificationOptions = { web: undefined, directory: "" },
  ) {
    this.#context = context;
    this.#create = async () =>
      new (await import("./notify/notifier.ts")).Notifier(context, orchestrator, options);
  }

  load(): Promise<Notifier> {
    this.#loading ??= this.#create();
    return this.#loading;
  }

  /** Calls `run` once, as soon as there is a receiver, unless `scope` closes first. */
  runWhenNeeded(scope: Scope, run: (notifier: Notifier) => Promise<void>): void {
    let subscription: Disposable | undefined;
    const check = (): void => {
      if (scope.closed) return;
      const watch = new WatchSet();
      if (this.#context.state.notifications.listReceivers(watch).length === 0)
        subscription = watch.wait(check);
      else scope.spawn("notifications", async () => run(await this.load()));
    };
    scope.defer(() => subscription?.[Symbol.dispose]());
    check();
  }
}
