export type { HttpsCredentials, HttpsOptions } from "./connections/https.ts";
export * from "./interfaces.ts";
export { startHttpServer } from "./server.ts";
