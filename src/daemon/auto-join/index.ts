export { lookUpAddresses } from "./look-up.ts";
