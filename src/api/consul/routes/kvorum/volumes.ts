import type { Route } from "../../route.ts";
import { volumeObjectRoutes } from "./volume-objects.ts";

/** Routes for the volumes of all front ends. */
export const volumeRoutes: readonly Route[] = [...volumeObjectRoutes];
