export { Relay } from "./relay/relay.ts";
export { waitForConsulToStop } from "./relay/swap.ts";
