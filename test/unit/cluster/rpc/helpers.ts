import { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import type { Scope } from "../../../../src/lib/util/scope.ts";
import type {
  MethodName,
  MethodRequest,
  MethodResponse,
  RpcBackend,
  StreamingRpcMethods,
} from "../../../../src/model/index.ts";

export const READ = {
  datacenter: "",
  token: "",
  consistency: "default",
  maxStaleMs: undefined,
  minIndex: 0,
  maxWaitMs: 0,
  filter: "",
} as const;
export const WRITE = { datacenter: "", token: "" } as const;

export function testNodeId(number: number): ReturnType<typeof asNodeId> {
  return asNodeId(`00000000-0000-4000-8000-00000000000${number}`);
}

/** Starts an `RpcTransport` on a free loopback port. It is closed with the scope. */
export async function startRpc(
  scope: Scope,
  number: number,
  bind = "127.0.0.1:0",
): Promise<RpcTransport> {
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
  return scope.use(
    await RpcTransport.start({
      platform,
      id: testNodeId(number),
      name: `s${number}`,
      datacenter: "dc1",
      bind,
      advertise: bind,
    }),
  );
}

type Handlers = {
  readonly [M in MethodName]?: (
    request: MethodRequest<M>,
    onCancel: ((cancel: () => void) => void) | undefined,
  ) => Promise<MethodResponse<M>>;
};

/** Creates a backend that implements only the specified handlers. */
export function createFakeBackend(
  handlers: Handlers,
  streams: Partial<Pick<RpcBackend, "saveSnapshot" | "restoreSnapshot">> = {},
): RpcBackend {
  return {
    call: (method, request, onCancel) => {
      const handler = handlers[method] as
        | ((request: unknown, onCancel: unknown) => Promise<never>)
        | undefined;
      return handler === undefined
        ? Promise.reject(new KvorumError("not-found", `No ${method} here`))
        : handler(request, onCancel);
    },
    saveSnapshot:
      streams.saveSnapshot ??
      (() =>
        Promise.reject<StreamingRpcMethods["Snapshot.Save"]["response"]>(
          new KvorumError("not-found", "No snapshot here"),
        )),
    restoreSnapshot:
      streams.restoreSnapshot ??
      (() => Promise.reject(new KvorumError("not-found", "No restore here"))),
  };
}
