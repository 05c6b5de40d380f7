export { ConsumerRegistry } from "./registry.ts";
