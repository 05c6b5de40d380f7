import { engineFaultsFeature, engineFeature } from "../docker/feature.ts";
import type { Feature } from "./interfaces.ts";
import { storeFeature } from "./store/feature.ts";
import { volumesFeature } from "./volumes/feature.ts";

/** All features, in the order in which their hooks run. */
export const FEATURES: readonly Feature[] = [
  engineFeature,
  engineFaultsFeature,
  storeFeature,
  volumesFeature,
];
