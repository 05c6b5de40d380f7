export * from "./interfaces.ts";
export type { Credentials, HttpsOptions } from "./https.ts";
export { startHttp } from "./server.ts";
