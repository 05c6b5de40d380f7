import { KvorumError } from "../lib/util/errors.ts";
import type { AclAuthMethodRow } from "../model/index.ts";

/** Whoever an auth method has recognised. */
export interface Identity {
  /** Whether the selector of a binding rule holds for them. */
  matches(selector: string): boolean;
  /** What names of bindings may say. */
  readonly variables: Readonly<Record<string, string>>;
}

/** How agents prove who they are before they have anything of the cluster. */
export interface IntroductionRules {
  /** The settings of an auth method of type `jwt`. */
  readonly method: Readonly<Record<string, unknown>>;
  /** Selectors that must all hold; `${node}` stands for the name of the agent. */
  readonly claimAssertions: readonly string[];
}

/** What of an auth method says whom it recognises. */
type MethodSettings = Pick<AclAuthMethodRow, "type" | "config">;

/** The auth methods, which look at keys, ask clusters and read certificates. All throw `KvorumError` with Consul's texts. */
export interface LoginsPort {
  /** Validates the settings of a method. With `offline`, contacts no key server. */
  check(method: MethodSettings, options?: { readonly offline: boolean }): void | Promise<void>;
  checkSelector(method: MethodSettings, selector: string): void;
  /** The names that a binding of the method may use, each with some value. */
  variables(method: AclAuthMethodRow): Readonly<Record<string, string>>;
  /** Rejects with `permission-denied` whoever is not known. */
  authenticate(method: MethodSettings, bearerToken: string): Promise<Identity>;
}

/** Of a server that was started without auth methods. */
export const NO_LOGINS: LoginsPort = {
  check: refuse,
  checkSelector: refuse,
  variables: () => ({}),
  authenticate: async () => refuse(),
};

function refuse(): never {
  throw new KvorumError("internal", "This server was started without auth methods");
}
