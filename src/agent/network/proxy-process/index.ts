export { ProxyProcessClient } from "./client.ts";
