export { Journal, withoutValues } from "./journal.ts";
