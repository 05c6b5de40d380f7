import type { Route } from "../../route.ts";

/** Routes for the volumes of all front ends. */
export const volumeRoutes: readonly Route[] = [];
