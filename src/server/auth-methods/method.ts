import { KvorumError } from "../../lib/util/errors.ts";
import { compileFilter, FilterFault, FilterSyntaxFault, type Kind } from "../../model/filter/index.ts";
import type { Identity } from "../index.ts";
import type { RawConfig } from "./settings.ts";

/** How one type of auth method works. `Who` is what it finds out. */
export interface AuthMethod<Who> {
  /** Throws `internal` if the settings are invalid. With `offline`, contacts no key server. */
  check(config: RawConfig, options: { readonly offline: boolean }): void | Promise<void>;
  /** Rejects with `permission-denied` whoever is not known. */
  authenticate(config: RawConfig, bearerToken: string): Promise<Who>;
  /** What selectors of binding rules look at. */
  readonly kind: Kind<Who>;
  /** What names in binding rules may say. */
  variables(config: RawConfig): readonly string[];
  valuesOf(who: Who): Readonly<Record<string, string>>;
}

export function identityOf<Who>({ kind, valuesOf }: AuthMethod<Who>, who: Who): Identity {
  return {
    variables: valuesOf(who),
    // One that was valid when it was written; where it is not any more it holds for nobody.
    matches(selector) {
      try {
        return compileFilter(selector, kind)(who);
      } catch (error) {
        if (error instanceof FilterFault || error instanceof FilterSyntaxFault) return false;
        throw error;
      }
    },
  };
}

export function checkSelector<Who>({ kind }: AuthMethod<Who>, selector: string): void {
  if (selector === "") return;
  try {
    compileFilter(selector, kind);
  } catch (error) {
    if (!(error instanceof FilterFault || error instanceof FilterSyntaxFault)) throw error;
    throw new KvorumError("internal", `invalid Binding Rule: Selector is invalid: ${error.message}`, { cause: error });
  }
}

export function denied(why: string, cause?: unknown): KvorumError {
  return new KvorumError("permission-denied", `Permission denied: ${why}`, { cause });
}
