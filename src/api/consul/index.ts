export type { HttpsCredentials, HttpsOptions } from "./connections/https.ts";
export * from "./interfaces.ts";
export { createRouteCaller, type InternalRequest } from "./internal-request.ts";
export type { HttpApiRequest } from "./request.ts";
export type { RouteResponse } from "./responses/route-response.ts";
export { queryParam, type Route, type RouteContext } from "./route.ts";
export { startHttpServer } from "./server.ts";
export { startTaskEndpoint } from "./task-endpoint.ts";
