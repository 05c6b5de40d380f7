export * from "./decode.ts";
export * from "./defaults.ts";
export * from "./errors.ts";
export * from "./fields.ts";
export * from "./json-patches.ts";
export * from "./limits.ts";
export * from "./structural.ts";
export * from "./table.ts";
