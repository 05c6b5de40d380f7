export { type KeyAccess, parseKeyAccess } from "../workload/index.ts";
export * from "./permissions.ts";
export * from "./tokens.ts";
