export type { HttpsCredentials, HttpsOptions } from "./https.ts";
export * from "./interfaces.ts";
export { startHttpServer } from "./server.ts";
