export { CONSUL_VERSION, KVORUM_VERSION } from "../../model/index.ts";
