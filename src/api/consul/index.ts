export * from "./ports.ts";
export type { Credentials, HttpsOptions } from "./secure.ts";
export { startHttp } from "./server.ts";
