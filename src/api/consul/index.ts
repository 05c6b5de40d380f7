export type { Credentials, HttpsOptions } from "./https.ts";
export * from "./interfaces.ts";
export { startHttp } from "./server.ts";
