import { createHash } from "node:crypto";
import { splitImageReference } from "../../../src/lib/util/image-reference.ts";
import type { Labels } from "../../../src/model/workload/index.ts";

/** What the program of an image does. By default it serves at once, until it is stopped. */
export interface ImageBehavior {
  /** The program ends by itself after a random time in this range. */
  readonly exit?: { readonly code: number; readonly afterMs: readonly [number, number] };
  readonly servesAfterMs?: number;
  readonly ignoresStopSignal?: boolean;
  /** The paths of the image's `VOLUME` instructions. */
  readonly volumes?: readonly string[];
}

export interface SimImage {
  readonly id: string;
  readonly behavior: ImageBehavior;
  readonly labels: Labels;
}

/** Every engine has this image. `volume-worker.ts` is its program. */
export const VOLUME_WORKER_IMAGE = "sim/volume-worker:1";

const BEHAVIORS: Readonly<Record<string, ImageBehavior>> = {
  "sim/serve": {},
  "sim/complete": { exit: { code: 0, afterMs: [1000, 3000] } },
  "sim/fail": { exit: { code: 1, afterMs: [1, 200] } },
  "sim/crash": { exit: { code: 1, afterMs: [5000, 20_000] } },
  "sim/unhealthy": { servesAfterMs: Number.POSITIVE_INFINITY },
  "sim/slow-start": { servesAfterMs: 5000 },
  "sim/slow-stop": { ignoresStopSignal: true },
  "sim/database": { volumes: ["/data"] },
};

/** The registry of a world. It has every tag of the repositories in `BEHAVIORS`. */
export class SimRegistry {
  isDown = false;

  find(reference: string): SimImage | undefined {
    const normalized = normalizeReference(reference);
    const behavior = BEHAVIORS[splitImageReference(normalized).name];
    return behavior && buildImage(normalized, behavior);
  }
}

export function buildImage(
  reference: string,
  behavior: ImageBehavior,
  labels: Labels = {},
): SimImage {
  return { id: `sha256:${createHash("sha256").update(reference).digest("hex")}`, behavior, labels };
}

/** Returns `repository:tag`, without the default registry. */
export function normalizeReference(reference: string): string {
  const { name, tag } = splitImageReference(reference.replace(/^docker\.io\//, ""));
  return `${name}:${tag || "latest"}`;
}
