export { ExternalChecker } from "./checker.ts";
