import type { ConsumerSubject } from "../../lib/util/consumers.ts";
import type { Authorizer } from "./authorizer.ts";

/** Reports whether a token may read any of a key, a prefix or a service. */
export function mayReadSubject(authorizer: Authorizer, { Kind, Name }: ConsumerSubject): boolean {
  return Kind === "prefix"
    ? authorizer.allowsAnyReadUnder("key", Name)
    : authorizer.allows(Kind, Name, "read");
}
