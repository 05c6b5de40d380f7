import assert from "node:assert/strict";
import { type ByteString, utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import type {
  CatalogNode,
  Check,
  KvWriteOp,
  ServiceInstance,
  Session,
} from "../../../../src/model/index.ts";
import {
  type CommandBodies,
  type CommandResults,
  type CommandType,
  encodeCommand,
  type StateEvent,
  StateStore,
  WatchSet,
} from "../../../../src/server/state/index.ts";
import { sampleCheck as check, sampleService as service } from "../../../support/samples.ts";

export { check, service };

export const SESSION = "11111111-2222-3333-4444-555555555555";
export const OTHER = "66666666-7777-8888-9999-000000000000";

/** A test wrapper that applies commands to a store as Raft would and records the emitted events. */
export class StoreHarness {
  readonly events: StateEvent[] = [];
  readonly store = new StateStore({
    onEvents: (events) => this.events.push(...events.filter(({ kind }) => kind !== "happened")),
    pause: async () => {},
  });
  index = 0;

  /** Applies one command at the next index and wakes watchers. */
  run<T extends CommandType>(type: T, body: CommandBodies[T]): CommandResults[T] {
    const result = this.apply(type, body);
    this.store.applied(this.index);
    return result;
  }

  /** Applies one command at the next index without waking watchers. */
  apply<T extends CommandType>(type: T, body: CommandBodies[T]): CommandResults[T] {
    this.index += 1;
    return this.store.apply(this.index, encodeCommand({ type, body })) as CommandResults[T];
  }

  write(write: KvWriteOp): boolean {
    const outcome = this.run("kv.write", write);
    assert.equal(outcome.kind, "done");
    return outcome.kind === "done" && outcome.value;
  }

  set(name: string, value = "", flags = 0n): boolean {
    return this.write({ verb: "set", key: key(name), value: bytes(value), flags });
  }

  remove(name: string): boolean {
    return this.write({ verb: "delete", key: key(name) });
  }

  lock(name: string, session = SESSION): boolean {
    return this.write({ verb: "lock", key: key(name), value: bytes("held"), flags: 0n, session });
  }

  node(name = "n1", overrides: Partial<CatalogNode> = {}): void {
    assertDone(
      this.run("catalog.register", {
        node: node(name, overrides),
        skipNodeUpdate: false,
        service: undefined,
        checks: [],
      }),
    );
  }

  service(id: string, overrides: Partial<ServiceInstance> = {}): void {
    const instance = service(id, overrides);
    assertDone(
      this.run("catalog.register", {
        node: node(instance.node),
        skipNodeUpdate: true,
        service: instance,
        checks: [],
      }),
    );
  }

  check(checkId: string, overrides: Partial<Check> = {}): void {
    const input = check(checkId, overrides);
    assertDone(
      this.run("catalog.register", {
        node: node(input.node),
        skipNodeUpdate: true,
        service: undefined,
        checks: [input],
      }),
    );
  }

  session(overrides: Partial<Session> = {}): CommandResults["session.create"] {
    return this.run("session.create", { session: session(overrides) });
  }

  /** Returns true if running `change` wakes a watcher on the data accessed by `read`. */
  wakes(read: (watch: WatchSet) => unknown, change: () => void): boolean {
    const watch = new WatchSet();
    read(watch);
    let woken = 0;
    using _armed = watch.wait(() => {
      woken += 1;
    });
    change();
    assert.ok(woken <= 1, "a waiter is woken once");
    return woken === 1;
  }
}

export function key(text: string): ByteString {
  return utf8ToByteString(text);
}
export function bytes(text: string): Uint8Array {
  return Buffer.from(text);
}
export function assertDone(outcome: { readonly kind: string }): void {
  assert.equal(outcome.kind, "done", JSON.stringify(outcome));
}

export function node(
  name: string,
  overrides: Partial<CatalogNode> = {},
): Omit<CatalogNode, "createIndex" | "modifyIndex"> {
  return {
    id: "",
    node: name,
    address: "10.0.0.1",
    datacenter: "dc1",
    taggedAddresses: undefined,
    meta: undefined,
    ...overrides,
  };
}
export function session(
  overrides: Partial<Session> = {},
): Omit<Session, "createIndex" | "modifyIndex"> {
  return {
    id: SESSION,
    name: "",
    node: "n1",
    lockDelayNs: 15e9,
    behavior: "release",
    ttl: "",
    nodeChecks: [],
    serviceChecks: undefined,
    ...overrides,
  };
}
