import { ALLOW_ALL, type Authorizer, authorizerFor } from "../../model/acl/index.ts";
import { type AclTokenRow, ANONYMOUS_SECRET } from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";
import { unknownToken } from "./gate.ts";
import { grantsOf, NO_GRANTS } from "./grants.ts";

/** What the configuration says of access control. */
export interface AccessSettings {
  readonly enabled: boolean;
  readonly defaultPolicy: "allow" | "deny";
  /** `acl.enable_key_list_policy`: listing keys needs a right of its own. */
  readonly needsKeyList: boolean;
  /** `acl.enable_host_policy`: programs on the machines of agents need a rule of their own. */
  readonly needsHost?: boolean;
  readonly datacenter: string;
  /** `acl.tokens.master`: made by the leader where it is not there. */
  readonly masterToken?: string | undefined;
  /** The datacenter that policies, roles and global tokens are copied from and written in; missing: this one has its own. */
  readonly primary?: string | undefined;
  /** What to show there. `acl.tokens.replication`. */
  readonly replicationToken?: (() => string) | undefined;
  /** The file that lets access control be bootstrapped once more, with the index it names. */
  readonly reset?: { read(): Promise<number | undefined>; remove(): Promise<void> } | undefined;
}

export const NO_ACCESS_CONTROL: AccessSettings = { enabled: false, defaultPolicy: "allow", needsKeyList: false, datacenter: "" };

interface Known {
  readonly token: AclTokenRow | undefined;
  readonly may: Authorizer;
}

/** What each token may do, from the state at hand. Kept until tokens, policies or roles change, so that a request costs one look-up. */
export class Tokens {
  readonly #state: Pick<StateStore, "acl" | "generation" | "lastIndex">;
  readonly #settings: AccessSettings;
  readonly #wall: () => number;
  readonly #known = new Map<string, Known>();
  #asOf = { generation: -1, lastIndex: -1, decisionIndex: -1 };

  constructor(options: {
    readonly state: Pick<StateStore, "acl" | "generation" | "lastIndex">;
    readonly settings: AccessSettings;
    readonly wall: () => number;
  }) {
    this.#state = options.state;
    this.#settings = options.settings;
    this.#wall = options.wall;
  }

  /** Throws `permission-denied` with Consul's text for a secret that nobody knows, or one that has expired. */
  authorizer(secret: string): Authorizer {
    return this.#settings.enabled ? this.#resolve(secret).may : ALLOW_ALL;
  }

  /** The row behind a secret; `undefined` for the anonymous one before the leader has made it. Throws as above. */
  token(secret: string): AclTokenRow | undefined {
    return this.#resolve(secret).token;
  }

  #resolve(secret: string): Known {
    this.#dropOutdated();
    const shown = secret === "" ? ANONYMOUS_SECRET : secret;
    const known = this.#known.get(shown) ?? this.#look(shown);
    const { token } = known;
    if (token?.expiresAt !== undefined && token.expiresAt <= this.#wall()) throw unknownToken();
    return known;
  }

  /** Runs for every request, so the tables are consulted only after a write. */
  #dropOutdated(): void {
    const { generation, lastIndex } = this.#state;
    const before = this.#asOf;
    if (generation === before.generation && lastIndex === before.lastIndex) return;
    const { decisionIndex } = this.#state.acl;
    if (generation !== before.generation || decisionIndex !== before.decisionIndex) this.#known.clear();
    this.#asOf = { generation, lastIndex, decisionIndex };
  }

  #look(secret: string): Known {
    const token = this.#state.acl.named("aclTokens", secret).value;
    if (token === undefined && secret !== ANONYMOUS_SECRET) throw unknownToken();
    const { defaultPolicy, needsHost = false, datacenter } = this.#settings;
    const grants = token === undefined ? NO_GRANTS : grantsOf(this.#state, token, datacenter);
    const known = { token, may: authorizerFor(grants, defaultPolicy, { needsHost }) };
    this.#known.set(secret, known);
    return known;
  }
}
