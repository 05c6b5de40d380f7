import { STABLE_SHAPE } from "../../lib/util/stable-shape.ts";
import { withRefusal } from "../../model/acl/index.ts";
import type { MethodName, RequestOf, ResponseOf, TxnAnswer } from "../../model/index.ts";
import type { Indexed, StateStore, WatchSet } from "../state/index.ts";
import { type Gate, need, type Requester, type ValueIn } from "./gate.ts";
import { GATES } from "./gates.ts";
import { type AccessSettings, Tokens } from "./tokens.ts";
import { refusedOps } from "./transactions.ts";

/** The one place where a server asks whether a request is allowed. With access control off it costs one look at a flag. */
export class Access {
  readonly tokens: Tokens;
  readonly settings: AccessSettings;
  readonly #state: StateStore;

  constructor(options: { readonly state: StateStore; readonly settings: AccessSettings; readonly wall: () => number }) {
    this.tokens = new Tokens(options);
    this.settings = options.settings;
    this.#state = options.state;
  }

  /** A read that refuses what the token may not ask and leaves out what it may not see. */
  guard<M extends MethodName, V>(
    method: M,
    request: RequestOf<M>,
    read: (watch?: WatchSet, requester?: Requester) => Indexed<V>,
  ): (watch?: WatchSet) => Indexed<V> {
    if (!this.settings.enabled) return read;
    const gate: Gate<M> = GATES[method];
    if (isOpen(gate)) return read;
    // As in Consul a request that waits keeps the rights with which it came.
    let requester: Requester | undefined;
    return (watch) => {
      requester ??= this.#requester(tokenOf(request));
      enter(gate, requester, request);
      const found = read(watch, requester);
      const rejected = rejectedTransaction(method, requester, request);
      if (rejected !== undefined) return { ...found, value: rejected as V };
      // `V` is what the method reads: its own reader gave it.
      return gate.show === undefined ? found : { ...STABLE_SHAPE, ...found, value: gate.show(requester, found.value as ValueIn<ResponseOf<M>>, request) as V };
    };
  }

  /** Calls a method that is no read, if the token may. Throws `permission-denied`. */
  async call<M extends MethodName>(method: M, request: RequestOf<M>, run: () => ResponseOf<M> | Promise<ResponseOf<M>>): Promise<ResponseOf<M>> {
    if (!this.settings.enabled) return run();
    const gate: Gate<M> = GATES[method];
    if (isOpen(gate)) return run();
    const requester = this.#requester(tokenOf(request));
    enter(gate, requester, request);
    const rejected = rejectedTransaction(method, requester, request);
    if (rejected !== undefined) return rejected as ResponseOf<M>;
    const response = await run();
    return gate.show === undefined ? response : (gate.show(requester, response as ValueIn<ResponseOf<M>>, request) as ResponseOf<M>);
  }

  /** To save and restore the whole state. Throws `permission-denied`. */
  checkSnapshots(token: string): void {
    if (!this.settings.enabled) return;
    const may = this.tokens.authorizer(token);
    withRefusal(may, () => need(may.allowsSnapshots));
  }

  /** Throws `permission-denied` unless the token may run programs with host privileges. */
  checkHost(token: string): void {
    if (!this.settings.enabled) return;
    const may = this.tokens.authorizer(token);
    withRefusal(may, () => need(may.allowsWhole("host", "write")));
  }

  #requester(token: string): Requester {
    return { may: this.tokens.authorizer(token), tokens: this.tokens, state: this.#state, needsKeyList: this.settings.needsKeyList };
  }
}

/** Returns the response to a transaction with denied operations, or `undefined` to proceed. */
function rejectedTransaction<M extends MethodName>(method: M, requester: Requester, request: RequestOf<M>): TxnAnswer | undefined {
  if (method !== "Txn.Apply" && method !== "Txn.Read") return undefined;
  const errors = refusedOps(requester, (request as RequestOf<"Txn.Apply">).ops);
  return errors.length === 0 ? undefined : { results: [], errors };
}

function enter<M extends MethodName>(gate: Gate<M>, requester: Requester, request: RequestOf<M>): void {
  if (gate.enter !== undefined) withRefusal(requester.may, () => gate.enter?.(requester, request));
}

/** Not even an unknown token is refused then. */
function isOpen<M extends MethodName>(gate: Gate<M>): boolean {
  return gate.enter === undefined && gate.show === undefined;
}

/** Methods without options ask as nobody in particular: they are open. */
function tokenOf(request: object): string {
  const options: unknown = "options" in request ? request.options : undefined;
  return typeof options === "object" && options !== null && "token" in options && typeof options.token === "string" ? options.token : "";
}
