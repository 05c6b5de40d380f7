import type { InputVersion } from "../../../api/mirror/index.ts";
import { groupBy } from "../../../lib/util/collections/maps.ts";
import { type ConsumerSubject, UNKNOWN_VERSION } from "../../../lib/util/consumers.ts";

export type Versions = readonly InputVersion[];

export function getSubjectId({ Kind, Name }: ConsumerSubject): string {
  return `${Kind} ${Name}`;
}

/** Returns one version for each subject, which is current only if all of the given ones are. */
export function selectOldest(versions: Versions): Versions {
  return [...groupBy(versions, getSubjectId).values()].map((same) =>
    same.reduce((a, b) => {
      if (a.Version === b.Version) return a;
      // An absence has no index, so it can be either the older or the newer state.
      const Version = Math.max(UNKNOWN_VERSION, Math.min(a.Version, b.Version));
      return { Kind: a.Kind, Name: a.Name, Version };
    }),
  );
}
