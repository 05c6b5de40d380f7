import { KvorumError } from "../../../lib/util/errors.ts";
import type { Authorizer } from "../../../model/acl/index.ts";
import { createTaskAuthorizer, findMissingKeyAccess } from "../../../model/key-access/index.ts";
import { createUnknownTokenError } from "../../access/authorization.ts";
import type { StateStore } from "../../state/index.ts";
import type { AclHolder } from "./kubernetes/tenants.ts";
import { deriveSessionSuffix, findTokenTask } from "./task-signatures.ts";

interface TaskTokenResolverOptions {
  readonly state: Pick<StateStore, "workloads">;
  readonly needsKeyList: boolean;
  /** Returns a namespace's tenants, as the same array until they change. */
  readonly listTenants: (namespace: string) => readonly AclHolder[] | undefined;
}

interface TaskPermissions {
  readonly authorizer: Authorizer;
  /** The end of the IDs of the sessions that the task creates and may use. */
  readonly sessionSuffix: string;
}

interface ResolvedTask extends TaskPermissions {
  readonly checkedTenants: readonly AclHolder[] | undefined;
}

/** Resolves the tokens of tasks from local state. See `model/key-access`. */
export class TaskTokenResolver {
  readonly #options: TaskTokenResolverOptions;
  /** The key is the task's row. */
  readonly #cache = new WeakMap<object, ResolvedTask>();

  constructor(options: TaskTokenResolverOptions) {
    this.#options = options;
  }

  isUnknown(token: string): boolean {
    return findTokenTask(this.#options.state.workloads.view(), token) === undefined;
  }

  /** Returns a token's permissions, or throws an error with code `permission-denied`. */
  resolve(token: string): TaskPermissions {
    const { state, listTenants, needsKeyList } = this.#options;
    const view = state.workloads.view();
    const task = findTokenTask(view, token);
    const node = task && view.nodes.get(task.nodeId);
    if (task?.spec.KeyAccess === undefined || node === undefined) throw createUnknownTokenError();
    const { Namespace: namespace, KeyAccess: access } = task.spec;
    const tenants = namespace === undefined ? undefined : listTenants(namespace);
    const cached = this.#cache.get(task);
    if (cached !== undefined && cached.checkedTenants === tenants) return cached;
    const tenant = tenants?.find(({ authorizer }) =>
      findMissingKeyAccess(authorizer, access, needsKeyList),
    );
    if (tenant !== undefined)
      throw new KvorumError(
        "permission-denied",
        `Permission denied: ${tenant.description} can write to namespace ${namespace}, but lacks this pod's access to keys or sessions`,
      );
    const resolved = {
      authorizer: createTaskAuthorizer(task, node.agentName),
      sessionSuffix: deriveSessionSuffix(task.serviceId),
      checkedTenants: tenants,
    };
    this.#cache.set(task, resolved);
    return resolved;
  }
}
